import { requireCheckRead } from '../../../../proto/acl/check-access.ts';
import type { MethodRequest } from '../method.ts';

/** Throws PERMISSION_DENIED unless the caller may read the node, and its checks with these ids. */
export function requireChecksRead(node: string, ids: readonly string[], request: MethodRequest): void {
  const access = request.caller.access();
  if (access.readsAll) return;
  access.require('node:read', node);
  const { catalog } = request.consensus.fsm.state;
  for (const id of ids) requireCheckRead(access, node, catalog.check(node, id));
}
