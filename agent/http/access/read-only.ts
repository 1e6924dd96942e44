/**
 * The read-only listener (`ports.read_only`) shows the web page to people who may not change anything: it serves the page and what the page
 * reads. Logs, configuration, snapshots, keys and tokens stay hidden. With access control, tokens are needed as on the other ports.
 */
import type { Permission } from '../../../proto/acl/permission.ts';
import type { Route } from '../route.ts';
import { permissionsOf } from './authorize.ts';
import { readMethods } from './blocked-requests.ts';

const shown: ReadonlySet<Permission> = new Set(['node:read', 'service:read', 'event:read', 'operator:read']);

/** Returns why the request is refused, or null. `route` is undefined if there is none for the method and path. */
export function readOnlyReason(
  method: string,
  path: string,
  query: URLSearchParams,
  route?: Route,
): string | null {
  if (!readMethods.has(method) || route?.writes) {
    return 'this address is read-only: send changes to the HTTP API of an agent (ports.http or ports.https)';
  }
  // Only one subscriber at a time gets the events of a cursor.
  if (query.has('cursor'))
    return 'this address is read-only: cursors need the HTTP API of an agent (ports.http or ports.https)';
  if (route === undefined || isShown(path, route)) return null;
  return `${path} is not available at this read-only address: use the HTTP API of an agent (ports.http or ports.https)`;
}

function isShown(path: string, { access }: Route): boolean {
  if (access === 'anyone') return true;
  // Consul lets operators read facts about the host, but visitors do not need them.
  return permissionsOf(access).every((permission) => shown.has(permission)) && path !== '/v1/agent/host';
}
