/**
 * Constants of events, statuses and check ids. They are separate from the schemas, so that an agent does not
 * load the schema library (about 12 MiB) to use them.
 */

/** Status of a check. `pending` until its first result; `stale` when the newest result is too old. */
export const checkStatuses = ['pending', 'passing', 'warning', 'critical', 'stale'] as const;

/** All event kinds. To add a kind, list it here and emit it in `server/state/fsm`. */
export const eventKinds = [
  'alert.opened',
  'alert.changed',
  'alert.resolved',
  'problem.opened',
  'problem.changed',
  'problem.resolved',
  'node.enrolled',
  'node.joined',
  'node.failed',
  'node.recovered',
  'node.left',
  'node.missing',
  'node.retired',
  'node.reaped',
  'node.evidence',
  'node.updated',
  'check.added',
  'check.removed',
  'check.changed',
  'check.updated',
  'repair.started',
  'repair.ended',
  'service.registered',
  'service.deregistered',
  'service.updated',
  'service.changed',
  'service.retired',
  'maintenance.planned',
  'maintenance.started',
  'maintenance.ended',
  'silence.changed',
  'outage.started',
  'outage.ended',
  'incident.acknowledged',
  'incident.released',
  'note.added',
  'definitions.applied',
  'session.ended',
  'journal.lost',
  'leader.elected',
  'raft.entry_skipped',
  'server.added',
  'server.removed',
  'server.warning',
  'server.warning_ended',
  'security.rejected',
  'security.name_conflict',
  'security.keyring_changed',
  'agent.stalled',
  'agent.clock_jumped',
] as const;

/**
 * Whether this is one of the kinds `problem.*` and `alert.*`, whose events tell of a problem from its
 * beginning to its end.
 */
export function isAboutProblem(kind: string): boolean {
  return kind.startsWith('problem.') || kind.startsWith('alert.');
}

/**
 * Patterns for all event kinds but `problem.*` and `alert.*`. Lists for people select these by default,
 * because each event about a problem repeats what another event has said.
 */
export const kindsWithoutProblems = [...new Set(eventKinds.map((kind) => kind.replace(/\..*/, '.*')))].filter(
  (pattern) => !isAboutProblem(pattern),
);

/** Maximum length of `Evidence.Earlier` at the end of a problem. A list of this length may be incomplete. */
export const earlierStatesMax = 8;

/** The values of `Cause` in an event: why the status or state changed. */
export const eventCauses = [
  '',
  'probe',
  'check',
  'ttl',
  'join',
  'leave',
  'operator',
  'maintenance',
  'sync',
  'reap',
  'stale',
  'overflow',
  'limit',
  'security',
  'raft',
  /**
   * The change happened while there was no leader. Agents detected it by gossip and reported it later. Also
   * for the problem of a service whose instances were reported late. `ObservedAt` is the time when it happened.
   */
  'late',
  /** The event follows from what has happened to the node or service to which its subject belongs. */
  'cascade',
] as const;

/** Check id of the row with the gossip status of a node, as in Consul. */
export const serfHealth = 'serfHealth';
/** Name and id of the service that represents a server. */
export const consulServiceName = 'consul';
/** Check id of a node's maintenance row; services have `_service_maintenance:ID`. */
export const nodeMaintenance = '_node_maintenance';
export const serviceMaintenancePrefix = '_service_maintenance:';
/** Maximum length of the text with which the status page announces maintenance. */
export const announcementLengthMax = 1_000;

/**
 * Defaults of the settings `start_period` and `missing_after`. Catalog rows omit a setting that has its
 * default value.
 */
export const startPeriodDefaultMs = 60_000;
export const missingAfterDefaultMs = 10 * 60_000;

/** Number of days for which the uptime data of services and nodes is kept. */
export const availabilityDays = 400;

/**
 * If a check fails for less than this time before its service restarts, the failure counts as part of the
 * shutdown. The restarted service then gets a new start period, in which its failures are not notified.
 */
export const stoppingMs = 3_000;

/**
 * Time that a check or node with `depends_on` is given to recover after its dependency has recovered. Its
 * problem stays suppressed for this time, in notifications and in the `problem.*` events.
 */
export const afterParentMs = 30_000;

/** What has worked for this long after its parent has failed does not fail with that parent. */
export const sameFailureMs = 15 * 60_000;

/**
 * If a remote agent needs this long to report a failure, its link may have been down. The agent then runs the
 * check again, and the servers wait for the result.
 */
export const lateReportMs = 2_000;

/** The top-level lists of a file for `rollcall apply`, which are also the kinds of its definitions. */
export const definitionKinds = ['fleet_checks', 'targets', 'cron_jobs'] as const;
/**
 * The kinds of changes that `rollcall apply` reports. `notify` stands for a key of that block other than
 * `receivers`, and `status_page` for a key of that block.
 */
export const appliedKinds = [...definitionKinds, 'receivers', 'notify', 'status_page'] as const;
/** Only an incident makes the headline of the status page say that something is wrong. It is the default. */
export const noticeKinds = ['incident', 'maintenance', 'information'] as const;
export type NoticeKind = (typeof noticeKinds)[number];
/** How many posted notices the servers keep, and the characters that each may have. */
export const customerNoticeLimits = { count: 50, titleLength: 200, textLength: 5_000 } as const;
/** The keys of `status_page` that can belong to the web page. */
export const editablePageKeys = ['title', 'description', 'link', 'logo', 'timezone', 'groups'] as const;
/** For this long, `rollcall apply --prune` can be undone. */
export const prunedKeptDays = 7;
/** The words for one definition of each kind in a sentence. */
export const definitionKindNames = {
  fleet_checks: 'fleet check',
  targets: 'target',
  cron_jobs: 'cron job',
  receivers: 'receiver',
  notify: 'notify',
  status_page: 'status page',
} as const;
/**
 * Maximum number of characters that are kept of the output that a cron job sends, or that an agent reports
 * for its check of a target (a node without an agent).
 */
export const reportedLengthMax = 2_000;
/**
 * The largest `delay_ms` of a cron job's report. A timestamp that is sent by mistake must not make a new
 * failure look old.
 */
export const reportDelayMsMax = 86_400_000;

/**
 * Returns the ID under which an agent runs a check of a target (a node without an agent): `TARGET/CHECK`. The
 * ID is unambiguous, because node names contain no slash.
 */
export function targetCheckId(target: string, check: string): string {
  return `${target}/${check}`;
}

/**
 * For how long after a boot the wall clock of a host may still be wrong, because NTP has not set the clock
 * yet.
 */
export const clockSetMs = 120_000;

/** How long a remote host may be silent before it has failed (`remote.failed_after`), in milliseconds. */
export const remoteFailedAfterMs = { default: 60_000, min: 15_000, max: 3_600_000 } as const;

/**
 * How long the leader waits for a new result of a failing check after maintenance, in addition to the timeout of
 * that check.
 */
export const recheckMs = 15_000;

/** The output that the servers have of a failing check is at most this much older than the newest one. */
export const outputAgeMsMax = 15 * 60_000;

/** Maximum number of silences that one `rollcall silence add` adds. */
export const addedSilencesMax = 100;

/** Maximum number of the checks that a repair names as watching the program which it restarts. */
export const restartedChecksMax = 32;

/** The phases of `rollcall maint -- COMMAND`; see `agent/local/maint-commands.ts`. */
export const workPhases = ['waiting', 'ready', 'running', 'checking', 'ended'] as const;
/** The check id of the servers' warning that a receiver accepts no notifications. */
export const deliveryCheckId = '_server_delivery';
/** The name of that check is this and the receiver. Stored alerts have only the name, so this must not change. */
export const deliveryNamePrefix = 'Delivery to ';
