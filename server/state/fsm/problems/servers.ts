/**
 * Presents the warnings of the servers about themselves, such as a full disk, as problems, so that they
 * appear in the same list.
 */

import { deliveryNamePrefix } from '../../../../proto/schema/constants.ts';
import type { Problem } from '../../../../proto/schema/rpc/problems.ts';
import type { ServerWarning } from '../cluster/server-warnings.ts';
import { isLimitName, sharedLimits } from '../shared-limits.ts';
import type { State } from '../state.ts';
import { problemSubjectOf } from './subject.ts';

/** The subject of a warning about damaged events begins with this. */
export const eventsSubject = 'events ';

/**
 * Returns the node, check id and check name under which a warning of the servers is listed, as if the warning
 * were a failing check. Silences match `node` and `check`, and the titles of notifications show `name`.
 */
export function namesOf({ kind, node, subject }: Pick<ServerWarning, 'kind' | 'node' | 'subject'>) {
  const names = {
    voter: 'Raft voter',
    disk: subject.startsWith(eventsSubject) ? 'Event log' : 'Free space of data_dir',
    delivery: subject === '' ? 'Delivery of notifications' : deliveryNamePrefix + subject,
    notify: 'Notifications',
    config: subject === 'definitions' ? 'Applied definitions' : 'Configuration of notifications',
    maintenance: 'Maintenance without an end',
    members: 'Gossip membership',
    remote: 'Link to the remote agents',
    uplink: 'Connection to the outside',
    subscriber: subject === '' ? 'Subscribers' : `Subscriber ${subject}`,
  };
  const name = isLimitName(kind) ? `Limit of ${sharedLimits[kind].what}` : names[kind];
  return { node, service: '', check: `_server_${kind}`, name };
}

/**
 * A warning is critical if it means that notifications or reports are not arriving, because other failures
 * then go unnoticed.
 */
export function severityOf(warning: ServerWarning): Problem['severity'] {
  if (isUnrouted(warning) && warning.subject.endsWith('critical')) return 'critical';
  return ['delivery', 'notify', 'remote', 'uplink'].includes(warning.kind) ? 'critical' : 'warning';
}

/** The subject of the warning that the problems of this severity may reach nobody. */
export function unroutedSubject(severity: Problem['severity']): string {
  return `unrouted ${severity}`;
}

export function isUnrouted({ kind, subject }: Pick<ServerWarning, 'kind' | 'subject'>): boolean {
  return kind === 'config' && subject.startsWith('unrouted ');
}

/**
 * Delay before a configuration difference is notified, because the servers always differ for a while when a
 * change is rolled out.
 */
const configDelayMs = 300_000;
/** Time to add the next receiver on the web page. */
const unroutedDelayMs = 30_000;

/** Returns how much longer the warning must last until it is notified, or 0. `wallMs` is the present time. */
export function delayLeftMs(warning: ServerWarning, wallMs: number): number {
  const { kind, sinceWallMs, endedWallMs } = warning;
  if (kind !== 'config') return 0;
  const delayMs = isUnrouted(warning) ? unroutedDelayMs : configDelayMs;
  return Math.max(0, sinceWallMs + delayMs - (endedWallMs ?? wallMs));
}

/** Converts an open warning of the servers to a problem, with its durations counted up to `wallMs`. */
export function serverProblem({ catalog }: Readonly<State>, warning: ServerWarning, wallMs: number): Problem {
  const { node, output, offset, sinceWallMs } = warning;
  const { check, name } = namesOf(warning);
  const severity = severityOf(warning);
  const failingMs = Math.max(0, wallMs - sinceWallMs);
  return {
    ...problemSubjectOf(catalog, node),
    check,
    checkName: name,
    kind: 'server',
    key: `server ${warning.kind} ${warning.subject}`,
    id: `${offset}`,
    severity,
    status: severity,
    output,
    offset,
    severityOffset: offset,
    sinceWallMs,
    criticalSinceWallMs: severity === 'critical' ? sinceWallMs : null,
    failingMs,
    criticalMs: severity === 'critical' ? failingMs : 0,
    earlierMs: 0,
    paused: '',
    isStarting: false,
    startPeriodUntilWallMs: null,
    isMarked: false,
    causes: [],
    ended: null,
  };
}
