/**
 * Decides which events a token may read. The rules apply both to the servers' event log and to events that an
 * agent received by gossip.
 */

import { hasNoNames } from '../schema/affected.ts';
import type { Affected, HealthEvent, ProblemEvidence } from '../schema/event.ts';
import { joinNames } from '../wording/join-names.ts';
import type { Access } from './access.ts';
import { isReviewer } from './editor.ts';

type NamesOfEvent = Pick<HealthEvent, 'Node' | 'Service' | 'ServiceName'> & {
  readonly Kind?: string;
  readonly Check?: string;
  readonly Evidence?: unknown;
};

/**
 * Whether the token may read the event. Events without a node or service, such as `outage.started`, are about
 * the whole cluster and require `operator:read`.
 */
export function canReadEvent(access: Access, event: NamesOfEvent): boolean {
  const { Node, Service, ServiceName } = event;
  if (event.Kind === 'session.ended' && !canReadSessionEnd(access, event)) return false;
  if (access.readsAll) return true;
  // The text has the author and the reason, so it needs the same right as the list of silences.
  if (event.Kind === 'silence.changed' && (Service !== '' || event.Check))
    return access.allows('operator:read');
  if (Node === '' && ServiceName !== '') return access.readsWhole('service', ServiceName);
  if (Node === '') return access.allows('operator:read');
  return access.allows('node:read', Node) && canReadService(access, Service, ServiceName);
}

/**
 * Returns the event as the token may see it, or null. An alert lists only what the token may read. If the
 * token may read something for which the alert stands, but not what has failed, the alert has no names.
 */
export function readableEvent(access: Access, event: HealthEvent): HealthEvent | null {
  const isReadable = canReadEvent(access, event);
  if (isReadable && event.Kind === 'definitions.applied')
    return access.allows('operator:write') || isReviewer(access) ? event : withoutDefinitions(event);
  if (access.readsAll || !event.Kind.startsWith('alert.')) return isReadable ? event : null;
  const Evidence = { ...(event.Evidence as ProblemEvidence) };
  // A whole service has the tags and labels of an instance on any node.
  const canRead = (each: Affected) =>
    hasNoNames(each)
      ? access.allowsAny('node:read')
      : canReadEvent(access, each) && (each.Node !== '' || access.allowsAll('node:read'));
  if (Evidence.Affects) Evidence.Affects = Evidence.Affects.filter(canRead);
  const { ID, Kind, Since, Affects = [] } = Evidence;
  const isListed = (name: string) => Evidence.Affects?.some((each) => each.ServiceName === name) ?? true;
  if (Evidence.Services)
    Evidence.Services = Evidence.Services.filter(
      (name) => access.allows('service:read', name) && isListed(name),
    );
  if (isReadable) return { ...event, Evidence };
  if (Affects.length === 0) return null;
  const names = joinNames([
    ...new Set(Affects.map(({ Node, ServiceName }) => Node || ServiceName || 'many nodes')),
  ]);
  const step = event.To === 'passing' ? 'has ended' : 'has begun';
  const sentence = `A problem that affects ${names} ${step}`;
  return {
    ...event,
    ...(event.Title !== undefined && { Title: sentence }),
    ...{ Node: '', Service: '', ServiceName: '', Check: '', Life: 0 },
    Output: `${sentence}. This token may not read the details.`,
    Evidence: { ID, Kind, Since, Tags: [], Labels: {}, Affects },
  };
}

/** Returns a `definitions.applied` event without the old and new values. */
export function withoutDefinitions<Event extends Pick<HealthEvent, 'Evidence'>>(event: Event): Event {
  const { Changes, ...Evidence } = Object(event.Evidence);
  return Changes === undefined ? event : { ...event, Evidence };
}

/**
 * Whether the token may read a `session.ended` event. The event reveals the session and its keys, so the
 * token must be allowed to read both.
 */
function canReadSessionEnd(access: Access, { Node, Evidence }: NamesOfEvent): boolean {
  const { Keys = [] } = (Evidence ?? {}) as { Keys?: readonly string[] };
  return access.allows('session:read', Node) && Keys.every((key) => access.allows('key:read', key));
}

/**
 * Whether the token may read the service of an event or check. `id` is '' if there is no service. If the name
 * of the service is unknown, the token must be allowed to read all services.
 */
export function canReadService(access: Access, id: string, name: string): boolean {
  if (name !== '') return access.allows('service:read', name);
  return id === '' || access.allowsAll('service:read');
}

/**
 * Throws PERMISSION_DENIED if the token may not read any events. Returning an empty stream instead would make
 * the cluster look healthy.
 */
export function requireEventRead(access: Access): void {
  if (access.allowsAny('node:read') || access.allows('operator:read')) return;
  throw access.denied('node:read', 'any node');
}
