/**
 * Events as sentences, which the web page shows and the servers search. They are in the past tense, because what
 * they report may have ended.
 */
import { builtInChecks } from '../schema/built-in-checks.ts';
import type { HealthEvent } from '../schema/event.ts';
import { jobChange, targetChange } from './change-words.ts';
import { isFailureEvidence } from './failure-sentence.ts';
import { withInstance } from './instance-name.ts';
import { editedName } from './node-title.ts';

/** How names, statuses and times are shown, for example as links. */
export interface Marks<Part> {
  node(name: string): Part;
  check(node: string, id: string, name: string): Part;
  service(name: string): Part;
  status(status: string): Part;
  time(time: string): string;
}

type Sentence<Part> = Part | string | false | undefined | Sentence<Part>[];

export function plainSentence(event: HealthEvent, checkName: string): string {
  const marks = {
    node: String,
    check: (...names: string[]) => names[2]!,
    service: String,
    status: String,
    time: String,
  };
  return (eventSentence(event, checkName, marks) as unknown[]).flat(3).filter(Boolean).join('');
}

export function eventSentence<Part>(
  event: HealthEvent,
  CheckName: string,
  marks: Marks<Part>,
): Sentence<Part>[] {
  const { Kind, Node, Service, ServiceName, Check, To, From, Cause, Evidence, Output: output } = event;
  const node = marks.node(Node);
  // The instances on one host often share the name of their check, but never its id.
  const check = marks.check(Node, Check, CheckName ? withInstance(CheckName, ServiceName, Service) : Check);
  const instance = [node, withInstance('', ServiceName, Service)];
  const service = ServiceName === '' ? Service : marks.service(ServiceName);
  const to = marks.status(To);
  const { By: by, Start } = (Evidence ?? {}) as { By?: string; Start?: string };
  const maintained = Service === '' ? node : [service, ' on ', ...instance];
  const subject = Check !== '' ? [node, ': ', check] : Node !== '' ? node : service || 'the servers';
  const heldBack = event.Suppressed ? ` Notifications were held back (${event.Suppressed}).` : '';
  const isTie = Check === builtInChecks.disagreement.id;
  if (Kind.startsWith('maintenance.') && /^(Paused|Resumed) (by|on the web page)/.test(output))
    return [node, ` was ${output.charAt(0).toLowerCase()}${output.slice(1)}.`];
  // The switch has no default, so that the compiler asks for a sentence when a kind of event is added.
  switch (Kind) {
    case 'alert.opened':
    case 'alert.changed':
      return ['Subscribers were alerted that ', subject, ' is ', to, '.'];
    case 'alert.resolved':
      return ['The alert about ', subject, ' ended.'];
    case 'problem.opened':
      return ['A problem of ', subject, ' began as ', to, `.${heldBack}`];
    case 'problem.changed':
      if (From !== To) return ['A problem of ', subject, ` went from ${From} to `, to, `.${heldBack}`];
      return [
        'A problem of ',
        subject,
        ` continued.${heldBack || ' Notifications were no longer held back.'}`,
      ];
    case 'problem.resolved':
      return ['A problem of ', subject, ' ended.'];
    case 'check.changed': {
      const [ofJob, ofTarget] = [jobChange(event, CheckName), targetChange(event)];
      if (ofJob !== '') return [node, ` ${ofJob}.`];
      if (ofTarget !== '') return [node, ' (', check, `) ${ofTarget}.`];
      if (From === '') return [node, ': ', check, ' was ', to, '.'];
      return [node, ': ', check, ` went from ${From} to `, to, '.'];
    }
    case 'check.added':
      if (isTie) return ['The agents disagreed about ', node, '.'];
      if (To === 'warning') return [node, ': ', check, ' had a ', to, '.'];
      return [node, ': ', check, ' was ', ['critical', 'stale'].includes(To) ? to : 'added', '.'];
    case 'check.removed':
      if (isTie) return ['The agents no longer disagreed about ', node, '.'];
      return [node, `: ${Check} was removed.`];
    case 'check.updated':
      return [node, ': the labels, tags or site of ', check, ' changed.'];
    case 'repair.started':
    case 'repair.ended':
      return [
        node,
        ': the repair of ',
        check,
        ` ${Kind === 'repair.started' ? 'began' : 'ended'}: ${output}.`,
      ];
    case 'service.registered':
      return [...instance, ' was added to ', service, '.'];
    case 'service.deregistered':
      return [...instance, ' was removed from ', service, '.'];
    case 'service.updated':
      return ['The tags or site of ', service, ' on ', ...instance, ' changed.'];
    case 'service.changed':
      return ['The service ', service, ' became ', to, '.'];
    case 'service.retired':
      return ['The removed instances of ', service, ' were retired.'];
    case 'maintenance.planned': {
      const [before, ...after] = output.split(` of ${Node}: `);
      const rest = after.length > 0 && [' of ', node, `: ${after.join(` of ${Node}: `)}`];
      return [before, rest, Start && ` (from ${marks.time(Start)})`];
    }
    case 'silence.changed':
      return [Start ? output.replace(Start, marks.time(Start)) : output];
    case 'maintenance.started':
      return ['Maintenance of ', maintained, ` started: ${output}`];
    case 'maintenance.ended':
      return [
        'Maintenance of ',
        maintained,
        output === '' ? (by ? ` was ended by ${by}.` : ' ended.') : ` ended: ${output}`,
      ];
    case 'node.enrolled':
      return [node, ` was ${output}.`];
    case 'node.joined':
      // Targets, cron jobs and nodes from Consul's catalog API have no agent that could join.
      if (Cause === 'operator') return [node, ' was added.'];
      return [node, `${From === '' ? ' joined the cluster' : ' came back'}. ${output}`];
    case 'node.recovered':
      return [node, ` recovered. ${output}`];
    case 'node.failed':
      return [node, ' ', to, `. ${failureText(Evidence, output)}`];
    case 'node.evidence':
      return ['More became known about the failure of ', node, `. ${failureText(Evidence, output)}`];
    case 'node.left':
      if (output !== '') return [node, ` is gone. ${output}`];
      return Cause === 'operator'
        ? ['An operator removed ', node, '.']
        : ['The agent on ', node, ' was shut down.'];
    case 'node.updated':
      return ['The site of ', node, ' changed.'];
    case 'node.missing':
      return [node, ' did not return in time.'];
    case 'node.retired':
      return [node, ' was retired.'];
    case 'node.reaped':
      return [node, ' was removed.'];
    case 'outage.started':
      return [`Many failures began in ${output}.`];
    case 'outage.ended':
      return [`The period of many failures ended in ${output}.`];
    case 'incident.acknowledged':
    case 'incident.released':
      // The event about a group of problems has no subject, and names the problems in its output.
      if (Node === '' && service === '') return [`${output.charAt(0).toUpperCase()}${output.slice(1)}.`];
      return ['The problem of ', subject, ` was ${output}.`];
    case 'note.added':
      return [
        `${by || 'Somebody'} noted`,
        (Node || Service) && [' about ', Node === '' ? service : maintained],
        `: ${output}`,
      ];
    case 'definitions.applied':
      // The title of a notice is shown as it was written, even if it looks like the name of a target.
      if ('Notice' in Object(Evidence)) return [`${output}.`];
      // "Target" is a word of the files. The title or name alone is enough here.
      return output
        .replace(/ on the web page$/, '')
        .split(editedName)
        .map((part, at): Sentence<Part> => (at % 2 ? marks.node(part) : part))
        .concat('.');
    case 'session.ended':
      return [node, `: ${output}`];
    case 'journal.lost':
      return ['Some changes of ', node, ' could not be recorded.'];
    case 'leader.elected':
      return [node, ' became the leader of the servers.'];
    case 'raft.entry_skipped':
      return [`An operator made the servers skip a command: ${output}`];
    case 'server.added':
      return [node, ' became a server.'];
    case 'server.removed':
      return ['The server ', node, ' was removed.'];
    case 'server.warning':
      return ['A warning about ', subject, ' began.'];
    case 'server.warning_ended':
      return ['A warning about ', subject, ' ended.'];
    case 'security.rejected':
    case 'security.name_conflict':
    case 'security.keyring_changed':
    case 'agent.stalled':
    case 'agent.clock_jumped':
      return ['The agent on ', node, ` reported: ${output}`];
  }
}

/**
 * Returns why a host failed. The output of the event says in the present tense that a port refuses
 * connections.
 */
function failureText(evidence: unknown, output: string): string {
  const isRefused = isFailureEvidence(evidence) && evidence.Reason === 'refused';
  return isRefused ? 'The host responded, but its agent was not running.' : output;
}
