/** Rules that drop or reject packets between hosts, and how TCP on Linux reacts to them. */
import type { Clock } from '../../../proto/runtime/host.ts';
import type { SeededRandom } from './random.ts';

export const allTraffic = ['gossip-udp', 'gossip-tcp', 'rpc'] as const;
export type Traffic = (typeof allTraffic)[number];

/** `from` and `to` are sites. */
export interface Flow {
  readonly from: string;
  readonly to: string;
  readonly traffic: Traffic;
}

export interface FirewallRule {
  /** Sites. Default: all. */
  readonly from?: readonly string[];
  readonly to?: readonly string[];
  /** Default: the rule also applies in the other direction. */
  readonly isOneWay?: boolean;
  /** Default: all. */
  readonly traffic?: readonly Traffic[];
  /**
   * `reject` (ICMP port unreachable) and `prohibit` (ICMP host prohibited) fail new connections at once;
   * established ones ignore them. `reset` also ends those. Default: `drop`.
   */
  readonly action?: 'drop' | 'reject' | 'prohibit' | 'reset';
  /** The rule applies to this share of the packets, 0 to 1. Default: all. */
  readonly lossShare?: number;
  /** The rule applies to packets with a larger payload only, as on a path with a wrong MTU. */
  readonly bytesMax?: number;
}

export interface TcpAttempt {
  /** False ends the retransmissions. */
  isWanted(): boolean;
  pass(): void;
  fail(reason: 'refused' | 'unreachable' | 'closed'): void;
}

/** Time until the first retransmission; it doubles with each further one. */
const retransmitMs = { syn: 1_000, data: 200, max: 120_000 };
const segmentBytesMax = 1_448;
/** Time until the answer of a firewall arrives. */
const rejectMs = 0.5;

export class Firewall {
  readonly #clock: Clock;
  readonly #random: SeededRandom;
  #rules: readonly FirewallRule[] = [];

  constructor(clock: Clock, random: SeededRandom) {
    this.#clock = clock;
    this.#random = random;
  }

  /** Another array after each change. */
  get rules(): readonly FirewallRule[] {
    return this.#rules;
  }

  /** Returns the function that removes the rule. */
  add(rule: FirewallRule): () => void {
    this.#rules = [...this.#rules, rule];
    return () => {
      this.#rules = this.#rules.filter((each) => each !== rule);
    };
  }

  /** The rules that affect this flow or its answers. */
  rulesBetween(flow: Flow): FirewallRule[] {
    return this.#rules.filter((rule) => applies(rule, flow) || applies(rule, reverse(flow)));
  }

  /** Decides about one packet. */
  passes(flow: Flow, bytes: number): boolean {
    return this.#action(flow, bytes) === null;
  }

  /** The TCP handshake, which needs both directions. Calls `pass` at once if no packet is lost. */
  connect(flow: Flow, attempt: TcpAttempt, waitMs = retransmitMs.syn): void {
    const action = this.#action(flow, 0);
    if (action === null && this.passes(reverse(flow), 0)) attempt.pass();
    else if (action === null || action === 'drop')
      this.#retransmit(attempt, waitMs, (nextMs) => this.connect(flow, attempt, nextMs));
    else this.#clock.after(rejectMs, () => attempt.fail(action === 'prohibit' ? 'unreachable' : 'refused'));
  }

  /** One write to an established connection. Calls `pass` at once if no packet is lost. */
  transmit(flow: Flow, bytes: number, attempt: TcpAttempt, waitMs = retransmitMs.data): void {
    const action = this.#action(flow, Math.min(bytes, segmentBytesMax));
    if (action === null) attempt.pass();
    else if (action === 'reset') this.#clock.after(rejectMs, () => attempt.fail('closed'));
    else this.#retransmit(attempt, waitMs, (nextMs) => this.transmit(flow, bytes, attempt, nextMs));
  }

  /**
   * Calls `pass` when the sender gets acknowledgements. Random loss does not delay them, since each one
   * includes those before it.
   */
  acknowledge(flow: Flow, attempt: TcpAttempt, waitMs = retransmitMs.data): void {
    if (!this.#rules.some((rule) => blocksAll(rule) && applies(rule, reverse(flow)))) attempt.pass();
    else this.#retransmit(attempt, waitMs, (nextMs) => this.acknowledge(flow, attempt, nextMs));
  }

  #retransmit(attempt: TcpAttempt, waitMs: number, send: (nextMs: number) => void): void {
    this.#clock.after(waitMs, () => {
      if (attempt.isWanted()) send(Math.min(retransmitMs.max, 2 * waitMs));
    });
  }

  #action(flow: Flow, bytes: number): NonNullable<FirewallRule['action']> | null {
    for (const rule of this.#rules) {
      if (bytes <= (rule.bytesMax ?? -1) || !applies(rule, flow)) continue;
      if (rule.lossShare === undefined || this.#random.chance(rule.lossShare)) return rule.action ?? 'drop';
    }
    return null;
  }
}

/** Whether no packet that the rule applies to gets through. */
export function blocksAll({ lossShare, bytesMax }: FirewallRule): boolean {
  return lossShare === undefined && bytesMax === undefined;
}

export function reverse({ from, to, traffic }: Flow): Flow {
  return { from: to, to: from, traffic };
}

function applies(rule: FirewallRule, { from, to, traffic }: Flow): boolean {
  if (from === to || !has(rule.traffic, traffic)) return false;
  if (has(rule.from, from) && has(rule.to, to)) return true;
  return !rule.isOneWay && has(rule.from, to) && has(rule.to, from);
}

function has(list: readonly string[] | undefined, item: string): boolean {
  return list === undefined || list.includes(item);
}
