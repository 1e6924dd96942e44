/** The page about events. A kind or cause without a line here is a compile error. */

import { schemaOf } from '../../../agent/cli/commands/schema.ts';
import { eventCauses, eventKinds } from '../../../proto/schema/constants.ts';
import type { EventCause, EventKind } from '../../../proto/schema/event.ts';
import { code, list, page } from './markdown.ts';
import { keyList, keysOf, type Schema } from './schema-keys.ts';

const kinds: Readonly<Record<EventKind, string>> = {
  'alert.opened':
    'A critical problem has begun, and no silence, maintenance or failed parent holds it back. A warning that something is not being monitored opens an alert too. See [Alerts](event-log.md#alerts).',
  'alert.changed':
    'The severity of an alert has changed, or the list of what it affects (`Evidence.Affects`). `Ref` is the offset of its `alert.opened`.',
  'alert.resolved':
    'An alert has ended. `To` is `passing`, and `Output` says whether the check has recovered, is only a warning now, or was removed. `Ref` is the offset of its `alert.opened`.',
  'problem.opened':
    'A check, node, service or server has a new [problem](problems.md). `To` is `warning` or `critical`. For a check that has never passed, the event is written only after its `start_period`.',
  'problem.changed':
    'The severity of a problem has changed, or the reason why its notifications are suppressed (`Suppressed`). `Ref` is the offset of its `problem.opened` event.',
  'problem.resolved':
    'A problem has ended. `To` is `passing`, even if the problem ended because its check, node or service was removed. `Ref` is the offset of its `problem.opened`.',
  'node.enrolled':
    'A host was added with `rollcall enroll`. Its agent may not have started yet. In `Evidence`, `Role` is the role of the host, and `JoinToken` is the id of the token that it used.',
  'node.joined':
    'A node has joined the cluster, or was registered through the catalog API. For a known host, `Output` and `Evidence` may say [why it was gone](#evidence-of-a-return).',
  'node.failed':
    'A node was declared failed. `Output` says why in a sentence, and `Evidence` has [the details](#evidence-of-a-failure).',
  'node.recovered':
    'A failed node is alive again. `Output` and `Evidence` may say [why it was gone](#evidence-of-a-return).',
  'node.left':
    'An agent has left the cluster, or `rollcall force-leave` was used for it. Unless it is a server, its checks and services were removed just before, with the cause `cascade`.',
  'node.missing':
    'A node was shut down and has not rejoined within its `missing_after`. Its state stays `left`.',
  'node.retired':
    'The servers no longer expect a failed or stopped node to rejoin, for example after `rollcall force-leave`. `Evidence` says who ran that command, as in `maintenance.started`.',
  'node.reaped': 'A node was removed from the catalog. `Evidence` has its `Title`, if any.',
  'node.evidence':
    'The probe results that led to the failure of a node, if they reached the leader only after it had written `node.failed`. `Ref` is the offset of that event.',
  'check.added': 'A check was registered. `To` is its first status.',
  'check.removed': 'A check was removed.',
  'check.changed': 'The status of a check has changed. A new output alone is not an event.',
  'check.updated':
    'The labels of a check, the tags of its service, or the site of its node have changed. `From` and `To` are both its status.',
  'service.updated': 'The tags of a service, or the site of its node, have changed.',
  'node.updated': 'The site of a node has changed. `From` and `To` are both its state.',
  'service.registered': 'A service was registered.',
  'service.deregistered':
    'A service was removed. The checks that it still had were removed just before, with the cause `cascade`.',
  'service.retired':
    'The servers have stopped counting the [deregistered instances of a service as failed](problems.md#failed-instances-that-are-deregistered), for example after `rollcall retire`. `Evidence` says who ran that command.',
  'service.changed':
    'A service has fewer healthy instances than its `min_passing` (`To` is `critical`), or has enough again (`To` is `passing`).',
  'maintenance.planned':
    'A person has changed [planned maintenance](../how-to/silence-notifications.md#plan-maintenance). In `Evidence`, `Action` is `added`, `cancelled`, `ended`, or `skipped` if one occurrence was ended early. `By` is the author, `AccessorID` identifies the ACL token, and `ID` the silence. `Start` is set if a start was chosen. `Node` is empty for a pattern.',
  'silence.changed':
    'A person has changed a [silence](notifications.md#silences-and-maintenance). `Evidence` is as in `maintenance.planned`, with the `Action` `added`, `changed` or `removed`. If the silence names exactly one node, service, instance or check, the event has its `Node`, `Service` and `Check`. The event of a whole node needs `node:read`. Any other needs `operator:read`, or the right to read all nodes and services.',
  'maintenance.started':
    'A node or service is in maintenance. `Check` is empty for planned maintenance of a node, which leaves DNS alone. `Output` is the reason. If a request with an ACL token has started it, `Evidence` has the name of the person in `By`, and the id of the token in `AccessorID`. For a host, its agent reports that token.',
  'maintenance.ended':
    'Maintenance has ended. If a request has ended it, `Evidence` is as in `maintenance.started`.',
  'outage.started': 'Many nodes or checks have failed within a short time; see `notify.outage`.',
  'outage.ended': 'The failure of many nodes or checks that `outage.started` reported has ended.',
  'incident.acknowledged':
    'A person has acknowledged a problem. In `Evidence`, `Incident` identifies the problem, `By` names the person, and `AccessorID` identifies the ACL token. It is empty for the link in a notification. `Comment` is optional. `Receiver` is set if the acknowledgement [stops only the routes that name this receiver](notifications.md#the-link-in-a-message).',
  'incident.released':
    'A person has released an acknowledged problem. `Evidence` has `Incident`, `By` and `AccessorID` as in `incident.acknowledged`. `Ended` lists the acknowledgements that have ended, each with `By` and perhaps `Receiver`.',
  'repair.started':
    '[`rollcall repair`](../how-to/restart-a-failed-service.md) has started its command. `Output` says which attempt this is.',
  'repair.ended':
    'An attempt of `rollcall repair` has ended. `Output` says how the command has ended, and whether the check works again.',
  'note.added':
    'Somebody has written a note with `rollcall note TEXT`, which needs `oncall:write`. `Output` is the note: one line of up to 500 characters. `Evidence` has `By` and `AccessorID`.',
  'definitions.applied':
    '`rollcall apply` has changed [fleet checks, targets](fleet.md) or cron jobs. In `Evidence`, `By` is the author, and `AccessorID` identifies the ACL token. `Added`, `Changed` and `Removed` each have the number of definitions (`Count`) and the first 100 of their names (`Names`). If a person has changed a [notice for customers](web-page.md#notices-and-the-feed), `Notice` has its id instead. For a token that may read all definitions, `Changes` has up to 32 KiB of their values `Before` and `After`, without secrets, and `ChangesOmitted` counts the rest. A change of the link or time zone of messages has only `By` and `AccessorID`.',
  'session.ended':
    'A session that held a lock has ended. `Cause` is `probe` (its node has failed), `check`, `ttl`, `leave`, `reap` or `operator`, and `Ref` is the offset of the event that ended the session, if there is one. `Evidence` has the id (`Session`), `Name` and `Behavior` of the session, the number of keys that it had locked (`KeyCount`), and the first 10 of them (`Keys`).',
  'journal.lost':
    'Some changes of an agent never reached the catalog, for example because its journal (its queue of unsent changes) overflowed. `Evidence.Count` is the number of lost changes.',
  'leader.elected': 'A server has become the leader.',
  'raft.entry_skipped':
    'An operator has [skipped a Raft log entry](../how-to/repair-the-servers.md#skip-a-raft-log-entry) that the servers could not apply. `Evidence.Index` is the index of that entry. In a stream, a [`Gap` record](#other-records-in-a-stream) comes before this event.',
  'server.added': 'A server was added to the Raft configuration.',
  'server.warning':
    'Something is wrong with the servers themselves. For example, a voting server is down, its disk or the key/value store is nearly full, or notifications are not delivered. `Output` describes the warning.',
  'server.warning_ended':
    'A warning about the servers has ended. `Ref` is the offset of its `server.warning` event.',
  'server.removed': 'A server was removed from the Raft configuration.',
  'security.rejected':
    'An agent has dropped gossip packets that it could not decrypt or decode, for example because the sender uses another gossip key.',
  'security.name_conflict': 'Two agents use the same node name.',
  'security.keyring_changed':
    'The gossip keys of an agent have changed. `Evidence` lists the keys before and after the change, with the primary key first. It shows only the first 8 digits of the SHA-256 of each key.',
  'agent.stalled':
    'The main thread of an agent was blocked for some time, for example because the host was overloaded.',
  'agent.clock_jumped':
    'The system time of a host has jumped by 5 seconds or more, because the clock was set or the host was suspended.',
};

const causes: Readonly<Record<EventCause, string>> = {
  '': 'No cause applies.',
  probe: 'Gossip probes got no answer.',
  check: 'A check has returned a result, or the agent has noticed something about its own condition.',
  ttl: 'A TTL check was updated or has expired.',
  join: 'The agent has joined.',
  leave: 'The agent has left.',
  operator: 'Somebody has run a command, or sent a request to the HTTP API.',
  maintenance: 'Maintenance mode was started or ended.',
  sync: 'Anti-entropy found a difference between the agent and the catalog.',
  reap: 'A failed or stopped member was removed from the member list, because it stayed away too long; see `reconnect_timeout`.',
  stale: 'The newest result is too old; see `stale_after`.',
  overflow: 'The journal of an agent, which is its queue of unsent changes, was full.',
  limit: 'The node has reached one of [its limits](limits.md#limits-for-each-node).',
  security: 'The agent has rejected gossip messages.',
  raft: 'An election, or a change of the Raft configuration.',
  cascade:
    'The check, service or maintenance has come, gone or changed together with its node or service, which has an event of its own.',
  late: 'A node failed or left while the servers had no leader, and may also have returned in that time. Or the servers have learned late that the problem of a service began or ended. Other late events keep their cause. `ObservedAt` says when it happened.',
};

const copySection = [
  '## Keep a copy of the catalog',
  'Your program can keep its own copy of the nodes, services and checks up to date. Read `/v1/events/snapshot` once, and then follow the events after its `Offset` with the same filter and token:',
  [
    '```sh',
    "curl 'http://127.0.0.1:8500/v1/events/snapshot?label=team=shop'",
    "curl 'http://127.0.0.1:8500/v1/events/stream?label=team=shop&after=1041'",
    '```',
  ].join('\n'),
  'Each event in the table below is about one node, service or check. **Delete that entry from your copy if the event is a removal or has `Unlisted`. Otherwise store the entry.** Ignore all other kinds of events. In the snapshot, `Service` is called `ServiceID`, and `Check` is called `CheckID`.',
  [
    '| in the snapshot | identified by | stored by | removed by | `To` is |',
    '| --- | --- | --- | --- | --- |',
    '| `Nodes` | `Node` | `node.joined`, `node.failed`, `node.recovered`, `node.left`, `node.updated` | `node.reaped` | its `State` |',
    '| `Services` | `Node`, `Service` | `service.registered`, `service.updated` | `service.deregistered` | empty |',
    '| `Checks` | `Node`, `Check` | `check.added`, `check.changed`, `check.updated` | `check.removed` | its `RollcallStatus` |',
    '| `Checks`, for maintenance | `Node`, `Check`; ignore an event without `Check` | `maintenance.started` | `maintenance.ended` | `maintenance` |',
  ].join('\n'),
  list([
    'Events keep these values up to date: the names, the status, and the site, tags and labels in `Scope`. Other values, such as an address or an output, can change without an event.',
    'A service is added before its checks, and removed after them. A service with a new name, and a check that moves to another service, are removed and added again.',
    'A result that arrives before the registration of its service, or after its host has left, is a `check.changed` with `Unlisted`. So an event can ask you to delete an entry that your copy does not have.',
    'Maintenance stays listed while its host is shut down and expected back.',
    'A snapshot [leaves out the tags of remote hosts](remote-agents.md#tags-and-metadata), although filters and events use them.',
    'A snapshot without a filter also has the check `serfHealth` of each node. Leave it out of your copy: it repeats `State`, and has no events.',
    'After a `Gap`, and after a change of the rights of your token, read a new snapshot.',
  ]),
  '### Filters of a snapshot',
  'A snapshot lists a node, service or check if the filter matches an event with its names, status and `Scope`. So `label=team=shop` lists only checks, and `service=shop` lists services with their checks, but no nodes.',
  'When an entry stops matching your filter, you still get the event of that change, marked with `Unlisted`. With `status=critical`, for example, you get the recovery or removal of a critical check.',
  'You cannot keep a copy with the two sorts of filters below, because they select single events and not a state. A stream sends only the events that match them, and a request for a snapshot refuses them:',
  list([
    'A filter with only some kinds of a row of the table, such as `kind=check.changed`. Select `check.*` instead.',
    'An expression that tests a field such as `Output`, `From` or `Cause`. For a snapshot, an expression may test `Node`, `Service`, `ServiceName`, `Check` and `To`. It may also test `Kind`, if it treats all kinds in a row of the table alike.',
  ]),
  'All this needs agents of version 2.1, and holds for the events that were written after the upgrade to it was [finalized](../how-to/upgrade.md#finalize).',
];

export function eventsPage(): string {
  const {
    event = {},
    gap = {},
    position = {},
    error = {},
    FailureEvidence = {},
    AbsenceEvidence = {},
    ProblemEvidence = {},
  } = (schemaOf('record') as Schema).$defs ?? {};
  return page(
    'Events',
    'The servers record every change of health as an event. This page lists the kinds of events and their fields. [The event log](event-log.md) explains offsets, cursors, streams and filters. `rollcall schema record` prints the JSON Schema of the records in an event stream, including events.',
    '## Kinds',
    list(eventKinds.map((kind) => `${code(kind)}: ${kinds[kind]}`)),
    '## Fields',
    keyList(keysOf(event)),
    ...copySection,
    '## Evidence of a problem',
    'A [problem](problems.md) is something that is wrong, such as a critical check. In the events `problem.*` and `alert.*`, the field `Evidence` identifies the problem with these keys:',
    keyList(keysOf(ProblemEvidence)),
    '## Evidence of a failure',
    'In the events `node.failed` and `node.evidence`, the field `Evidence` says how the failure of the host was detected. The field always has these keys:',
    keyList(keysOf(FailureEvidence).filter(({ path }) => !path.startsWith('Gossip.'))),
    '`rollcall schema record` explains the keys inside `Gossip`.',
    '## Evidence of a return',
    'In the events `node.recovered` and `node.joined`, the field `Evidence` says [why the host was gone](liveness.md#why-a-host-was-gone), for example because of a reboot. The field is null, or has some of these keys:',
    keyList(keysOf(AbsenceEvidence)),
    '## Causes',
    list(eventCauses.map((cause) => `${code(cause)}: ${causes[cause]}`)),
    '## Other records in a stream',
    'Besides events, an event stream contains three other kinds of records: `Gap` reports missing events, `Position` reports how far the stream has read the log, and `Error` reports why the stream has ended. To distinguish events from these records, test for the key `Offset`, which only events have.',
    keyList([gap, position, error].flatMap((record) => keysOf(record))),
  );
}
