/** Chooses the agents that check each target. An agent keeps its targets unless a move makes the spread or the load more even. */
import { fnvMix, hashText } from '../../proto/hash.ts';
import type { NodeRow } from '../../proto/schema/catalog.ts';
import type { Target } from '../../proto/schema/definitions/fleet.ts';
import type { Work } from '../../proto/slices/scheduler.ts';
import { isSelected, refusalOn } from '../fsm/fleet/definitions.ts';

export interface Assignment {
  readonly target: Target;
  readonly agents: readonly string[];
  /** All its agents have results, so one can be replaced while the others go on. */
  readonly mayMove: boolean;
  /** Agents that turned out to refuse one of its checks, for example for lack of a variable. They are chosen only if no other is left. */
  readonly refusing: ReadonlySet<string>;
}

export interface AvailableAgent {
  readonly row: NodeRow;
  /** It has been available for some time. Only then does it take targets from agents that work, which it might give back soon. */
  readonly isSettled: boolean;
}

export type Move = readonly [target: string, agents: readonly string[]];

interface Candidate extends AvailableAgent {
  readonly hash: number;
  /** Number of targets. */
  load: number;
}

/** Equal for targets that the same agents can check. */
export function requirementsKey({ select, spread, checks }: Target): string {
  return JSON.stringify([select, spread, checks.flatMap(({ rights }) => rights)]);
}

/**
 * The targets whose agents have to change, with their new agents. Those that lack agents come first. Of any other, at most one agent
 * is replaced, so repeat this until it returns nothing: then no single move would improve the spread, or the load by more than one.
 */
export function* planMoves(
  assignments: readonly Assignment[],
  available: readonly AvailableAgent[],
): Work<Move[]> {
  const all = available.map((agent): Candidate => ({ ...agent, hash: hashText(agent.row.name), load: 0 }));
  const byRequirements = new Map<string, Map<string, Candidate>>();
  const plans: Array<{ assignment: Assignment; candidates: Map<string, Candidate>; chosen: Candidate[] }> =
    [];
  for (const assignment of assignments) {
    const { target, agents } = assignment;
    const key = requirementsKey(target);
    const candidates = byRequirements.get(key) ?? candidatesOf(target, all);
    byRequirements.set(key, candidates);
    const staying = agents.filter((name) => !assignment.refusing.has(name));
    const chosen = staying.flatMap((name) => candidates.get(name) ?? []).slice(0, target.agents);
    for (const agent of chosen) agent.load += 1;
    plans.push({ assignment, candidates, chosen });
    yield;
  }
  const moves = new Map<string, readonly Candidate[]>();
  for (const { assignment, candidates, chosen } of plans) {
    const { target, agents } = assignment;
    while (chosen.length < Math.min(target.agents, candidates.size)) {
      const agent = best(assignment, chosen, candidates, false)!;
      agent.load += 1;
      chosen.push(agent);
    }
    const isSame = chosen.length === agents.length && chosen.every(({ row }) => agents.includes(row.name));
    if (!isSame) moves.set(target.name, chosen);
    yield;
  }
  for (const { assignment, candidates, chosen } of plans) {
    const { target, mayMove } = assignment;
    if (mayMove && !moves.has(target.name) && improve(assignment, chosen, candidates))
      moves.set(target.name, chosen);
    yield;
  }
  return [...moves].map(([target, agents]) => [target, agents.map(({ row }) => row.name)]);
}

function candidatesOf({ select, checks }: Target, all: readonly Candidate[]): Map<string, Candidate> {
  const able = all.filter(({ row }) => isSelected(select, row) && refusalOn(row, checks) === null);
  return new Map(able.map((agent) => [agent.row.name, agent]));
}

/** Replaces one of `chosen` if that is better. Each replacement lowers the shared values or the sum of the squared loads, so they end. */
function improve(
  assignment: Assignment,
  chosen: Candidate[],
  candidates: ReadonlyMap<string, Candidate>,
): boolean {
  const { target, refusing } = assignment;
  for (const leaving of chosen.toSorted((a, b) => b.load - a.load)) {
    const others = chosen.filter((agent) => agent !== leaving);
    const next = best(assignment, others, candidates, true);
    if (next === undefined || refusing.has(next.row.name)) continue;
    const gain = sharing(target, leaving, others) - sharing(target, next, others);
    if (gain < 0 || (gain === 0 && leaving.load - next.load < 2)) continue;
    leaving.load -= 1;
    next.load += 1;
    chosen[chosen.indexOf(leaving)] = next;
    return true;
  }
  return false;
}

/** The candidate that shares its value of `spread` with the fewest of `chosen`, and of those the one with the fewest targets. */
function best(
  { target, agents, refusing }: Assignment,
  chosen: readonly Candidate[],
  candidates: ReadonlyMap<string, Candidate>,
  mustBeSettled: boolean,
): Candidate | undefined {
  const targetHash = hashText(target.name);
  let found: Candidate | undefined;
  let foundRank = Number.POSITIVE_INFINITY;
  for (const agent of candidates.values()) {
    if ((mustBeSettled && !agent.isSettled) || chosen.includes(agent)) continue;
    // Ties are broken differently for each target. Otherwise the same agents would check together, and lose their majority together.
    const tieBreak = (fnvMix(agent.hash, targetHash) >>> 0) / 2 ** 32;
    const { name } = agent.row;
    // Of those that refuse, the current ones stay: they report when that ends.
    const rank = refusing.has(name)
      ? refusingRank + Number(!agents.includes(name))
      : sharing(target, agent, chosen) * loadMax + agent.load + tieBreak;
    if (rank < foundRank) [found, foundRank] = [agent, rank];
  }
  return found;
}

/** More than the targets of one agent. */
const loadMax = 1e6;
const refusingRank = 1e9;

/** How many of `others` have the same value of the key `spread`. Agents without that key count as one group. */
function sharing({ spread }: Target, { row }: Candidate, others: readonly Candidate[]): number {
  return spread === '' ? 0 : others.filter((other) => other.row.meta?.[spread] === row.meta?.[spread]).length;
}
