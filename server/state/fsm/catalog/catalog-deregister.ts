/**
 * Consul's catalog/deregister: removes a check, a service with its checks, or a whole node. Unknown ids are
 * ignored.
 */

import type { WireBody } from '../../../../proto/schema/command.ts';
import type { Change } from '../change.ts';
import type { ApplyResult } from '../outcome.ts';
import { retireAbsent } from '../problems/nodes.ts';
import type { ProblemsState } from '../problems/state.ts';
import { endSizeWarning } from './catalog-register.ts';
import type { EventMeta } from './checks.ts';
import { removeCheck } from './checks.ts';
import { appliedNodeError, deleteNode } from './nodes.ts';
import { removeService } from './services.ts';

const meta: EventMeta = { Cause: 'operator' };

export function deregisterRefusal(
  { catalog }: Pick<Change, 'catalog'>,
  body: WireBody<'catalog.deregister'>,
) {
  const row = catalog.node(body.node);
  return row?.appliedAs === undefined ? null : appliedNodeError(row);
}

export function applyDeregister(
  change: Change<ProblemsState>,
  body: WireBody<'catalog.deregister'>,
): ApplyResult {
  const refusal = deregisterRefusal(change, body);
  if (refusal !== null) return refusal;
  const row = change.catalog.node(body.node);
  const { rows } = change.catalog.sizeOf(body.node);
  if (body.serviceId !== '') removeService(change, body.node, body.serviceId, meta);
  else if (body.checkId !== '') removeCheck(change, body.node, body.checkId, meta);
  else if (row !== undefined) deleteNode(change, row, 'operator');
  else retireAbsent(change, body.node, 'operator');
  if (change.catalog.sizeOf(body.node).rows < rows) endSizeWarning(change, body.node);
  return {};
}
