/**
 * Changes which services an enrolled host may register, and removes the instances that are no longer allowed.
 */
import * as z from 'zod';
import { servicePatterns } from '../../../../proto/schema/api/allowed-services.ts';
import { boundedName } from '../../../../proto/schema/bounded.ts';
import { mayRegister, mayRegisterCheck } from '../catalog/allowed-services.ts';
import { removeCheck } from '../catalog/checks.ts';
import { removeService } from '../catalog/services.ts';
import { warnOfServices } from '../catalog/size-limit.ts';
import type { Change } from '../change.ts';
import { type ApplyResult, reject } from '../outcome.ts';
import { forgetInstances } from '../problems/forget-instances.ts';
import type { ProblemsState } from '../problems/state.ts';
import type { EnrollmentState } from './state.ts';

export const servicesBody = z.object({ node: boundedName, services: servicePatterns });

/**
 * Applies the command `enrollment.services`. Rejects with NOT_FOUND unless the node is an enrolled client
 * agent or remote agent.
 */
export function applyServices(
  change: Change<EnrollmentState & ProblemsState>,
  { node, services }: z.infer<typeof servicesBody>,
): ApplyResult<{ removed: string[] }> {
  const { enrolledNodes } = change.state;
  const row = enrolledNodes.get(node);
  if (row === undefined || row.role === 'server')
    return reject(
      'NOT_FOUND',
      `${node} is not an enrolled client host: see \`rollcall allowed-services list\``,
    );
  enrolledNodes.set(node, { ...row, services });
  return { removed: removeForbiddenServices(change, node) };
}

/**
 * Removes the node's instances of the services that it may not register. Returns the names of those that were
 * in the catalog.
 */
export function removeForbiddenServices(
  change: Change<EnrollmentState & ProblemsState>,
  node: string,
): string[] {
  const { state, catalog } = change;
  const isForbidden = (name: string) => !mayRegister(state, node, name);
  const rows = catalog.servicesOf(node).filter(({ name }) => isForbidden(name));
  const names = [...new Set(rows.map(({ name }) => name))];
  for (const { id } of rows) removeService(change, node, id, { Cause: 'operator' });
  // A check can name a service of which the catalog has no instance.
  for (const { id } of catalog.checksOf(node).filter((check) => !mayRegisterCheck(state, check)))
    removeCheck(change, node, id, { Cause: 'operator' });
  if (names.length > 0) warnOfServices(change, node, names);
  change.markChanged('catalog');
  forgetInstances(change, node, isForbidden);
  return names;
}
