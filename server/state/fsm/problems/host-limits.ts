/**
 * Limits what the problems keep about the former checks and instances of one host. The catalog no longer has
 * them, so the size limit of the node does not count them.
 */
import type { CatalogChanges } from '../../catalog/catalog.ts';
import { forgetRemovals } from './forget-instances.ts';
import { byBeginning } from './problem-index.ts';
import { updateService } from './services.ts';
import { deleteRow, type ProblemChange } from './state.ts';

/** Maximum size of the ended and paused problems of one host, in characters. */
const inactiveLengthMax = 32 * 1024 * 1024;
/** Maximum size of the deregistered instances of one host that count as failed. */
const removedBytesMax = 8 * 1024 * 1024;
/**
 * The least that the deregistered instances of one service count, so that a host has at most 2,048 such
 * services.
 */
const removedBytesMin = 4 * 1024;
/**
 * A host above a limit is reduced to this share of the limit, so that its entries are not sorted again for
 * each command.
 */
const keptShare = 0.9;

/** Enforces the limits for the hosts that a command has changed. */
export function limitHosts(change: ProblemChange, { nodes, services }: CatalogChanges): void {
  const { removedInstances } = change.state;
  const removers =
    removedInstances.size === 0 ? null : new Set(services.map((name) => removedInstances.get(name)?.node));
  for (const node of nodes) {
    if (removers?.has(node)) limitRemovedInstances(change, node);
    limitInactiveProblems(change, node);
  }
}

/** Forgets the largest instances first, and among those of ordinary size the oldest. */
function limitRemovedInstances(change: ProblemChange, node: string): void {
  const own: Array<{ name: string; bytes: number }> = [];
  for (const [name, { hosts }] of change.state.removedInstances)
    for (const host of hosts)
      if (host.node === node) own.push({ name, bytes: Math.max(host.bytes, removedBytesMin) });
  let totalBytes = own.reduce((sum, { bytes }) => sum + bytes, 0);
  if (totalBytes <= removedBytesMax) return;
  for (const { name, bytes } of own.sort((a, b) => b.bytes - a.bytes)) {
    if (totalBytes <= keptShare * removedBytesMax) return;
    totalBytes -= bytes;
    forgetRemovals(change, name, node, 'overflow');
    updateService(change, name);
  }
}

/** Deletes ended problems before paused ones, and first those whose last failure is the oldest. */
function limitInactiveProblems(change: ProblemChange, node: string): void {
  const { inactive } = change.state.problemIndex;
  if (inactive.lengthOf(node) <= inactiveLengthMax) return;
  change.markChanged('problems');
  const rows = inactive
    .rowsOf(node)
    .sort(
      (a, b) =>
        Number(a.ended === null) - Number(b.ended === null) ||
        a.countedClusterMs - b.countedClusterMs ||
        byBeginning(a, b),
    );
  for (const row of rows) {
    if (inactive.lengthOf(node) <= keptShare * inactiveLengthMax) return;
    deleteRow(change.state, row);
  }
}
