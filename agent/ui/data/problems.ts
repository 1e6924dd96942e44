/** What is wrong now: the failed nodes, and the bad checks of the others. */

import type { ApiSilence } from '../../http/notify/silences-schemas.ts';
import {
  type Catalog,
  type Check,
  checksOf,
  isMaintenance,
  maintenanceReason,
  type Node,
} from './catalog.ts';
import { findSilence } from './silence-match.ts';

export interface Problem {
  readonly node: Node;
  /** Undefined if the node itself has failed: its checks are unknown then. */
  readonly check: Check | undefined;
  readonly status: string;
  readonly sinceMs: number;
  readonly output: string;
  /** The maintenance or silence that covers it; undefined for an open problem. */
  readonly expected: string | undefined;
}

/** From the worst. `pending` is not a problem: the check has just been added. */
const badStatuses = ['failed', 'critical', 'stale', 'warning'];

/** The worst first, of equal ones the newest first. */
export function findProblems(catalog: Catalog, silences: readonly ApiSilence[] = []): Problem[] {
  const problems: Problem[] = [];
  for (const node of catalog.nodes.values()) {
    if (node.state === 'failed') {
      const expected = expectedReason(node, undefined, silences);
      const output = `Does not respond${unknownChecks(node)}.`;
      problems.push({ node, check: undefined, status: 'failed', sinceMs: node.sinceMs, output, expected });
    }
    if (node.state !== 'alive') continue;
    for (const check of node.checks.values()) {
      if (isMaintenance(check) || !badStatuses.includes(check.status)) continue;
      const expected = expectedReason(node, check, silences);
      const { status, sinceMs, output } = check;
      problems.push({ node, check, status, sinceMs, output, expected });
    }
  }
  const rank = ({ status }: Problem) => badStatuses.indexOf(status);
  return problems.sort((a, b) => rank(a) - rank(b) || b.sinceMs - a.sinceMs);
}

function expectedReason(
  node: Node,
  check: Check | undefined,
  silences: readonly ApiSilence[],
): string | undefined {
  const maintenance = maintenanceReason(node, check?.serviceId ?? '');
  if (maintenance !== undefined) return `Maintenance: ${maintenance}`;
  const silence = findSilence(silences, { node, check });
  return silence && `Silenced by ${silence.By}: ${silence.Reason}`;
}

function unknownChecks(node: Node): string {
  const count = checksOf(node).length;
  if (count === 0) return '';
  return count === 1 ? '; its check has no results' : `; its ${count} checks have no results`;
}

const statusOrder = [
  'failed',
  'critical',
  'stale',
  'degraded',
  'warning',
  'maintenance',
  'pending',
  'passing',
  'alive',
  'left',
];

/** Status of something that has several checks: that of the worst. */
export function worstStatus(statuses: Iterable<string>): string {
  let worst = statusOrder.length;
  for (const status of statuses) {
    const at = statusOrder.indexOf(status);
    if (at !== -1 && at < worst) worst = at;
  }
  return statusOrder[worst] ?? 'passing';
}

/** Items with the same status keep their order. */
export function worstFirst<Item extends { readonly status: string }>(items: readonly Item[]): Item[] {
  return [...items].sort((a, b) => statusOrder.indexOf(a.status) - statusOrder.indexOf(b.status));
}

/** Status of a node with all its checks. */
export function nodeStatus(node: Node): string {
  if (node.state !== 'alive') return node.state;
  if (maintenanceReason(node, '') !== undefined) return 'maintenance';
  return worstStatus(['passing', ...[...node.checks.values()].map((check) => check.status)]);
}

/** Status of an instance: from the checks of its service and those of its node, as for Consul's clients. */
export function instanceStatus(node: Node, serviceId: string): string {
  if (node.state !== 'alive') return node.state;
  if (maintenanceReason(node, serviceId) !== undefined) return 'maintenance';
  const own = [...node.checks.values()].filter(
    (check) => check.serviceId === '' || check.serviceId === serviceId,
  );
  return worstStatus(['passing', ...own.map((check) => check.status)]);
}
