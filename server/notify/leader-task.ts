/**
 * Tells receivers and subscribers about problems while this server is the leader. The next leader continues
 * from the notification state that is saved in Raft.
 */

import { isExpected, messageOf } from '../../proto/errors.ts';
import { onAbort } from '../../proto/runtime/tasks/tasks.ts';
import type { NotifyConfig } from '../../proto/schema/notify/config.ts';
import { notifyConfigOf } from '../../proto/schema/notify/config-of.ts';
import type { Decider } from './decide/decider.ts';
import { Dispatcher, type DispatcherPorts } from './dispatcher.ts';
import type { NotifyPorts } from './notification.ts';

type ReceiverSource = Pick<NotifyPorts, 'makeReceiver'>;

/** Delay before the task restarts the notification loop (`Dispatcher`) after an error. */
const restartMs = 10_000;

export class NotifyTask {
  readonly #ports: DispatcherPorts;
  readonly #agent: NotifyPorts;
  #dispatcher: Dispatcher | null = null;
  /** Creates the receivers for the current term. Null while this server is not the leader. */
  #delivery: ReceiverSource | null = null;
  /** Time at which the notification loop last completed an iteration. */
  #passedMs = 0;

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
   * Milliseconds since the notification loop last completed an iteration. The value stays below about ten
   * seconds, unless the loop hangs or keeps failing.
   */
  get stalledMs(): number {
    return this.#dispatcher === null ? 0 : this.#ports.clock.nowMs() - this.#passedMs;
  }

  /**
   * Whether notifications are queued for this receiver. Also returns true while the notification state is not
   * loaded, because the answer is unknown then.
   */
  mayHaveWaiting(receiver: string): boolean {
    return this.decider === null || (this.decider.deliveries.outboxes.get(receiver)?.count ?? 0) > 0;
  }

  /** Starts sending notifications, and continues until `signal` aborts at the end of the leader's term. */
  start(signal: AbortSignal, delivery: ReceiverSource): void {
    this.#delivery = delivery;
    this.#begin();
    onAbort(signal, () => this.#stop());
  }

  #stop(): void {
    this.#delivery = null;
    this.#dispatcher?.stop();
    this.#dispatcher = null;
  }

  /** Calls `change` with the decider, if one is loaded, and lets the loop act on the result. */
  withDecider(change: (decider: Decider) => void): void {
    this.#dispatcher?.withDecider(change);
  }

  /** Queues the failed notifications again. Returns how many were queued. */
  retryFailed(): number {
    return this.#dispatcher?.retryFailed() ?? 0;
  }

  /**
   * Restarts the notification loop after the configuration has changed. Notifications that are already being
   * sent finish with the old configuration.
   */
  async reload(): Promise<void> {
    const dispatcher = this.#dispatcher;
    await dispatcher?.finish();
    if (this.#dispatcher === dispatcher) this.#begin();
  }

  #begin(): void {
    if (this.#dispatcher === null) this.#passedMs = this.#ports.clock.nowMs();
    this.#dispatcher?.stop();
    this.#dispatcher = null;
    const config = this.#agent.config() ?? notifyConfigOf({});
    if (this.#delivery === null) return;
    const dispatcher = new Dispatcher(this.#ports, config);
    this.#dispatcher = dispatcher;
    void this.#monitor(dispatcher, config, this.#delivery);
  }

  /**
   * Runs the notification loop, and restarts it after an error. A bug in the notification code must not crash
   * the server, because the next leader would hit the same bug and crash too.
   */
  async #monitor(dispatcher: Dispatcher, config: NotifyConfig, delivery: ReceiverSource): Promise<void> {
    const { clock, logger } = this.#ports;
    try {
      const receivers = await Promise.all(config.receivers.map((each) => delivery.makeReceiver(each)));
      await dispatcher.run(new Map(receivers.map((receiver) => [receiver.name, receiver])), () => {
        this.#passedMs = clock.nowMs();
      });
    } catch (error) {
      const stack = error instanceof Error ? error.stack : undefined;
      if (!isExpected(error))
        logger.error(
          `notifications have stopped and will restart in ${restartMs / 1000} s: ${messageOf(error)}`,
          { stack },
        );
      clock.after(restartMs, () => {
        // Restart only if this dispatcher is still the current one. `#dispatcher` is null once this server is
        // no longer the leader.
        if (this.#dispatcher === dispatcher) this.#begin();
      });
    }
  }
}
