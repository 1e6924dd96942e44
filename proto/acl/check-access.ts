import type { CheckRow } from '../schema/catalog.ts';
import type { Access } from './access.ts';
import { canReadService } from './event-access.ts';

/**
 * Throws PERMISSION_DENIED unless the token may read the node and the service of a check. A check that is not
 * registered may have belonged to any service, so it requires `service:read` on all services.
 */
export function requireCheckRead(
  access: Access,
  node: string,
  check: Pick<CheckRow, 'serviceId' | 'serviceName'> | undefined,
): void {
  access.require('node:read', node);
  if (access.allowsAll('service:read')) return;
  if (check === undefined)
    throw access.denied('service:read', 'all services, which a check that is not registered needs');
  if (canReadService(access, check.serviceId, check.serviceName)) return;
  throw access.denied('service:read', 'the service of this check');
}
