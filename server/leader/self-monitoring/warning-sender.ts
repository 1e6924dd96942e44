/**
 * Delivers the warnings about the servers. It bypasses the routes and the regular notification task, because
 * it must also be able to report that this task has failed.
 */

import { isExpected, messageOf } from '../../../proto/errors.ts';
import { sleep } from '../../../proto/runtime/tasks/notifier.ts';
import type { NotifyConfig, ReceiverConfig } from '../../../proto/schema/notify/settings.ts';
import type { Delivery } from '../../notify/deliver/delivery.ts';
import type { Alert, DeliveryResult, Notification, Receiver } from '../../notify/notification.ts';
import { notificationOf } from '../../notify/word/render.ts';
import { namesOf, severityOf } from '../../state/fsm/problems/servers.ts';
import type { State } from '../../state/fsm/state.ts';
import type { ServerWarning } from '../../state/fsm/tables/server-warnings.ts';
import { mayStateDurations } from '../../state/fsm/unconfirmed-stop.ts';
import type { LeaderContext } from '../context.ts';

const retryMs = 5_000;
const rejectedRetryMs = 60_000;
/**
 * Delay before a configuration difference is notified, because the servers always differ for a while when a
 * change is rolled out.
 */
const configDelayMs = 300_000;
const unauthorizedRetryMs = 120_000;

/** Returns how long the sender waits before it sends a warning again that a receiver has not accepted. */
export function retryPauseMs({ afterMs, unauthorized }: Extract<DeliveryResult, { kind: 'retry' }>): number {
  return afterMs ?? (unauthorized ? unauthorizedRetryMs : retryMs);
}

/** Whether the warning has not lasted long enough to be notified at `wallMs` (Unix milliseconds). */
export function isTooShort({ kind, sinceWallMs, endedWallMs }: ServerWarning, wallMs: number): boolean {
  return kind === 'config' && (endedWallMs ?? wallMs) - sinceWallMs < configDelayMs;
}

/** Sends the warnings about the servers during one term of the leader. */
export class WarningSender {
  readonly #leader: LeaderContext;
  readonly #delivery: Delivery;
  readonly #signal: AbortSignal;
  readonly #receivers = new WeakMap<ReceiverConfig, Receiver>();
  /** Names of the receivers that have a request in progress, or are waiting to retry one. */
  readonly #busy = new Set<string>();
  /**
   * Time at which the open warnings are next repeated, by receiver name. Only receivers that need periodic
   * repeats (Alertmanager) have an entry; see `Receiver.refreshMs`.
   */
  readonly #refreshAtMs = new Map<string, number>();

  constructor(leader: LeaderContext, delivery: Delivery, signal: AbortSignal) {
    this.#leader = leader;
    this.#delivery = delivery;
    this.#signal = signal;
  }

  /** Starts sending the warnings that are due, without waiting for the results. */
  run(): void {
    const { state, notify, logger } = this.#leader;
    const config = notify.config();
    if (config === null || state().serverWarnings.size === 0) return;
    for (const receiver of config.receivers) {
      const { name } = receiver;
      if (this.#busy.has(name)) continue;
      this.#busy.add(name);
      this.#sendAll(config, receiver)
        .catch((error: unknown) => {
          if (!isExpected(error)) logger.error(`cannot send warnings to ${name}: ${messageOf(error)}`);
        })
        .finally(() => this.#busy.delete(name));
    }
  }

  async #sendAll(config: NotifyConfig, settings: ReceiverConfig): Promise<void> {
    const { state, clock, propose } = this.#leader;
    const { name } = settings;
    const receiver = this.#receivers.get(settings) ?? (await this.#delivery.makeReceiver(settings));
    this.#receivers.set(settings, receiver);
    const isRefreshDue =
      receiver.refreshMs !== undefined && clock.nowMs() >= (this.#refreshAtMs.get(name) ?? 0);
    if (isRefreshDue) this.#refreshAtMs.set(name, clock.nowMs() + receiver.refreshMs!);
    let pauseMs = 0;
    for (const warning of [...state().serverWarnings.values()]) {
      const sent = warning.receivers.find((each) => each.name === name)?.sent ?? 2;
      const isOpen = warning.endedWallMs === null;
      if (sent === 2 || (sent === 1 && isOpen && !isRefreshDue) || this.#signal.aborted) continue;
      if (sent === 0 && isTooShort(warning, clock.wallMs())) {
        if (!isOpen) await propose({ kind: 'warning.sent', v: 1, offset: warning.offset, name, sent: 2 });
        continue;
      }
      const number = isOpen ? 1 : sent + 1;
      const result = await receiver.send(this.#notificationOf(warning, name, number, config), this.#signal);
      if (result.kind === 'retry') {
        pauseMs = retryPauseMs(result);
        // After a failure, stop sending to this receiver until the retry. The exception is a mail that was
        // only deferred for some recipients, because the other recipients should still get the next warning.
        if (result.accepted === undefined) break;
      } else if (result.kind === 'rejected' && isOpen) pauseMs = rejectedRetryMs;
      else if (number > sent && !this.#signal.aborted)
        await propose({ kind: 'warning.sent', v: 1, offset: warning.offset, name, sent: number });
    }
    await sleep(clock, pauseMs, this.#signal);
  }

  /** Builds the notification for a warning. `number` is 1 for the warning itself and 2 for its end. */
  #notificationOf(
    warning: ServerWarning,
    receiver: string,
    number: number,
    config: NotifyConfig,
  ): Notification {
    const { logId } = this.#leader.events;
    const content = warningContent(this.#leader.state(), warning, number === 2, this.#leader.clock.wallMs());
    const alert = { ...content.alerts[0]!, labels: { datacenter: this.#leader.datacenter } };
    const queued = {
      ...content,
      sequence: 0,
      lane: '',
      receiver,
      incident: `${logId.slice(0, 8)}-${warning.offset}`,
      number,
      alerts: [alert],
      createdWallMs: alert.resolvedWallMs ?? warning.sinceWallMs,
    };
    return notificationOf(queued, config, { logId, linkKey: '', path: '/ui/events' });
  }
}

/** Returns what a notification at `wallMs` (Unix milliseconds) says about the beginning or the end of a warning. */
export function warningContent(
  state: Readonly<State>,
  warning: ServerWarning,
  isEnd: boolean,
  wallMs: number,
) {
  const { offset, sinceWallMs, kind, subject } = warning;
  const severity = severityOf(warning);
  // A subscriber whose cursor was deleted has not recovered.
  const isRemoved = kind === 'subscriber' && subject !== '' && !state.cursors.has(subject);
  const endStatus = isRemoved ? '' : 'passing';
  const alert: Alert = {
    ...namesOf(warning),
    status: isEnd ? endStatus : severity,
    output: isEnd ? '' : warning.output,
    sinceWallMs,
    resolvedWallMs: isEnd ? warning.endedWallMs : null,
    ...(!mayStateDurations(state, wallMs) && { isDurationUncertain: true }),
    labels: {},
    offset,
  };
  return { kind: isEnd ? ('resolved' as const) : ('firing' as const), severity, alerts: [alert], total: 1 };
}
