/** Collects the facts for `absence-rules.ts`, and writes the absences that it accepts. */
import { ExpectedError } from '../../proto/errors.ts';
import type { Observation } from '../../proto/rpc.ts';
import { type AbsenceFacts, decideAbsence } from './absence-rules.ts';
import type { LivenessContext } from './context.ts';
import { askServers } from './verify.ts';

export class PastAbsences {
  readonly #context: LivenessContext;
  readonly #sinceMs: number;
  /** Unix milliseconds of the last command of an earlier leader. */
  readonly #earlierLeaderMs: number;
  /** Nodes that were failed or left at the start of the term. */
  readonly #absent: ReadonlySet<string>;

  /** Made at the start of a term. */
  constructor(context: LivenessContext) {
    const { events, catalog } = context.state();
    this.#context = context;
    this.#sinceMs = context.clock.nowMs();
    this.#earlierLeaderMs = events.timeMs;
    this.#absent = new Set(catalog.nodes().flatMap(({ name, state }) => (state === 'alive' ? [] : [name])));
  }

  /** Resolves when all new absences are in the log. Rejects when too few servers answer, or this one is no longer the leader. */
  async receive(observations: readonly Observation[], isOwn: boolean): Promise<void> {
    const verified = observations
      .toSorted((a, b) => b.fromAgoMs - a.fromAgoMs)
      .map((absence) => this.#facts(absence, isOwn))
      .filter((facts) => decideAbsence(facts) !== null)
      .map(async (facts) => {
        const { answers, isEnough } = await askServers(this.#context, facts.row!, { ping: false });
        if (!isEnough) throw new ExpectedError('BUSY', 'too few servers answer to verify an absence');
        return { ...facts, answers };
      });
    for (const facts of await Promise.all(verified)) {
      const command = decideAbsence(facts);
      if (command !== null) await this.#context.propose(command);
    }
  }

  #facts(absence: Observation, isOwn: boolean): AbsenceFacts {
    const { clock, startedMs, state } = this.#context;
    const wallMs = clock.wallMs();
    return {
      absence,
      isOwn,
      isServer: state().servers.has(state().catalog.node(absence.observer)?.id ?? ''),
      row: state().catalog.node(absence.node),
      exits: state(),
      leaderless: state().leaderless,
      wasAbsent: this.#absent.has(absence.node),
      runningMs: clock.nowMs() - startedMs,
      leadingMs: clock.nowMs() - this.#sinceMs,
      earlierLeaderAgoMs: wallMs - this.#earlierLeaderMs,
      answers: [],
      wallMs,
    };
  }
}
