/**
 * Requests an address outside of the cluster while the servers work. The service there, such as healthchecks.io, raises an alarm when the
 * requests end, for example because all servers are down.
 */
import { isExpected, messageOf } from '../../proto/errors.ts';
import type { Clock, Timer } from '../../proto/host.ts';
import type { Logger } from '../../proto/logger.ts';
import type { NotifyPorts } from './notify-task.ts';

export interface HeartbeatPorts {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly notify: Pick<NotifyPorts, 'config' | 'ping'>;
  /** Resolves when a quorum has confirmed that this server is the leader. */
  confirmLeader(): Promise<unknown>;
}

/** How often the configuration is read while there is no heartbeat. */
const idleMs = 60_000;

export class Heartbeat {
  readonly #ports: HeartbeatPorts;
  #timer: Timer | null = null;
  #hasFailed = false;

  constructor(ports: HeartbeatPorts) {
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
    this.#timer = this.#ports.clock.after(delayMs, () => {
      const heartbeat = this.#ports.notify.config()?.heartbeat ?? null;
      this.#schedule(heartbeat?.intervalMs ?? idleMs);
      if (heartbeat !== null) void this.#beat(heartbeat.url);
    });
  }

  async #beat(url: string): Promise<void> {
    const { confirmLeader, notify, logger } = this.#ports;
    try {
      await confirmLeader();
    } catch (error) {
      // Without a quorum there must be no heartbeat.
      if (isExpected(error)) return;
      throw error;
    }
    try {
      await notify.ping(url);
      if (this.#hasFailed) logger.info('the heartbeat is received again');
      this.#hasFailed = false;
    } catch (error) {
      if (!this.#hasFailed) logger.warn(`the heartbeat was not received: ${messageOf(error)}`);
      this.#hasFailed = true;
    }
  }
}
