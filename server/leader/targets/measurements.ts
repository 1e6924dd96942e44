/**
 * Collects the status and the newest measurements of all checks of targets, for `/metrics`. Only the agents know
 * the measurements. They are asked during a scrape, so that a cluster without Prometheus pays nothing, and no
 * measurement is written to Raft.
 */
import { isExpected } from '../../../proto/errors.ts';
import type { Rpc } from '../../../proto/rpc/rpc.ts';
import { forEachSliced } from '../../../proto/runtime/slices/lists.ts';
import { runSliced, type Work } from '../../../proto/runtime/slices/scheduler.ts';
import { sleep } from '../../../proto/runtime/tasks/notifier.ts';
import { isMaintenanceId } from '../../../proto/schema/built-in-checks.ts';
import type { CheckRow } from '../../../proto/schema/catalog.ts';
import { serfHealth, targetCheckId } from '../../../proto/schema/constants.ts';
import type { Measurement, NewestResult } from '../../../proto/schema/rpc/agents.ts';
import type { MeasuredCheck } from '../../../proto/schema/rpc/catalog.ts';
import type { LeaderContext } from '../context.ts';

/** How long a scrape waits for the agents. Prometheus gives up after 10 s by default. */
const waitMs = 1_500;
/** For how long an answer is used if the next one is late or fails, so that its series do not come and go. */
const answerAgeMsMax = 300_000;
const concurrentCallsMax = 32;
/** Keeps each request within the limit for calls between servers, and each answer quick to decode. */
const checksPerCall = 100;

type Leader = Pick<LeaderContext, 'clock' | 'state'> & { readonly localRpc: Rpc };

interface Answer {
  readonly atMs: number;
  /** By `targetCheckId`. */
  readonly results: ReadonlyMap<string, NewestResult>;
}

export class TargetMeasurements {
  readonly #leader: Leader;
  /** The last answer of each agent. */
  readonly #answers = new Map<string, Answer>();
  /** The agents that are being asked. That goes on when the scrapes stop waiting. */
  readonly #asked = new Set<string>();
  /** Scrapes at the same time share their questions and their list. */
  #reading: Promise<MeasuredCheck[]> | null = null;

  constructor(leader: Leader) {
    this.#leader = leader;
  }

  read(): Promise<MeasuredCheck[]> {
    this.#reading ??= this.#read().finally(() => {
      this.#reading = null;
    });
    return this.#reading;
  }

  async #read(): Promise<MeasuredCheck[]> {
    const { clock } = this.#leader;
    const late = Promise.withResolvers<void>();
    const timer = clock.after(waitMs, late.resolve);
    await Promise.race([this.#askAll(), late.promise]).finally(() => timer.cancel());
    return runSliced(clock, this.#list());
  }

  /** The catalog decides which checks are listed, so that an old answer cannot bring a removed check back. */
  *#list(): Work<MeasuredCheck[]> {
    const listed: MeasuredCheck[] = [];
    yield* this.#forEachCheck((row, agents) => {
      const { node, id, serviceName, status } = row;
      listed.push({ node, check: id, service: serviceName, status, ...this.#measurementOf(row, agents) });
    });
    return listed;
  }

  /** Prefers an agent that agrees with the majority, so that a working website does not get one agent's timeout. */
  #measurementOf({ node, id, status }: CheckRow, agents: readonly string[]): Measurement | undefined {
    if (status === 'stale') return undefined;
    const oldestMs = this.#leader.clock.nowMs() - answerAgeMsMax;
    let other: Measurement | undefined;
    for (const agent of agents) {
      const answer = this.#answers.get(agent);
      const result =
        answer && answer.atMs >= oldestMs ? answer.results.get(targetCheckId(node, id)) : undefined;
      if (result?.measurement !== undefined && result.status === status) return result.measurement;
      other ??= result?.measurement;
    }
    return other;
  }

  *#forEachCheck(visit: (row: CheckRow, agents: readonly string[]) => void): Work<void> {
    const { state } = this.#leader;
    yield* forEachSliced([...state().applied.targets.keys()], (target) => {
      const { catalog, targetAgents } = state();
      const agents =
        targetAgents.get(target)?.filter((agent) => catalog.node(agent)?.state === 'alive') ?? [];
      for (const row of catalog.checksOf(target))
        if (row.id !== serfHealth && !isMaintenanceId(row.id)) visit(row, agents);
    });
  }

  async #askAll(): Promise<void> {
    const idsByAgent = new Map<string, string[]>();
    const assigned = this.#forEachCheck(({ node, id }, agents) => {
      for (const agent of agents) idsByAgent.getOrInsert(agent, []).push(targetCheckId(node, id));
    });
    await runSliced(this.#leader.clock, assigned);
    for (const agent of this.#answers.keys()) if (!idsByAgent.has(agent)) this.#answers.delete(agent);
    // An agent that is slow to answer an earlier scrape must not keep the others from being asked.
    const due = [...idsByAgent].filter(([agent]) => !this.#asked.has(agent));
    for (const [agent] of due) this.#asked.add(agent);
    const queue = due.values();
    const work = async () => {
      for (const [agent, ids] of queue) await this.#ask(agent, ids).finally(() => this.#asked.delete(agent));
    };
    await Promise.all(Array.from({ length: concurrentCallsMax }, work));
  }

  async #ask(node: string, ids: readonly string[]): Promise<void> {
    const { clock, localRpc } = this.#leader;
    const results = new Map<string, NewestResult>();
    try {
      for (let next = 0; next < ids.length;) {
        const checks = ids.slice(next, next + checksPerCall);
        const params = { node, checks, outputMax: 0, withMeasurements: true };
        // The leader's own agent answers without I/O. Without a pause, its answers would block the leader.
        if (next > 0) await sleep(clock, 1);
        const answer = await localRpc.call('agent.results', params);
        for (const result of answer.results) if (checks.includes(result.id)) results.set(result.id, result);
        // An answer that has reached its size limit ends early.
        next += checks.indexOf(answer.results.at(-1)?.id ?? '') + 1 || checks.length;
      }
      this.#answers.set(node, { atMs: clock.nowMs(), results });
    } catch (error) {
      if (!isExpected(error)) throw error;
    }
  }
}
