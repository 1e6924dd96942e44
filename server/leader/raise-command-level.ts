/**
 * Raises the command level of the cluster once every voter and learner has announced a higher one. The level never falls:
 * a server that supports only a lower one cannot join any more.
 */
import { isExpected } from '../../proto/errors.ts';
import type { Clock, Timer } from '../../proto/host.ts';
import type { Membership, ServerId } from '../../proto/raft.ts';
import type { Rpc } from '../../proto/rpc.ts';
import type { CommandBody } from '../../proto/schema/command.ts';

export interface CommandLevelRaiserPorts {
  readonly id: ServerId;
  readonly clock: Clock;
  /** Highest command level that this server can apply. */
  readonly own: number;
  /** Command level of the cluster. */
  agreed(): number;
  membership(): Membership;
  rpc(server: ServerId): Rpc;
  propose(body: CommandBody): Promise<unknown>;
}

const intervalMs = 1_000;
const callTimeoutMs = 2_000;

export class CommandLevelRaiser {
  readonly #ports: CommandLevelRaiserPorts;
  #timer: Timer | null = null;

  constructor(ports: CommandLevelRaiserPorts) {
    this.#ports = ports;
  }

  start(): void {
    this.stop();
    this.#schedule(0);
  }

  stop(): void {
    this.#timer?.cancel();
    this.#timer = null;
  }

  #schedule(delayMs: number): void {
    if (this.#ports.agreed() >= this.#ports.own) return;
    const timer = this.#ports.clock.after(delayMs, async () => {
      await this.#raise();
      if (this.#timer === timer) this.#schedule(intervalMs);
    });
    this.#timer = timer;
  }

  async #raise(): Promise<void> {
    const { agreed, membership, propose } = this.#ports;
    const { voters, outgoing, learners } = membership();
    try {
      const all = new Set([...voters, ...(outgoing ?? []), ...learners]);
      const level = Math.min(...(await Promise.all([...all].map((id) => this.#levelOf(id)))));
      // A server that was added during the calls has not been asked: the next run includes it.
      const now = membership();
      const isSame = [...now.voters, ...now.learners].every((id) => all.has(id));
      if (isSame && level > agreed()) await propose({ kind: 'level.raise', v: 1, level });
    } catch (error) {
      // A server did not answer: the next run asks again.
      if (!isExpected(error)) throw error;
    }
  }

  async #levelOf(id: ServerId): Promise<number> {
    const { own, rpc } = this.#ports;
    if (id === this.#ports.id) return own;
    const { level } = await rpc(id).call('bootstrap.status', {}, { timeoutMs: callTimeoutMs });
    return level;
  }
}
