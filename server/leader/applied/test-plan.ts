import { mapSliced } from '../../../proto/runtime/slices/lists.ts';
import type { Work } from '../../../proto/runtime/slices/scheduler.ts';
import type { NodeRow } from '../../../proto/schema/catalog.ts';
import type { FleetCheck, Target } from '../../../proto/schema/definitions/applied.ts';
import type { TestedCheck } from '../../../proto/schema/rpc/agents.ts';
import { agentNodes } from '../../state/fsm/applied/definitions.ts';
import { isWithheld, withheldReason } from '../../state/fsm/applied/withheld.ts';
import type { State } from '../../state/fsm/state.ts';
import { planMoves } from '../targets/assign.ts';
import { distributedPartOf } from './agent-work.ts';
import { appliesTo, isOverriddenOn } from './effects.ts';
import type { Given } from './plan.ts';

/** One new or changed fleet check or target. */
export interface PlannedTest {
  readonly kind: 'fleet_checks' | 'targets';
  readonly name: string;
  readonly source: string;
  readonly checks: readonly TestedCheck[];
  /** The hosts that would run the checks. A host with a `reason` must not be asked, nor get the checks. */
  readonly hosts: ReadonlyArray<{ readonly node: string; readonly reason: string | null }>;
}

/** Leaves out cron jobs and TTL checks, which get their status from outside. */
export function* planTests(state: Readonly<State>, changed: readonly Given[]): Work<PlannedTest[]> {
  const agents = agentNodes(state).filter((row) => row.state !== 'left');
  const targets = changed.flatMap((given) => (given.kind === 'targets' ? [given.definition] : []));
  const agentsOfTargets = yield* chooseAgents(state, targets, agents);
  const tests: PlannedTest[] = [];
  for (const { kind, definition, source } of changed) {
    const { name } = definition;
    if (kind === 'targets') {
      const rows = agentsOfTargets(name).flatMap((node) => state.catalog.node(node) ?? []);
      const hosts = rows.map((row) => ({ node: row.name, reason: whyNotAsked(row) }));
      const checks = definition.checks.map((check) => ({ ...check, target: name }));
      tests.push({ kind, name, source, checks, hosts });
    } else if (kind === 'fleet_checks' && definition.definition.spec.type !== 'ttl') {
      const checks = [{ ...distributedPartOf(definition), isOfHost: true as const }];
      tests.push({ kind, name, source, checks, hosts: yield* hostsOf(state, definition, agents) });
    }
    yield;
  }
  return tests;
}

function* hostsOf(state: Readonly<State>, check: FleetCheck, agents: readonly NodeRow[]) {
  const hosts = yield* mapSliced(agents, (row) => {
    if (!appliesTo(state, check, row) || isOverriddenOn(state, row, check)) return [];
    const isSecret = isWithheld(state, check, row.name);
    return [{ node: row.name, reason: isSecret ? withheldReason('select') : whyNotAsked(row) }];
  });
  return hosts.flat();
}

/** Chooses as the leader does, except that the load from other targets and earlier refusals do not count. */
function* chooseAgents(state: Readonly<State>, targets: readonly Target[], agents: readonly NodeRow[]) {
  const current = (name: string) => state.targetAgents.get(name) ?? [];
  const refusing = new Set<string>();
  const moves = new Map(
    yield* planMoves(
      targets.map((target) => ({ target, agents: current(target.name), mayMove: false, refusing })),
      agents.filter((row) => row.state === 'alive').map((row) => ({ row, isSettled: true })),
      (target, node) => isWithheld(state, target, node),
    ),
  );
  return (name: string) => moves.get(name) ?? current(name);
}

function whyNotAsked({ state }: NodeRow): string | null {
  return state === 'failed' ? 'the host has failed' : null;
}
