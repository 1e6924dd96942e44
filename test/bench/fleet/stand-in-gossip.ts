/**
 * Replaces gossip, whose member lists would have 25 million entries for 5,000 agents. The agents of a process
 * share one list, which the driver writes. Pings take as long as real ones and have the same limit, but send
 * nothing. User events are dropped.
 */
import { EventEmitter } from 'node:events';
import { setTimeout as pause } from 'node:timers/promises';
import { openMax } from '../../../agent/gossip/core/detector/direct-pings.ts';
import type { Member, MembershipChange } from '../../../agent/gossip/core/membership.ts';
import type { GossipMembership, GossipStart } from '../../../agent/gossip/runtime/gossip-client.ts';
import { ExpectedError } from '../../../proto/errors.ts';
import type { PingResult } from '../../../proto/schema/member-report.ts';

const pingMs: Record<PingResult, number> = { exiting: 1, answered: 1, left: 1, refused: 300, timeout: 1_000 };

export class StandInGossip {
  /** By node name. Default: `answered`. */
  readonly pingResults = new Map<string, PingResult>();
  readonly #members = new Map<string, Member>();
  readonly #events = new EventEmitter().setMaxListeners(0);
  readonly #isServer: boolean;
  #list: readonly Member[] | null = null;
  #openPings = 0;

  /** Client agents see all members, but are only called for changes of servers. */
  constructor(isServer: boolean) {
    this.#isServer = isServer;
  }

  update(member: Member): void {
    const before = this.#members.get(member.name);
    this.#members.set(member.name, member);
    this.#list = null;
    if (before?.state === member.state || (!this.#isServer && member.tags.rc_port === undefined)) return;
    const aliveKind = before === undefined ? 'joined' : 'recovered';
    const kind = member.state === 'failed' ? 'failed' : aliveKind;
    if (member.state === 'suspect') this.#events.emit('suspect', member);
    else this.#events.emit('change', { kind, member, evidence: null } satisfies MembershipChange);
  }

  /** The gossip of one agent. */
  start({ name, bind, advertise = bind, tags = {}, keys = [] }: GossipStart): GossipMembership {
    const incarnation = (this.#members.get(name)?.incarnation ?? 0) + 1;
    const self: Member = {
      name,
      address: advertise,
      tags,
      state: 'alive',
      incarnation,
      sinceWallMs: Date.now(),
      vsn: [1, 5, 2, 2, 5, 4],
    };
    this.update(self);
    const ring = keys.map((key) => Buffer.from(key, 'base64'));
    const never = () => () => {};
    const ignored = async () => {};
    const unsupported = () => Promise.reject(new ExpectedError('BUSY', 'gossip is a stand-in'));
    return {
      local: bind,
      self: () => self,
      member: (other) => this.#members.get(other),
      members: () => (this.#list ??= [...this.#members.values()]),
      ring: () => ({ keys: ring, version: 0 }),
      replaceKeyring: unsupported,
      onChange: (listener) => this.#subscribe('change', listener),
      onSuspect: (listener) => this.#subscribe('suspect', listener),
      ping: (other) => this.#ping(other),
      join: async () => ({ joined: 1, failures: [] }),
      query: async () => ({ acks: [], answers: [] }),
      coordinates: async () => new Map(),
      stats: async () => ({}),
      onMessage: never,
      onQuery: never,
      onUserEvent: never,
      probe: ignored,
      limitMembers: async () => {},
      fireEvent: ignored,
      setTags: ignored,
      leave: ignored,
      stop: ignored,
      forceLeave: unsupported,
      keys: unsupported,
      changeKeyring: unsupported,
    };
  }

  #subscribe<Value>(name: string, listener: (value: Value) => void): () => void {
    this.#events.on(name, listener);
    return () => this.#events.off(name, listener);
  }

  async #ping(name: string): Promise<PingResult> {
    if (this.#openPings >= openMax)
      throw new ExpectedError('BUSY', 'too many gossip pings are waiting for an answer');
    const result = this.pingResults.get(name) ?? 'answered';
    this.#openPings += 1;
    await pause(pingMs[result]);
    this.#openPings -= 1;
    return result;
  }
}
