/**
 * The permissions whose routes the read-only listener (`ports.read_only`) serves. That listener shows the web
 * page, and the data that the page reads, to people who may not change anything. Logs, configuration,
 * snapshots, keys and tokens stay hidden. If ACLs are enabled, requests need tokens as on the other ports.
 */
import type { Permission } from '../../../../proto/acl/permission.ts';
import type { Route } from '../route.ts';
import { permissionsOf } from './authorize.ts';
import { readMethods } from './blocked-requests.ts';

const shown: ReadonlySet<Permission> = new Set([
  'node:read',
  'service:read',
  'event:read',
  'cursor:read',
  'operator:read',
]);

/**
 * Returns why the read-only listener refuses the request, or null if the request is allowed. `route` is
 * undefined if no route matches the method and path.
 */
export function readOnlyReason(
  method: string,
  path: string,
  query: URLSearchParams,
  route?: Route,
): string | null {
  if (!readMethods.has(method) || route?.writes) {
    return 'this address is read-only: send changes to the HTTP API of an agent (ports.http or ports.https)';
  }
  // A cursor is a subscriber's stored position in the event log. Only one subscriber at a time may read with
  // a cursor, so a visitor who used the cursor could block the real subscriber.
  if (query.has('cursor'))
    return 'this address is read-only: cursors need the HTTP API of an agent (ports.http or ports.https)';
  if (route === undefined || isShown(path, route)) return null;
  return `${path} is not available at this read-only address: use the HTTP API of an agent (ports.http or ports.https)`;
}

function isShown(path: string, { access }: Route): boolean {
  if (access === 'anyone') return true;
  // `/v1/agent/host` needs only `operator:read`, as in Consul, but visitors do not need details about the
  // host.
  return permissionsOf(access).every((permission) => shown.has(permission)) && path !== '/v1/agent/host';
}
