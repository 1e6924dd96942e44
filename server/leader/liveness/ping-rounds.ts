/**
 * Has the leader ping every enrolled agent twice a minute. Gossip usually notices a failure much sooner, but
 * any member can answer gossip's probes in the name of a dead host, so that nobody ever suspects that host.
 */
import { isExpected } from '../../../proto/errors.ts';
import { every } from '../../../proto/runtime/tasks/tasks.ts';
import { isEnrolledAgent, verifiedAddress } from '../../state/catalog/verified-address.ts';
import type { LivenessContext } from './context.ts';

const intervalMs = 30_000;
/**
 * Maximum number of pings in progress. The rest of gossip's limit for direct pings is left for verifications.
 */
const pingsMax = 32;

export class PingRounds {
  readonly #context: LivenessContext;
  readonly #onNoAnswer: (node: string) => void;
  /** When the last ping that a node has answered was sent, by node name. */
  readonly #answeredMs = new Map<string, number>();

  constructor(context: LivenessContext, onNoAnswer: (node: string) => void) {
    this.#context = context;
    this.#onNoAnswer = onNoAnswer;
  }

  /** Runs until `signal` aborts at the end of the term. */
  run(signal: AbortSignal): Promise<void> {
    const { clock, state } = this.#context;
    return every({ clock, signal, intervalMs, firstMs: 0 }, async () => {
      const { catalog } = state();
      for (const node of this.#answeredMs.keys())
        if (catalog.node(node) === undefined) this.#answeredMs.delete(node);
      const names = catalog.names().values();
      const pingInTurn = async () => {
        for (const node of names) if (!signal.aborted) await this.#ping(node);
      };
      await Promise.all(Array.from({ length: pingsMax }, pingInTurn));
    });
  }

  /** Infinity if the node has answered no ping of this leader. */
  answeredAgoMs(node: string): number {
    return this.#context.clock.nowMs() - (this.#answeredMs.get(node) ?? Number.NEGATIVE_INFINITY);
  }

  async #ping(node: string): Promise<void> {
    const { clock, gossip, state } = this.#context;
    const row = state().catalog.node(node);
    if (!isEnrolledAgent(row) || row.state !== 'alive') return;
    const sentMs = clock.nowMs();
    const result = await gossip.ping(node, verifiedAddress(row)).catch((error: unknown) => {
      if (!isExpected(error)) throw error;
    });
    if (result === 'answered') this.#answeredMs.set(node, sentMs);
    else this.#onNoAnswer(node);
  }
}
