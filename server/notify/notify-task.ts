/** Notifies the receivers about problems while this server is the leader. The next leader continues from the records in Raft. */
import { isExpected, messageOf } from '../../proto/errors.ts';
import type { NotifyConfig, ReceiverConfig } from '../../proto/schema/notify/settings.ts';
import { onAbort } from '../../proto/tasks.ts';
import type { NotifyCore } from './core.ts';
import type { Receiver } from './notification.ts';
import { NotifyRun, type NotifyRunPorts } from './notify-run.ts';

/** What the agent gives its server for notifications. */
export interface NotifyPorts {
  /** The current configuration; null without `notify`. */
  config(): NotifyConfig | null;
  /** Called once for each receiver after an election or a reload. */
  makeReceiver(config: ReceiverConfig): Promise<Receiver>;
  /** Sends a GET request. Rejects when the answer is not 2xx. */
  ping(url: string): Promise<void>;
}

type ReceiverSource = Pick<NotifyPorts, 'makeReceiver'>;

/** Time until it starts again after an error. */
const restartMs = 10_000;

export class NotifyTask {
  readonly #ports: NotifyRunPorts;
  readonly #agent: NotifyPorts;
  #run: NotifyRun | null = null;
  /** Null while this server is not the leader. */
  #delivery: ReceiverSource | null = null;
  /** When a run last finished a pass over problems and notifications. */
  #passedMs = 0;

  constructor(ports: NotifyRunPorts, agent: NotifyPorts) {
    this.#ports = ports;
    this.#agent = agent;
  }

  /** Null while this server is not the leader, or without receivers. */
  get core(): NotifyCore | null {
    return this.#run?.core ?? null;
  }

  /** Milliseconds since the last complete pass: about ten seconds at most, unless it hangs or keeps failing. 0 without receivers. */
  get stalledMs(): number {
    return this.#run === null ? 0 : this.#ports.clock.nowMs() - this.#passedMs;
  }

  /** Whether notifications wait for this receiver. Also true while that is not known yet. */
  mayHaveWaiting(receiver: string): boolean {
    return this.core?.status().some(({ name, waiting }) => name === receiver && waiting > 0) ?? true;
  }

  /** Runs until `signal` aborts at the end of the term. */
  start(signal: AbortSignal, delivery: ReceiverSource): void {
    this.#delivery = delivery;
    this.#begin();
    onAbort(signal, () => this.#stop());
  }

  #stop(): void {
    this.#delivery = null;
    this.#run?.stop();
    this.#run = null;
  }

  /** Sends failed notifications again. Returns their number. */
  retryFailed(): number {
    return this.#run?.retryFailed() ?? 0;
  }

  /** Called after the configuration has changed. Notifications that are being sent are finished with the old one. */
  async reload(): Promise<void> {
    const run = this.#run;
    await run?.finish();
    if (this.#run === run) this.#begin();
  }

  #begin(): void {
    if (this.#run === null) this.#passedMs = this.#ports.clock.nowMs();
    this.#run?.stop();
    this.#run = null;
    const config = this.#agent.config();
    if (this.#delivery === null || config === null || config.receivers.length === 0) return;
    const run = new NotifyRun(this.#ports, config);
    this.#run = run;
    void this.#watch(run, config, this.#delivery);
  }

  /** An error in the code of notifications must not end the server: the next leader would end too. */
  async #watch(run: NotifyRun, config: NotifyConfig, delivery: ReceiverSource): Promise<void> {
    const { clock, logger } = this.#ports;
    try {
      const receivers = await Promise.all(config.receivers.map((each) => delivery.makeReceiver(each)));
      await run.run(new Map(receivers.map((receiver) => [receiver.name, receiver])), () => {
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
        // Null when this server is no longer the leader.
        if (this.#run === run) this.#begin();
      });
    }
  }
}
