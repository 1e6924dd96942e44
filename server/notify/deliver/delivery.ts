/**
 * Chooses which server sends the notifications for each receiver, and tracks which receivers are failing. The
 * leader sends first. When the same error occurs twice in a row, or after three failures, the next server
 * takes over. This class never retries by itself and only routes each attempt to a server, so idempotency
 * keys and the order of notifications are unaffected.
 */

import { LRUCache } from 'lru-cache';
import { isExpected } from '../../../proto/errors.ts';
import type { ServerId } from '../../../proto/raft/raft.ts';
import type { Rpc } from '../../../proto/rpc/rpc.ts';
import type { Clock } from '../../../proto/runtime/host.ts';
import { sleep } from '../../../proto/runtime/tasks/notifier.ts';
import type { ReceiverConfig } from '../../../proto/schema/notify/receivers.ts';
import type { State } from '../../state/fsm/state.ts';
import type { DeliveryResult, Notification, NotifyPorts, Receiver } from '../notification.ts';
import { PartialDeliveries } from './partial-deliveries.ts';
import { relayMsMax } from './relay.ts';

/**
 * The state of the attempts to reach one receiver since its last success. Times come from the monotonic
 * clock.
 */
export interface ReceiverHealth {
  /** The server that makes the next attempt. */
  sender: ServerId;
  /**
   * Start time of the first attempt after the last successful delivery; null if there has been no such
   * attempt.
   */
  sinceMs: number | null;
  /** When the most recent attempt ended. */
  lastMs: number;
  /** Number of failed attempts of `sender` since that server took over. */
  failures: number;
  readonly failedSenders: Set<ServerId>;
  lastFailure: Exclude<DeliveryResult, { kind: 'delivered' }> | null;
}

/** The parts of the leader that `Delivery` needs in order to choose the server that sends a notification. */
interface Leader {
  readonly id: ServerId;
  readonly clock: Clock;
  readonly notify: NotifyPorts;
  state(): Readonly<State>;
  rpc(server: ServerId): Rpc;
}

/** The result of the leader's latest health probe of each voter. `problem` is '' if the voter is healthy. */
interface VoterProbes {
  readonly results: ReadonlyMap<ServerId, { readonly problem: string; readonly clockOffsetMs: number }>;
}

const failuresMax = 3;
/** Time allowed for the leader's request to reach the server that is asked to send a notification. */
const transitMs = 3_000;

/** Chooses the sending server for each receiver during one term of the leader. */
export class Delivery {
  readonly #leader: Leader;
  readonly #probes: VoterProbes;
  readonly #partial: PartialDeliveries;
  /** The state of each receiver, by name. An entry is created at the receiver's first attempt. */
  readonly #health = new Map<string, ReceiverHealth>();

  /** The keys of the rejected notifications. A second rejection of one shows no new trouble of its receiver. */
  readonly #rejected = new LRUCache<string, true>({ max: 10_000 });
  /** The receivers that have rejected something new since they last accepted anything. */
  readonly #rejecting = new Set<string>();
  readonly #onRecovery: (receiver: string) => void;

  constructor(leader: Leader, probes: VoterProbes, onRecovery: (receiver: string) => void) {
    this.#onRecovery = onRecovery;
    this.#leader = leader;
    this.#probes = probes;
    this.#partial = new PartialDeliveries(leader.clock);
  }

  get health(): ReadonlyMap<string, Readonly<ReceiverHealth>> {
    return this.#health;
  }

  forget(receiver: string): void {
    this.#health.delete(receiver);
  }

  /** Returns the servers that can send: first the leader, then the other healthy voters. */
  senders(): ServerId[] {
    const { id } = this.#leader;
    const others = [...this.#probes.results].filter(([voter, { problem }]) => voter !== id && problem === '');
    return [id, ...others.map(([voter]) => voter)];
  }

  async makeReceiver(config: ReceiverConfig): Promise<Receiver> {
    const { id, clock, notify } = this.#leader;
    const local = await notify.makeReceiver(config);
    const send: Receiver['send'] = async (notification, signal) => {
      const health = this.#health.get(config.name) ?? this.#reset(config.name, id);
      const startMs = clock.nowMs();
      health.sinceMs ??= startMs;
      if (!this.senders().includes(health.sender)) health.sender = id;
      const { sender } = health;
      const result = await (sender === id
        ? local.send(notification, signal)
        : this.#relay(sender, config, notification, signal));
      // Keep the same sender if a mail was deferred for some recipients, because greylisting expects the
      // retry to come from the same IP address.
      const isPartial = result.kind === 'retry' && result.accepted !== undefined;
      if (result.kind !== 'delivered' && !isPartial) this.#noteFailure(health, sender, result);
      else if (!this.#isPaused(config.name, startMs)) this.#reset(config.name, sender);
      // No attempt follows for the length of a pause. So the pause must outlast the success of a parallel request,
      // or nobody would be told.
      if (result.kind === 'retry' && result.afterMs !== undefined) this.#health.set(config.name, health);
      if (result.kind === 'rejected' && !this.#rejected.has(notification.key)) {
        this.#rejected.set(notification.key, true);
        this.#rejecting.add(config.name);
      }
      if (result.kind === 'delivered' && this.#rejecting.delete(config.name)) this.#onRecovery(config.name);
      return result;
    };
    return {
      ...local,
      send: (notification, signal) => this.#partial.attempt(notification, (rest) => send(rest, signal)),
    };
  }

  /** Whether the receiver has asked for a pause since `sinceMs`. */
  #isPaused(receiver: string, sinceMs: number): boolean {
    const { lastFailure, lastMs = 0 } = this.#health.get(receiver) ?? {};
    return lastFailure?.kind === 'retry' && (lastFailure.afterMs ?? 0) > 0 && lastMs >= sinceMs;
  }

  #reset(receiver: string, sender: ServerId): ReceiverHealth {
    const lastMs = this.#leader.clock.nowMs();
    const health = {
      sender,
      sinceMs: null,
      lastMs,
      failures: 0,
      failedSenders: new Set<ServerId>(),
      lastFailure: null,
    };
    this.#health.set(receiver, health);
    return health;
  }

  #noteFailure(
    health: ReceiverHealth,
    sender: ServerId,
    result: NonNullable<ReceiverHealth['lastFailure']>,
  ): void {
    // If the same error occurs twice in a row, the next server takes over at once. After a different error
    // this server may try again, because it may be getting further than the previous attempt did.
    const isRepeated = result.reason === health.lastFailure?.reason;
    health.failedSenders.add(sender);
    health.lastFailure = result;
    health.lastMs = this.#leader.clock.nowMs();
    // A rejection or a `Retry-After` proves that this server can reach the receiver, so another server would
    // not do better.
    const isReached = result.kind === 'rejected' || result.afterMs !== undefined;
    if (isReached || health.sender !== sender) return;
    health.failures += 1;
    if (!isRepeated && health.failures < failuresMax) return;
    health.failures = 0;
    const senders = this.senders();
    health.sender = senders[(senders.indexOf(sender) + 1) % senders.length]!;
  }

  async #relay(
    sender: ServerId,
    config: ReceiverConfig,
    notification: Notification,
    signal: AbortSignal,
  ): Promise<DeliveryResult> {
    const { clock, rpc, state } = this.#leader;
    const startMs = clock.nowMs();
    const startByMs = startMs + this.#probes.results.get(sender)!.clockOffsetMs + transitMs;
    const timeoutMs = transitMs + relayMsMax(config);
    try {
      const params = { notification: { ...notification }, startByMs };
      return await rpc(sender).call('notify.relay', params, { timeoutMs, signal });
    } catch (error) {
      if (!isExpected(error) && !signal.aborted) throw error;
      // Wait for the full timeout. The other server may still be sending, and the next notification must not
      // overtake this one.
      await sleep(clock, Math.max(0, startMs + timeoutMs - clock.nowMs()), signal);
      return {
        kind: 'retry',
        reason: `server ${state().catalog.nodeById(sender)?.name ?? sender} was asked to send it and did not answer`,
      };
    }
  }
}
