/** The catalog, as notifications need it. */

import type { CheckRow, NodeRow } from '../../proto/schema/catalog.ts';
import { labelsOf } from '../../proto/schema/check-labels.ts';
import { nodeMaintenance, serfHealth, serviceMaintenancePrefix } from '../../proto/schema/constants.ts';
import type { State } from '../fsm/state.ts';
import type { HealthView } from './core.ts';
import type { Subject } from './incidents/routing.ts';
import { type Problem, severityOf, type Transition } from './incidents/transitions.ts';
import { suppressedBy } from './suppression/suppression.ts';

export function healthView(state: () => Readonly<State>): HealthView {
  return {
    describe: (node, service, check) => describe(state(), node, service, check),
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

function stateOf(state: Readonly<State>, node: string, check: string): Transition | null {
  const row = state.catalog.node(node);
  const atMs = state.events.timeMs;
  if (row === undefined || row.state === 'left') return { kind: 'nodeGone', node, atMs };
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
  return id === serfHealth || id === nodeMaintenance || id.startsWith(serviceMaintenancePrefix);
}

function failedNode({ nodeExits, events }: Readonly<State>, { name }: NodeRow): Problem {
  const exit = nodeExits.get(name);
  const offset = exit?.offset || events.last;
  return {
    ...{ kind: 'problem', node: name, service: '', check: '', status: 'failed', output: '', offset },
    atMs: exit?.endedMs[0] ?? events.timeMs,
    id: exit?.offset ? `${offset}` : `${offset}-${name}`,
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
    id: `${offset}-${node}-${check}`,
  };
}

/** Labels of external checks may have any type. */
function textsOf(labels: Readonly<Record<string, unknown>>): Readonly<Record<string, string>> {
  return Object.fromEntries(Object.entries(labels).map(([name, value]) => [name, String(value)]));
}
