/** The catalog, as notifications need it. */

import { isMaintenanceId } from '../../proto/schema/built-in-checks.ts';
import type { CheckRow, NodeRow } from '../../proto/schema/catalog.ts';
import { labelsOf } from '../../proto/schema/check-labels.ts';
import { serfHealth } from '../../proto/schema/constants.ts';
import type { State } from '../fsm/state.ts';
import type { Outage } from '../fsm/tables/outages.ts';
import type { Subject } from './incidents/routing.ts';
import { digestOf, keyOf, type Problem, severityOf, type Transition } from './incidents/transitions.ts';
import type { Alert } from './notification.ts';
import { hasParent, nodeDependenciesKey } from './suppression/dependencies.ts';
import { outageOf } from './suppression/outage-guard.ts';
import { type Suppression, suppressedBy } from './suppression/suppression.ts';

export interface HealthView {
  describe(which: Pick<Alert, 'node' | 'service' | 'check'>): Subject;
  /** The problem of a node or check, or how it ended; null when that is not known yet. */
  stateOf(which: Pick<Alert, 'node' | 'check'>): Transition | null;
  /** All problems, or those of one node. */
  problems(node?: string): Iterable<Problem>;
  suppressedBy(alert: Alert & { readonly incidents: readonly string[] }, wallMs: number): Suppression | null;
  /** Whether its agent reported the problem after it had left, as happens while a host shuts down. */
  isAfterLeave(problem: Problem): boolean;
  hasParent(alert: Alert): boolean;
  outageOf(alert: Alert): Outage | null;
  /** Metadata that nearly all of these nodes have and few others, as `name=value`. It may point to the cause. */
  commonMeta(nodes: ReadonlySet<string>): readonly string[];
}

/** Fewer nodes often have something in common by chance. */
const commonNodesMin = 3;
const commonShare = 0.8;

export function healthView(state: () => Readonly<State>): HealthView {
  return {
    isAfterLeave: ({ node, offset }) =>
      state().catalog.node(node)?.state === 'left' && offset > (state().nodeExits.get(node)?.offset ?? 0),
    hasParent: (alert) => hasParent(state().catalog, alert),
    outageOf: (alert) => outageOf(state(), alert),
    commonMeta: (nodes) => (nodes.size < commonNodesMin ? [] : commonMeta(state(), nodes)),
    describe: ({ node, service, check }) => describe(state(), node, service, check),
    stateOf: ({ node, check }) => stateOf(state(), node, check),
    suppressedBy: (alert, wallMs) => suppressedBy(state(), alert, wallMs),
    problems: function* (node) {
      const now = state();
      const rows = node === undefined ? now.catalog.nodes() : [now.catalog.node(node)];
      for (const row of rows) if (row !== undefined) yield* problemsOf(now, row);
    },
  };
}

function describe({ catalog }: Readonly<State>, node: string, serviceId: string, check: string): Subject {
  const nodeRow = catalog.node(node);
  const checkRow = catalog.check(node, check);
  const service = catalog.service(node, serviceId || (checkRow?.serviceId ?? ''));
  return {
    node,
    service: service?.id ?? serviceId,
    serviceName: service?.name ?? '',
    check,
    checkName: checkRow?.name ?? check,
    tags: service?.tags ?? [],
    datacenter: nodeRow?.datacenter ?? '',
    labels: textsOf(labelsOf(checkRow)),
    meta: { ...nodeRow?.meta, ...service?.meta },
  };
}

function commonMeta({ catalog }: Readonly<State>, nodes: ReadonlySet<string>): string[] {
  const counts = new Map<string, { all: number; failing: number }>();
  for (const { name, meta } of catalog.nodes()) {
    for (const [key, value] of Object.entries(meta ?? {})) {
      if (value === '' || key === nodeDependenciesKey) continue;
      const pair = `${key}=${value}`;
      const { all, failing } = counts.get(pair) ?? { all: 0, failing: 0 };
      counts.set(pair, { all: all + 1, failing: failing + (nodes.has(name) ? 1 : 0) });
    }
  }
  return [...counts]
    .filter(([, { all, failing }]) => failing >= commonShare * Math.max(all, nodes.size))
    .map(([pair]) => pair);
}

function stateOf(state: Readonly<State>, node: string, check: string): Transition | null {
  const row = state.catalog.node(node);
  const atMs = state.events.timeMs;
  if (row === undefined) return { kind: 'nodeGone', node, atMs };
  if (row.state === 'left') return { kind: 'nodeLeft', node, atMs };
  if (check === '') return row.state === 'failed' ? failedNode(state, row) : { kind: 'nodeBack', node, atMs };
  const found = state.catalog.check(node, check);
  if (found === undefined) return { kind: 'ended', node, check, status: '', output: '', atMs };
  const { status, output, lastChange } = found;
  const severity = severityOf(status);
  if (severity === 'unknown') return null;
  if (severity !== 'none') return failedCheck(state, found);
  return { kind: 'ended', node, check, status, output, atMs: Date.parse(lastChange) || atMs };
}

function* problemsOf(state: Readonly<State>, row: NodeRow): Generator<Problem> {
  if (row.state === 'left') return;
  if (row.state === 'failed') yield failedNode(state, row);
  for (const check of state.catalog.checksOf(row.name)) {
    const severity = severityOf(check.status);
    if (severity !== 'none' && severity !== 'unknown' && !isSpecial(check.id))
      yield failedCheck(state, check);
  }
}

/** Rows for the state of the node and for maintenance, which are no checks. */
function isSpecial(id: string): boolean {
  return id === serfHealth || isMaintenanceId(id);
}

function failedNode({ nodeExits, events }: Readonly<State>, { name }: NodeRow): Problem {
  const exit = nodeExits.get(name);
  const offset = exit?.offset || events.last;
  return {
    kind: 'problem',
    node: name,
    service: '',
    check: '',
    status: 'failed',
    output: '',
    offset,
    atMs: exit?.endedMs[0] ?? events.timeMs,
    id: exit?.offset ? `${offset}` : `${offset}-${digestOf(name)}`,
  };
}

/** The catalog does not have the offset of the event, so the id needs the check too. */
function failedCheck({ events }: Readonly<State>, row: CheckRow): Problem {
  const { node, id: check, serviceId: service, status, output, lastChange } = row;
  const atMs = Date.parse(lastChange) || events.timeMs;
  const offset = events.last;
  return {
    kind: 'problem',
    node,
    service,
    check,
    status,
    output,
    atMs,
    offset,
    id: `${offset}-${digestOf(keyOf({ node, check }))}`,
  };
}

/** Labels of external checks may have any type. */
function textsOf(labels: Readonly<Record<string, unknown>>): Readonly<Record<string, string>> {
  return Object.fromEntries(Object.entries(labels).map(([name, value]) => [name, String(value)]));
}
