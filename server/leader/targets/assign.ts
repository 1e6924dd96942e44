/**
 * Chooses the agents that check each target, that is, each host or URL that has no agent of its own. A target
 * keeps its agents unless replacing one distributes them better over the target's `spread` key (for example
 * over racks), or evens out the agents' load.
 */

import { fnvMix, hashText } from '../../../proto/encoding/hash.ts';
import type { Work } from '../../../proto/runtime/slices/scheduler.ts';
import type { NodeRow } from '../../../proto/schema/catalog.ts';
import type { Target } from '../../../proto/schema/definitions/applied.ts';
import { refusalOn } from '../../state/fsm/applied/definitions.ts';
import { mayCheckTarget } from '../../state/fsm/applied-selection.ts';

export interface Assignment {
  readonly target: Target;
  readonly agents: readonly string[];
  /**
   * Whether one of the agents may be replaced just to distribute the agents or their load better. True once
   * all assigned agents have reported results, so that the remaining agents can determine the status while
   * the new agent starts.
   */
  readonly mayMove: boolean;
  /**
   * The agents that have refused to run one of the checks of this target (the host or URL to check), for
   * example because a variable is not set or a program is missing. They are chosen only if no other agent is
   * left.
   */
  readonly refusing: ReadonlySet<string>;
}

export interface AvailableAgent {
  readonly row: NodeRow;
  /**
   * Whether the agent has been available for a while. Only then may it take over checks from agents that are
   * working, because a newly arrived agent may soon be gone again.
   */
  readonly isSettled: boolean;
}

export type Move = readonly [target: string, agents: readonly string[]];

interface Candidate extends AvailableAgent {
  readonly hash: number;
  /** Number of targets (hosts or URLs to check) that are assigned to this agent. */
  load: number;
}

/**
 * Returns a key that is equal for all targets (hosts or URLs to check) that can be checked by the same agents
 * and have the same `spread` setting.
 */
export function requirementsKey({ select, spread, checks, hasSecret, exemption }: Target): string {
  return JSON.stringify([
    select,
    spread,
    hasSecret,
    exemption,
    checks.flatMap(({ rights, level }) => [...rights, ...(level ? [level] : [])]),
  ]);
}

/**
 * Plans which agents check which target (a host or URL without an agent). Returns the targets whose agents
 * must change, each with its new agents.
 *
 * Targets that have too few agents are served first. For any other target, at most one agent is replaced per
 * call, so call this function repeatedly until it returns nothing. At that point no single replacement would
 * distribute a target's agents better over its `spread` key, or even out a load difference of more than one.
 */
export function* planMoves(
  assignments: readonly Assignment[],
  available: readonly AvailableAgent[],
  isWithheld: (target: Target, node: string) => boolean,
): Work<Move[]> {
  const all = available.map((agent): Candidate => ({ ...agent, hash: hashText(agent.row.name), load: 0 }));
  const byRequirements = new Map<string, Map<string, Candidate>>();
  const plans: Array<{ assignment: Assignment; candidates: Map<string, Candidate>; chosen: Candidate[] }> =
    [];
  for (const assignment of assignments) {
    const { target, agents } = assignment;
    const key = requirementsKey(target);
    const candidates =
      byRequirements.get(key) ??
      candidatesOf(
        target,
        all.filter(({ row }) => !isWithheld(target, row.name)),
      );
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
  const able = all.filter(({ row }) => mayCheckTarget(select, row) && refusalOn(row, checks) === null);
  return new Map(able.map((agent) => [agent.row.name, agent]));
}

/**
 * Replaces one agent in `chosen` if that distributes the agents better over the `spread` key (such as racks)
 * or evens out their load. Returns whether it replaced an agent. Repeated calls cannot go on forever, because
 * each replacement reduces either the number of agents with equal `spread` values or the sum of the squared
 * loads.
 */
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

/**
 * Returns the best agent to add to `chosen`. It prefers the agent whose value of the `spread` metadata key
 * (its rack, for example) is rarest among the chosen agents. Among those, it prefers the agent with the
 * fewest hosts or URLs to check.
 */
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
    // Break ties differently for each target (host or URL to check). Otherwise many targets would get the
    // same set of agents, and the failure of a few agents would leave all of them without a majority of
    // results.
    const tieBreak = (fnvMix(agent.hash, targetHash) >>> 0) / 2 ** 32;
    const { name } = agent.row;
    // If only agents that refuse to run the check are left, prefer those that are already assigned. An
    // assigned agent keeps reporting, so the leader learns when it stops refusing.
    const rank = refusing.has(name)
      ? refusingRank + Number(!agents.includes(name))
      : sharing(target, agent, chosen) * loadMax + agent.load + tieBreak;
    if (rank < foundRank) [found, foundRank] = [agent, rank];
  }
  return found;
}

/**
 * Weight that makes distributing the agents over the `spread` key (such as racks) always count more than
 * their load. It is larger than any agent's load can be.
 */
const loadMax = 1e6;
const refusingRank = 1e9;

/**
 * Counts the agents in `others` that have the same value as this agent for the metadata key `spread`. Agents
 * without that key count as having the same value.
 */
function sharing({ spread }: Target, { row }: Candidate, others: readonly Candidate[]): number {
  return spread === '' ? 0 : others.filter((other) => other.row.meta?.[spread] === row.meta?.[spread]).length;
}
