/**
 * A simple replacement for gossip in the simulation of the servers. Each process regularly checks which
 * members it can reach, directly or through one other host. A member that it cannot reach for some time has
 * failed. `test/sim/gossip` simulates the real gossip.
 */
import type { Clock } from '../../../../proto/runtime/host.ts';
import type { GossipChange, GossipMember, GossipView, ServerTags } from '../../../../server/gossip-view.ts';
import type { SimHost } from '../../machine/host.ts';
import type { VirtualNetwork } from '../../machine/network.ts';
import type { SeededRandom } from '../../machine/random.ts';

export interface FakeMember {
  readonly host: SimHost;
  /** Node id. */
  readonly id: string;
  readonly server: ServerTags | null;
}

export interface FakeGossipOptions {
  /** Time without contact after which a member has failed. */
  readonly suspicionMs: number;
}

/** Average time between two checks. */
const intervalMs = 400;

export class FakeGossip {
  readonly #clock: Clock;
  readonly #network: VirtualNetwork;
  readonly #random: SeededRandom;
  readonly #options: FakeGossipOptions;
  readonly members: FakeMember[] = [];

  constructor(clock: Clock, network: VirtualNetwork, random: SeededRandom, options: FakeGossipOptions) {
    this.#clock = clock;
    this.#network = network;
    this.#random = random;
    this.#options = options;
  }

  /** The view of the current process of this host. It is updated until the process ends. */
  listen(self: FakeMember): FakeGossipView {
    const view = new FakeGossipView(self, (name) =>
      this.members.some(({ host }) => host.name === name && host.running && this.#bothWays(self.host, host)),
    );
    const { host } = self;
    const { starts } = host;
    const update = () => {
      if (host.starts !== starts || !host.up) return;
      if (host.running) this.#update(view);
      this.#clock.after(intervalMs * this.#random.between(0.5, 1.5), update);
    };
    this.#update(view);
    this.#clock.after(intervalMs * this.#random.unit(), update);
    return view;
  }

  #update(view: FakeGossipView): void {
    const nowMs = this.#clock.nowMs();
    for (const member of this.members) {
      const reached = member.host === view.self.host || this.#reaches(view.self.host, member.host);
      if (reached) view.noteReachable(member, nowMs);
      else view.noteUnreachable(member, nowMs, this.#options.suspicionMs);
    }
  }

  #reaches(from: SimHost, to: SimHost): boolean {
    if (!to.running) return false;
    if (this.#bothWays(from, to)) return true;
    return this.members.some(
      ({ host }) => host.running && this.#bothWays(from, host) && this.#bothWays(host, to),
    );
  }

  #bothWays(a: SimHost, b: SimHost): boolean {
    return this.#network.reaches(a.site, b.site) && this.#network.reaches(b.site, a.site);
  }
}

interface SeenMember {
  member: GossipMember;
  reachedMs: number;
}

export class FakeGossipView implements GossipView {
  readonly self: FakeMember;
  readonly #answers: (name: string) => boolean;
  readonly #seen = new Map<string, SeenMember>();
  readonly #listeners = new Set<(newEvents: GossipChange) => void>();
  #members: readonly GossipMember[] | null = null;

  constructor(self: FakeMember, answers: (name: string) => boolean) {
    this.#answers = answers;
    this.self = self;
  }

  members(): readonly GossipMember[] {
    this.#members ??= [...this.#seen.values()].map(({ member }) => member);
    return this.#members;
  }

  member(name: string): GossipMember | undefined {
    return this.#seen.get(name)?.member;
  }

  async ask(): Promise<readonly []> {
    return [];
  }

  async ping(name: string): Promise<'answered' | 'timeout'> {
    return this.#answers(name) ? 'answered' : 'timeout';
  }

  async join(): Promise<void> {}

  probe(): void {}

  onStallHint(): () => void {
    return () => {};
  }

  onChange(listener: (newEvents: GossipChange) => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  noteReachable(from: FakeMember, nowMs: number): void {
    const { host, id, server } = from;
    const known = this.#seen.get(host.name);
    if (known !== undefined) known.reachedMs = nowMs;
    const member = known?.member;
    if (member?.state === 'alive' && member.id === id && member.incarnation === host.starts) return;
    this.#update(nowMs, {
      name: host.name,
      id,
      host: host.site,
      port: 8301,
      datacenter: 'dc1',
      state: 'alive',
      incarnation: host.starts,
      // As if every failure happened while the current leader leads.
      sinceWallMs: Number.MAX_SAFE_INTEGER,
      server,
    });
  }

  noteUnreachable({ host }: FakeMember, nowMs: number, suspicionMs: number): void {
    const known = this.#seen.get(host.name);
    if (known === undefined || known.member.state !== 'alive') return;
    if (nowMs - known.reachedMs >= suspicionMs) this.markFailed(host.name);
  }

  /** Also used to report a failure of a healthy member. */
  markFailed(name: string): void {
    const known = this.#seen.get(name);
    if (known === undefined) return;
    this.#update(known.reachedMs, { ...known.member, state: 'failed' });
  }

  #update(reachedMs: number, member: GossipMember): void {
    this.#seen.set(member.name, { member, reachedMs });
    this.#members = null;
    for (const listener of this.#listeners) listener({ member, evidence: null });
  }
}
