/** Which events a token may read: those of the event log on the servers, and those that an agent got by gossip. */
import type { HealthEvent } from '../schema/event.ts';
import type { Access } from './access.ts';

type NamesOfEvent = Pick<HealthEvent, 'Node' | 'Service' | 'ServiceName'> & {
  readonly Kind?: string;
  readonly Evidence?: unknown;
};

/** Events without a node or service, such as `outage.started`, are about the whole cluster. */
export function canReadEvent(access: Access, event: NamesOfEvent): boolean {
  const { Node, Service, ServiceName } = event;
  if (event.Kind === 'session.ended' && !canReadSessionEnd(access, event)) return false;
  if (access.readsAll) return true;
  if (Node === '' && ServiceName !== '') return access.allows('service:read', ServiceName);
  if (Node === '') return access.allows('operator:read');
  return access.allows('node:read', Node) && canReadService(access, Service, ServiceName);
}

/** It names the session and its keys. */
function canReadSessionEnd(access: Access, { Node, Evidence }: NamesOfEvent): boolean {
  const { Keys = [] } = (Evidence ?? {}) as { Keys?: readonly string[] };
  return access.allows('session:read', Node) && Keys.every((key) => access.allows('key:read', key));
}

/** For the service of an event or check; `id` is '' if it has none. A service whose name is unknown may be any service. */
export function canReadService(access: Access, id: string, name: string): boolean {
  if (name !== '') return access.allows('service:read', name);
  return id === '' || access.allowsAll('service:read');
}

/** Throws PERMISSION_DENIED if the token may read no events. An empty stream would look like a healthy cluster. */
export function requireEventRead(access: Access): void {
  if (access.allowsAny('node:read') || access.allows('operator:read')) return;
  throw access.denied('node:read', 'any node');
}
