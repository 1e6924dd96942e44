/**
 * Decides which events a token may read. The rules apply both to the servers' event log and to events that an
 * agent received by gossip.
 */
import type { HealthEvent, ProblemEvidence } from '../schema/event.ts';
import type { Access } from './access.ts';

type NamesOfEvent = Pick<HealthEvent, 'Node' | 'Service' | 'ServiceName'> & {
  readonly Kind?: string;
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
  if (Node === '' && ServiceName !== '') return access.readsWhole('service', ServiceName);
  if (Node === '') return access.allows('operator:read');
  return access.allows('node:read', Node) && canReadService(access, Service, ServiceName);
}

/**
 * Returns an event that the token may read, without those names in the `Evidence.Services` of an alert that
 * the token may not read.
 */
export function withReadableServices(access: Access, event: HealthEvent): HealthEvent {
  if (access.readsAll || !event.Kind.startsWith('alert.')) return event;
  const evidence = event.Evidence as ProblemEvidence;
  const Services = evidence.Services?.filter((name) => access.allows('service:read', name));
  return Services === undefined ? event : { ...event, Evidence: { ...evidence, Services } };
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
