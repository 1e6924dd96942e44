import type { Access } from '../../proto/acl/access.ts';
import { ExpectedError } from '../../proto/errors.ts';
import type { Rpc } from '../../proto/rpc.ts';

/** Rejects with PERMISSION_DENIED unless the token may read the node and the service of the check. `check` is '' for the node itself. */
export async function requireCheckRead(access: Access, rpc: Rpc, node: string, check: string): Promise<void> {
  access.require('node:read', node);
  if (check === '' || access.allowsAll('service:read')) return;
  const query = { of: 'nodeChecks', node } as const;
  const { rows } = await rpc.call('catalog.query', { query, mode: 'stale', maxStaleMs: null });
  const service = rows.checks.find(({ id }) => id === check)?.serviceName;
  // A removed check may have belonged to any service.
  if (service === undefined) {
    const message = `Permission denied: check ${JSON.stringify(check)} is not in the catalog, so the token needs 'service:read' on all services`;
    throw new ExpectedError('PERMISSION_DENIED', message);
  }
  if (service !== '') access.require('service:read', service);
}
