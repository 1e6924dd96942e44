/**
 * Notifies receivers and subscribers of problems while this server is the leader. The next leader continues
 * from the notification state that is saved in Raft.
 */

import { isExpected, messageOf } from '../../proto/errors.ts';
import { sleep } from '../../proto/runtime/tasks/notifier.ts';
import { onAbort } from '../../proto/runtime/tasks/tasks.ts';
import { notifyConfigOf } from '../../proto/schema/notify/config-of.ts';
import type { Decider } from './decide/decider.ts';
import { Dispatcher, type DispatcherPorts, type RulesSource } from './dispatcher.ts';
import type { NotifyPorts } from './notification.ts';

/** Delay before the task restarts the notification loop (`Dispatcher`) after an error. */
const restartMs = 10_000;

export class NotifyTask {
  readonly #ports: DispatcherPorts;
  readonly #agent: NotifyPorts;
  #dispatcher: Dispatcher | null = null;

  constructor(ports: DispatcherPorts, agent: NotifyPorts) {
    this.#ports = ports;
    this.#agent = agent;
  }

  /**
   * The `Decider` that currently decides which notifications to send. Null while this server is not the
   * leader.
   */
  get decider(): Decider | null {
    return this.#dispatcher?.decider ?? null;
  }

  /**
   * The age of the oldest change for which the notifications may not be decided and saved yet, in milliseconds.
   * It stays below a few seconds, unless the loop hangs, keeps failing or never finishes a pass.
   */
  get stalledMs(): number {
    return this.#dispatcher === null ? 0 : this.#ports.clock.nowMs() - this.#dispatcher.decidedMs;
  }

  /**
   * Whether notifications are queued for this receiver. Also returns true while the notification state is not
   * loaded, because the answer is unknown then.
   */
  mayHaveWaiting(receiver: string): boolean {
    return this.decider === null || (this.decider.deliveries.outboxes.get(receiver)?.count ?? 0) > 0;
  }

  /** Starts sending notifications, and continues until `signal` aborts at the end of the leader's term. */
  start(signal: AbortSignal, delivery: Pick<NotifyPorts, 'makeReceiver'>): void {
    onAbort(signal, () => {
      this.#dispatcher?.stop();
      this.#dispatcher = null;
    });
    const rules: RulesSource = {
      config: () => this.#agent.config() ?? notifyConfigOf({}),
      makeReceiver: (config) => delivery.makeReceiver(config),
    };
    void this.#run(rules, signal);
  }

  /** Calls `change` with the decider, if one is loaded, and lets the loop act on the result. */
  withDecider(change: (decider: Decider) => void): void {
    this.#dispatcher?.withDecider(change);
  }

  /** Queues the failed notifications again. Returns how many were queued. */
  retryFailed(): number {
    return this.#dispatcher?.retryFailed() ?? 0;
  }

  /** Call it when the rules, or the files that they name, may have changed. */
  reload(): void {
    this.#dispatcher?.reload();
  }

  /**
   * Runs the notification loop, and restarts it after an error. A bug in the notification code must not crash
   * the server, because the next leader would hit the same bug and crash too.
   */
  async #run(rules: RulesSource, signal: AbortSignal): Promise<void> {
    const { clock, logger } = this.#ports;
    while (!signal.aborted) {
      this.#dispatcher = new Dispatcher(this.#ports, rules, this.#dispatcher?.decidedMs ?? clock.nowMs());
      try {
        await this.#dispatcher.run();
      } catch (error) {
        const stack = error instanceof Error ? error.stack : undefined;
        if (!isExpected(error))
          logger.error(
            `notifications have stopped and will restart in ${restartMs / 1000} s: ${messageOf(error)}`,
            { stack },
          );
        await sleep(clock, restartMs, signal);
      }
    }
  }
}
