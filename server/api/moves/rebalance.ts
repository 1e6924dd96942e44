/**
 * Spreads the agents evenly over the servers, as after a restart. Each server that has more than its share
 * asks the surplus to move. Behind a load balancer, agents cannot choose, so that takes more rounds.
 */
import type { ServerLoad } from '../../../proto/rpc/rpc.ts';
import { Backoff, every } from '../../../proto/runtime/tasks/tasks.ts';
import { type MovePorts, moveAgents, otherLoads } from './moves.ts';

type Kind = 'clientAgents' | 'remoteAgents';

const intervalMs = 5_000;
/** The same servers must have served for this long, because a rolling restart may not be over yet. */
const stableMs = 10_000;
/** A server may keep this multiple of its share. */
const tolerance = 1.1;
/** A few remote agents would only move back and forth at random. */
const surplusMin = { clientAgents: 1, remoteAgents: 10 };
/** After this many moves, the servers' counts are read again. */
const movesPerRoundMax = 500;
const movesAtOnce = 32;
/**
 * A round has failed if the emptiest server has gained less than this part of the agents that were asked, as
 * behind a load balancer that is sticky or lacks that server. The pause doubles after each such round.
 */
const gainMin = 0.1;
const pauses = { firstMs: 30_000, maxMs: 24 * 3_600_000 };

/** Runs until `signal` aborts. */
export function rebalance(ports: MovePorts, signal: AbortSignal): Promise<void> {
  let servers = '';
  let balancers: Balancer[] = [];
  return every({ clock: ports.clock, signal, intervalMs }, async () => {
    if (ports.agents().length < 2) return;
    const others = await otherLoads(ports);
    if (!others.every((load) => load !== null)) return;
    const own = ports.ownLoad();
    const all = [own, ...others];
    const current = JSON.stringify(all.map(({ name, state }) => [name, state]).sort());
    if (current !== servers)
      balancers = [new Balancer(ports, 'clientAgents'), new Balancer(ports, 'remoteAgents')];
    servers = current;
    if (all.every(({ state }) => state === 'serving'))
      await Promise.all(balancers.map((balancer) => balancer.runRound(own, others, signal)));
  });
}

/** Balances one kind of agents for as long as the servers stay the same. */
class Balancer {
  readonly #ports: MovePorts;
  readonly #kind: Kind;
  readonly #backoff = new Backoff(pauses);
  #nextRoundMs: number;
  /** The emptiest server of the last round, and how many agents it should have by now. */
  #expected: { readonly name: string; readonly count: number } | null = null;

  constructor(ports: MovePorts, kind: Kind) {
    this.#ports = ports;
    this.#kind = kind;
    this.#nextRoundMs = ports.clock.nowMs() + stableMs;
  }

  async runRound(own: ServerLoad, others: readonly ServerLoad[], signal: AbortSignal): Promise<void> {
    const { clock, logger, agents } = this.#ports;
    const kind = this.#kind;
    this.#judgeLastRound(others);
    if (clock.nowMs() < this.#nextRoundMs) return;
    const countOf = (load: ServerLoad) => load[kind] ?? 0;
    const targets = others.filter((load) => load[kind] !== null).sort((a, b) => countOf(a) - countOf(b));
    const share = targets.reduce((sum, load) => sum + countOf(load), countOf(own)) / (targets.length + 1);
    const surplus = countOf(own) - Math.ceil(share);
    if (surplus < surplusMin[kind] || countOf(own) <= tolerance * share) return;
    const asked = agents()
      .filter(({ isRemote }) => isRemote === (kind === 'remoteAgents'))
      .slice(0, Math.min(surplus, movesPerRoundMax));
    const emptiest = targets[0]!;
    this.#expected = { name: emptiest.name, count: countOf(emptiest) + gainMin * asked.length };
    const moved = await moveAgents(asked, targets, movesAtOnce, signal);
    logger.info(`${moved} of ${asked.length} agents have moved to other servers to balance the load`);
  }

  #judgeLastRound(others: readonly ServerLoad[]): void {
    const expected = this.#expected;
    if (expected === null) return;
    this.#expected = null;
    const count = others.find(({ name }) => name === expected.name)?.[this.#kind] ?? 0;
    if (count < expected.count) this.#nextRoundMs = this.#ports.clock.nowMs() + this.#backoff.nextMs();
    else this.#backoff.reset();
  }
}
