/**
 * Chooses the server that sends to a receiver, and knows which receivers fail. The leader begins. When an error repeats, or after three
 * failures, it is the turn of the next server. It adds no attempts, so keys and order stay as they are.
 */
import { isExpected } from '../../../proto/errors.ts';
import type { Clock } from '../../../proto/host.ts';
import { sleep } from '../../../proto/notifier.ts';
import type { ServerId } from '../../../proto/raft.ts';
import type { Rpc } from '../../../proto/rpc.ts';
import type { ReceiverConfig } from '../../../proto/schema/notify/settings.ts';
import type { State } from '../../fsm/state.ts';
import type { DeliveryResult, Notification, Receiver } from '../notification.ts';
import type { NotifyPorts } from '../notify-task.ts';
import { PartialDeliveries } from './partial-deliveries.ts';
import { relayMsMax } from './relay.ts';

/** The attempts since the last success. Times are of the monotonic clock. */
export interface ReceiverHealth {
  /** The server that makes the next attempt. */
  sender: ServerId;
  /** Start of the first of them; null if there is none. */
  sinceMs: number | null;
  /** End of the last of them. */
  lastMs: number;
  /** Of `sender`, in this turn. */
  failures: number;
  readonly failedSenders: Set<ServerId>;
  lastFailure: Exclude<DeliveryResult, { kind: 'delivered' }> | null;
}

/** What the choice of a sender needs from the leader. */
interface Leader {
  readonly id: ServerId;
  readonly clock: Clock;
  readonly notify: NotifyPorts;
  state(): Readonly<State>;
  rpc(server: ServerId): Rpc;
}

/** The last probe of each voter. `problem` is '' if the voter works. */
interface VoterProbes {
  readonly results: ReadonlyMap<ServerId, { readonly problem: string; readonly clockOffsetMs: number }>;
}

const failuresMax = 3;
/** Time for a request to reach another server. */
const transitMs = 3_000;

/** For one term. */
export class Delivery {
  readonly #leader: Leader;
  readonly #probes: VoterProbes;
  readonly #partial: PartialDeliveries;
  /** By receiver, from its first attempt on. */
  readonly #health = new Map<string, ReceiverHealth>();

  constructor(leader: Leader, probes: VoterProbes) {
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

  /** The leader, then the other voters that work. */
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
      health.sinceMs ??= clock.nowMs();
      if (!this.senders().includes(health.sender)) health.sender = id;
      const { sender } = health;
      const result = await (sender === id
        ? local.send(notification, signal)
        : this.#relay(sender, config, notification, signal));
      // Greylisting expects the next attempt from the same address.
      const isPartial = result.kind === 'retry' && result.accepted !== undefined;
      if (result.kind === 'delivered' || isPartial) this.#reset(config.name, sender);
      else this.#noteFailure(health, sender, result);
      return result;
    };
    return {
      ...local,
      send: (notification, signal) => this.#partial.attempt(notification, (rest) => send(rest, signal)),
    };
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
    // Another error may mean that this server gets further than the last one.
    const isRepeated = result.reason === health.lastFailure?.reason;
    health.failedSenders.add(sender);
    health.lastFailure = result;
    health.lastMs = this.#leader.clock.nowMs();
    // A rejection and `Retry-After` prove that this server reaches the receiver.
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
      // That server may still be sending, and the next notification must not arrive before this one.
      await sleep(clock, Math.max(0, startMs + timeoutMs - clock.nowMs()), signal);
      return {
        kind: 'retry',
        reason: `server ${state().catalog.nodeById(sender)?.name ?? sender} was asked to send it and did not answer`,
      };
    }
  }
}
