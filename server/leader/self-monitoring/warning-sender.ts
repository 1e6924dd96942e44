/**
 * Delivers the warnings about the servers. It bypasses the routes and the regular notification task, because
 * it must also be able to report that this task has failed.
 */

import { isDeepStrictEqual } from 'node:util';
import { isExpected, messageOf } from '../../../proto/errors.ts';
import { generalReceivers } from '../../../proto/schema/notify/audience.ts';
import type { NotifyConfig } from '../../../proto/schema/notify/config.ts';
import type { ReceiverConfig } from '../../../proto/schema/notify/receivers.ts';
import { isForPeople } from '../../../proto/schema/notify/receivers.ts';
import { reminderIntervalMs } from '../../../proto/schema/notify/routes.ts';
import { namedAlertsMax } from '../../notify/alert-list.ts';
import { alertOf } from '../../notify/decide/alerts/new-alert.ts';
import { settleMs } from '../../notify/decide/alerts/pending.ts';
import type { Delivery } from '../../notify/deliver/delivery.ts';
import { traitsOf } from '../../notify/deliver/receiver-traits.ts';
import type { NotifyTask } from '../../notify/leader-task.ts';
import type { Alert, Notification, Receiver } from '../../notify/notification.ts';
import { missedBy } from '../../notify/records/missed-alerts.ts';
import { missedText } from '../../notify/word/missed-text.ts';
import { notificationOf } from '../../notify/word/render.ts';
import {
  openWarnings,
  type ServerWarning,
  type WarningDraft,
} from '../../state/fsm/cluster/server-warnings.ts';
import { delayLeftMs, isUnrouted, namesOf, severityOf } from '../../state/fsm/problems/servers.ts';
import type { State } from '../../state/fsm/state.ts';
import { mayStateDurations } from '../../state/fsm/unconfirmed-stop.ts';
import type { LeaderContext } from '../context.ts';
import { forgottenAfterMs, forgottenProblems } from './forgotten-maintenance.ts';
import { retryPauseMs } from './retry-pause.ts';

const rejectedRetryMs = 60_000;

/** What a receiver was told of an open warning. */
interface Told {
  /** The outages that wait for a broken receiver. */
  readonly alerts: readonly Alert[];
  /** How often the warning was sent again, as a reminder or because these outages had changed. */
  readonly updates: number;
  /** How many intervals between reminders the warning had lasted at the last message. */
  readonly intervals: number;
  /** The places of the receiver to which the last message went. */
  readonly places?: string;
  readonly isEndRejected?: boolean;
  /** Set if the warning was not sent, because another one stood for it. */
  readonly wasCovered?: boolean;
}

/** Returns what a receiver reads that may be a customer's chat. */
function withoutNames(warning: ServerWarning): ServerWarning {
  if (isUnrouted(warning)) return { ...warning, node: 'rollcall' };
  const what =
    warning.kind === 'delivery' ? 'Some notifications cannot be delivered.' : 'rollcall needs attention.';
  return {
    ...warning,
    node: 'rollcall',
    subject: '',
    output: `${what} Its operators find the details with \`rollcall problems\`.`,
  };
}

/**
 * Whether another warning about a broken receiver stands for this one. Without names, they all read the same.
 * So people get one beginning, the reminders of the oldest warning, and the end of the last one.
 */
function isCovered(state: Readonly<State>, warning: ServerWarning, name: string, sent: number): boolean {
  if (warning.kind !== 'delivery') return false;
  const isEnd = warning.endedWallMs !== null;
  return state.serverWarnings.values().some((other) => {
    if (other.kind !== 'delivery' || other.offset === warning.offset) return false;
    const otherSent = other.receivers.find((each) => each.name === name)?.sent ?? 2;
    if (isEnd) return otherSent < 2 && (other.endedWallMs === null || other.offset > warning.offset);
    return otherSent === 1 && (sent === 0 || (other.endedWallMs === null && other.offset < warning.offset));
  });
}

/** Like `isCovered` for a new destination, at which only what was sent to its `places` counts. */
function isCoveredAt(
  { serverWarnings }: Readonly<State>,
  warning: ServerWarning,
  told: ReadonlyMap<number, Told>,
  places: string,
): boolean {
  const hasArrived = ({ kind, offset, endedWallMs }: ServerWarning) =>
    kind === 'delivery' && endedWallMs === null && told.get(offset)?.places === places;
  return warning.kind === 'delivery' && serverWarnings.values().some(hasArrived);
}

/** Sends the warnings about the servers during one term of the leader. */
export class WarningSender {
  readonly #leader: LeaderContext;
  readonly #delivery: Delivery;
  readonly #task: NotifyTask;
  readonly #signal: AbortSignal;
  readonly #receivers = new WeakMap<ReceiverConfig, Receiver>();
  /** Names of the receivers that have a request in progress. */
  readonly #busy = new Set<string>();
  /** The wait before the next attempt, by receiver name. It ends early if somebody corrects the `settings`. */
  readonly #pauses = new Map<string, { readonly untilMs: number; readonly settings: ReceiverConfig }>();
  /**
   * Time at which the open warnings are next repeated, by receiver name. Only receivers that need periodic
   * repeats (Alertmanager) have an entry; see `Receiver.refreshMs`.
   */
  readonly #refreshAtMs = new Map<string, number>();
  /**
   * By receiver name. This is not stored, so the next leader names open outages once more, and repeats the
   * last reminder.
   */
  readonly #told = new Map<string, Map<number, Told>>();

  constructor(leader: LeaderContext, delivery: Delivery, task: NotifyTask, signal: AbortSignal) {
    this.#task = task;
    this.#leader = leader;
    this.#delivery = delivery;
    this.#signal = signal;
  }

  /** Starts sending the warnings that are due, without waiting for the results. `found` has their present receivers. */
  run(found: readonly WarningDraft[]): void {
    const { state, notify, logger, clock } = this.#leader;
    const config = notify.config();
    if (config === null || state().serverWarnings.size === 0) return;
    for (const receiver of config.receivers) {
      const { name } = receiver;
      const pause = this.#pauses.get(name);
      const isPaused = pause && clock.nowMs() < pause.untilMs && isDeepStrictEqual(pause.settings, receiver);
      if (isPaused || this.#busy.has(name)) continue;
      this.#pauses.delete(name);
      this.#busy.add(name);
      this.#sendAll(config, receiver, found)
        .catch((error: unknown) => {
          if (!isExpected(error)) logger.error(`cannot send warnings to ${name}: ${messageOf(error)}`);
        })
        .finally(() => this.#busy.delete(name));
    }
  }

  async #sendAll(
    config: NotifyConfig,
    settings: ReceiverConfig,
    found: readonly WarningDraft[],
  ): Promise<void> {
    const { state, clock, propose } = this.#leader;
    const { name } = settings;
    const receiver = this.#receivers.get(settings) ?? (await this.#delivery.makeReceiver(settings));
    this.#receivers.set(settings, receiver);
    const isRefreshDue =
      receiver.refreshMs !== undefined && clock.nowMs() >= (this.#refreshAtMs.get(name) ?? 0);
    if (isRefreshDue) this.#refreshAtMs.set(name, clock.nowMs() + receiver.refreshMs!);
    const told = new Map(
      [...(this.#told.get(name) ?? [])].filter(([offset]) => state().serverWarnings.has(offset)),
    );
    this.#told.set(name, told);
    const isGeneral = generalReceivers(config).has(name);
    const { ungrouped, needsStart, places: present } = traitsOf(settings, receiver);
    const places = `${present}`;
    let pauseMs = 0;
    // These wait until the end that stands for them has arrived. If the receiver may read names before
    // that, it gets each of them.
    const coveredEnds: number[] = [];
    const lacksEnd = [...state().serverWarnings.values()].some(
      ({ kind, endedWallMs, receivers }) =>
        kind === 'delivery' &&
        endedWallMs !== null &&
        receivers.some((each) => each.name === name && each.sent === 1),
    );
    for (const warning of [...state().serverWarnings.values()]) {
      const sent = warning.receivers.find((each) => each.name === name)?.sent ?? 2;
      const isOpen = warning.endedWallMs === null;
      if (sent === 2 || this.#signal.aborted) continue;
      const known = told.get(warning.offset) ?? { alerts: [], updates: 0, intervals: 0 };
      const isRecipient = found.some(
        ({ kind, subject, receivers }) =>
          kind === warning.kind && subject === warning.subject && receivers.includes(name),
      );
      const movedAgoMs =
        this.#leader.clusterMs() - (state().notify.receivers.get(name)?.changedClusterMs ?? -Infinity);
      // A new leader does not know where the warning went, only when the destination last changed.
      const isElsewhere =
        known.places === undefined
          ? movedAgoMs < clock.wallMs() - warning.sinceWallMs
          : places !== '' && known.places !== places;
      // Once a receiver may read names, no warning stands for another. A new leader can only guess which one did.
      const wasCovered = told.has(warning.offset)
        ? known.wasCovered
        : lacksEnd && warning.kind === 'delivery';
      const isUncovered = isGeneral && isForPeople(settings) && wasCovered === true;
      const hasMoved = sent === 1 && isOpen && isRecipient && (isElsewhere || isUncovered);
      if (hasMoved && movedAgoMs < settleMs) continue;
      const { alerts, text, epoch, hasChanged, named } = this.#unheard(warning, isGeneral, known.alerts);
      // An outage whose end was told is named again if it returns under the same alert, as in a group.
      if (!hasChanged && told.has(warning.offset)) told.set(warning.offset, { ...known, alerts });
      const isForgotten = warning.kind === 'maintenance';
      const intervalMs =
        isForgotten && isForPeople(settings) ? forgottenAfterMs : reminderIntervalMs(config, name);
      const intervals = Math.floor((clock.wallMs() - warning.sinceWallMs) / intervalMs);
      const isReminder =
        sent === 1 &&
        intervals > known.intervals &&
        (severityOf(warning) === 'critical' || isForgotten) &&
        isRecipient;
      if (sent === 1 && isOpen && !isRefreshDue && !hasChanged && !isReminder && !hasMoved) continue;
      if (sent === 0 && delayLeftMs(warning, clock.wallMs()) > 0) {
        if (!isOpen) await propose({ kind: 'warning.sent', offset: warning.offset, name, sent: 2 });
        continue;
      }
      // People are not told that something is failing which is over by now.
      const number = isOpen ? 1 : isForPeople(settings) ? 2 : sent + 1;
      // Without further attempts, a failing receiver would count as recovered.
      const isProbe =
        isOpen && sent === 0 && (warning.subject === name || this.#delivery.health.get(name)?.lastFailure);
      if (
        !isGeneral &&
        isForPeople(settings) &&
        !isProbe &&
        (hasMoved ? isCoveredAt(state(), warning, told, places) : isCovered(state(), warning, name, sent))
      ) {
        // The warning that covers a new one may only have reached a former destination.
        if (hasMoved) told.set(warning.offset, { ...known, places, wasCovered: true });
        else if (sent === 0) told.set(warning.offset, { ...known, wasCovered: true });
        if (!isOpen && sent === 1) coveredEnds.push(warning.offset);
        else if (number > sent)
          await propose({ kind: 'warning.sent', offset: warning.offset, name, sent: number });
        continue;
      }
      const updates = known.updates + Number(sent === 1 && (hasChanged || (isReminder && isOpen)));
      const shown = isGeneral ? { ...warning, output: `${text}${warning.output}` } : withoutNames(warning);
      const kind = number === 2 ? 'resolved' : isReminder && !hasChanged && !hasMoved ? 'repeat' : 'firing';
      const notification = this.#notificationOf(shown, settings, kind, config, {
        epoch: epoch + intervals,
        updates,
      });
      // An end that is rejected again, although the receiver has accepted something since, is given up.
      const isLastTry = known.isEndRejected && this.#delivery.health.get(name)?.sinceMs === null;
      const result = await receiver.send(notification, this.#signal);
      if (result.kind === 'delivered') {
        told.set(warning.offset, { alerts, updates, intervals, places });
        // Who has read of an outage hears its end. For a pager, that is the end of the warning.
        if (named.length > 0 && name !== warning.subject && !ungrouped && !needsStart)
          this.#task.withDecider((decider) => decider.adopt(name, named));
      }
      if (result.kind === 'retry') {
        pauseMs = retryPauseMs(
          result,
          clock.nowMs() - (this.#delivery.health.get(name)?.sinceMs ?? Infinity),
        );
        // After a failure, stop sending to this receiver until the retry. The exception is a mail that was
        // only deferred for some recipients, because the other recipients should still get the next warning.
        if (result.accepted === undefined) break;
      } else if (result.kind === 'rejected' && !isLastTry) {
        pauseMs = rejectedRetryMs;
        told.set(warning.offset, { ...known, isEndRejected: !isOpen });
      } else if (number > sent && !this.#signal.aborted) {
        const others = !isOpen && warning.kind === 'delivery' ? coveredEnds.splice(0) : [];
        for (const offset of [...others, warning.offset])
          await propose({ kind: 'warning.sent', offset, name, sent: number });
      }
    }
    if (pauseMs > 0) this.#pauses.set(name, { untilMs: clock.nowMs() + pauseMs, settings });
  }

  /**
   * Returns the failures that the warning names because nobody has heard of them. `hasChanged` says that an
   * outage is not among the `known` ones.
   */
  #unheard({ kind, subject, endedWallMs }: ServerWarning, isGeneral: boolean, known: readonly Alert[]) {
    if (!isGeneral || endedWallMs !== null)
      return { alerts: [], named: [], text: '', epoch: 0, hasChanged: false };
    const state = this.#leader.state();
    const broken = openWarnings(state).flatMap((each) => (each.kind === 'delivery' ? each.subject : []));
    const missed = kind === 'delivery' ? missedBy(state, subject, broken, this.#leader.clusterMs()) : [];
    const all =
      kind === 'maintenance'
        ? forgottenProblems(this.#leader).map((each) => alertOf(each, 'single'))
        : missed.map(({ alert }) => alert);
    const knownOffsets = new Set(known.map(({ offset }) => offset));
    const added = all.filter(({ offset }) => !knownOffsets.has(offset));
    const alerts = [...new Set([...added, ...all])];
    const named = missed.filter(({ alert }) => alerts.slice(0, namedAlertsMax).includes(alert));
    const text = missedText(state.catalog, kind === 'delivery' ? 'Waiting' : 'In maintenance', alerts);
    // A new leader counts the updates from 0 again. The offset of the newest outage keeps their keys
    // different.
    const epoch = alerts.reduce((newest, { offset }) => Math.max(newest, offset), 0);
    return { alerts, named, text, epoch, hasChanged: added.length > 0 };
  }

  #notificationOf(
    warning: ServerWarning,
    receiver: ReceiverConfig,
    kind: 'firing' | 'repeat' | 'resolved',
    config: NotifyConfig,
    { epoch, updates }: Record<'epoch' | 'updates', number>,
  ): Notification {
    const { logId } = this.#leader.events;
    const [isEnd, wallMs] = [kind === 'resolved', this.#leader.clock.wallMs()];
    const content = warningContent(this.#leader.state(), config, warning, isEnd, wallMs);
    const alert = { ...content.alerts[0]!, labels: { datacenter: this.#leader.datacenter } };
    const queued = {
      ...content,
      sequence: 0,
      kind,
      lane: '',
      receiver: receiver.name,
      incident: `${logId.slice(0, 8)}-${warning.offset}`,
      number: (isEnd ? 2 : 1) + updates,
      epoch,
      alerts: [alert],
      // A program gets the same text in each attempt.
      createdWallMs: isForPeople(receiver) ? wallMs : (alert.resolvedWallMs ?? warning.sinceWallMs),
    };
    const path = warning.kind === 'delivery' ? '/ui/notifications' : '/ui/events';
    return notificationOf(queued, config, { logId, linkKey: '', path });
  }
}

/**
 * Returns what a notification at `wallMs` (Unix milliseconds) says about the beginning or the end of a
 * warning.
 */
export function warningContent(
  state: Readonly<State>,
  config: NotifyConfig | null,
  warning: ServerWarning,
  isEnd: boolean,
  wallMs: number,
) {
  const { offset, sinceWallMs, kind, subject } = warning;
  const severity = severityOf(warning);
  // A subscriber whose cursor was deleted has not recovered, and neither has a receiver that was removed.
  const isRemoved =
    (kind === 'subscriber' && subject !== '' && !state.cursors.has(subject)) ||
    (kind === 'delivery' && subject !== '' && !config?.receivers.some(({ name }) => name === subject));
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
