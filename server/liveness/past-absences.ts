/** Collects the facts for `absence-rules.ts`, and writes the absences that it accepts. */

import { ExpectedError, isExpected } from '../../proto/errors.ts';
import type { Observation } from '../../proto/rpc.ts';
import type { CommandBody } from '../fsm/command.ts';
import { type AbsenceFacts, decideAbsence } from './absence-rules.ts';
import type { LivenessContext } from './context.ts';
import { isSelfReport } from './observation.ts';
import { askServers } from './verify.ts';

/** Time for an agent to connect to a server after its return, or after an election. */
const connectMs = 60_000;
/** Time for other members to report an absence. They go first, because they have evidence and know when a crash happened. */
const witnessMs = 20_000;

/** Proposes the command within the rate limit of the agent that has reported the absence. */
export type WriteAbsence = (observer: string, command: CommandBody) => Promise<unknown>;

export class PastAbsences {
  readonly #context: LivenessContext;
  readonly #sinceMs: number;
  /** Unix milliseconds of the last command of an earlier leader. */
  readonly #earlierLeaderMs: number;

  /** Made at the start of a term. */
  constructor(context: LivenessContext) {
    const { events } = context.state();
    this.#context = context;
    this.#sinceMs = context.clock.nowMs();
    this.#earlierLeaderMs = events.wallMs;
  }

  /** Resolves when all new absences are in the log. Rejects when the agent or too many servers do not answer, or this one is no longer the leader. */
  async receive(
    observations: readonly Observation[],
    isOwn: boolean,
    write: WriteAbsence = (_, command) => this.#context.propose(command),
  ): Promise<void> {
    const verified = observations
      .toSorted((a, b) => b.fromAgoMs - a.fromAgoMs)
      .map((absence) => this.#facts(absence, isOwn))
      .filter((facts) => decideAbsence(facts) !== null)
      .map((facts) => this.#verify(facts));
    const results = await Promise.all(verified);
    for (const facts of results) {
      const command = facts && decideAbsence(facts);
      if (command !== null) await write(facts!.absence.observer, command);
    }
    if (results.includes(null)) throw new ExpectedError('BUSY', 'an absence cannot be verified yet');
  }

  /** Null if it has to be tried again. */
  async #verify(facts: AbsenceFacts): Promise<AbsenceFacts | null> {
    const { node, untilAgoMs } = facts.absence;
    if (isSelfReport(facts.absence))
      return Math.min(untilAgoMs ?? 0, facts.leadingMs) < witnessMs ? null : facts;
    // Also for a leave: gossip can bring an old one again. Agents of Consul and Serf cannot be asked.
    const asksAgent = this.#context.gossip.member(node)?.isRollcall !== false;
    const [{ answers, isEnough }, uptime] = await Promise.all([
      askServers(this.#context, facts.row!, { ping: false }),
      asksAgent ? this.#uptime(node) : null,
    ]);
    const { runningMs: uptimeMs = null, earlierRuns = [], lastLeave = null } = uptime ?? {};
    const awaitsAgent =
      asksAgent && uptimeMs === null && Math.min(untilAgoMs ?? 0, facts.leadingMs) < connectMs;
    return isEnough && !awaitsAgent ? { ...facts, answers, uptimeMs, earlierRuns, lastLeave } : null;
  }

  async #uptime(node: string) {
    try {
      return await this.#context.uptime(node);
    } catch (error) {
      if (!isExpected(error)) throw error;
      return null;
    }
  }

  #facts(absence: Observation, isOwn: boolean): AbsenceFacts {
    const { clock, startedMs, state } = this.#context;
    const wallMs = clock.wallMs();
    return {
      absence,
      isOwn,
      isServer: state().servers.has(state().catalog.node(absence.observer)?.id ?? ''),
      isAboutLeader: absence.node === this.#context.name && absence.state === 'failed',
      row: state().catalog.node(absence.node),
      exits: state(),
      leaderless: state().leaderless,
      runningMs: clock.nowMs() - startedMs,
      leadingMs: clock.nowMs() - this.#sinceMs,
      earlierLeaderAgoMs: wallMs - this.#earlierLeaderMs,
      answers: [],
      uptimeMs: null,
      earlierRuns: [],
      lastLeave: null,
      wallMs,
    };
  }
}
