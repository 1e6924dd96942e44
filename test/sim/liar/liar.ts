/**
 * A program on a stolen client host or remote host, with the certificate, the tokens and the gossip key of
 * that host, if it has one. This file decides when it lies.
 */
import { decodeSerf } from '../../../proto/gossip/serf/serf-codec.ts';
import { decodeTags } from '../../../proto/gossip/serf/tags.ts';
import { makeUuid } from '../../../proto/parse/uuid.ts';
import { VirtualProcess } from '../machine/process.ts';
import { SeededRandom } from '../machine/random.ts';
import { sharedName } from '../remote/cluster.ts';
import type { WholeSystem } from '../system/cluster.ts';
import { type Fleet, liarName, secrets, targetName } from './fleet.ts';
import { LyingGossip } from './lying-gossip.ts';
import { LyingRpc } from './lying-rpc.ts';
import { type Knowledge, Values } from './values.ts';

/** More than the failures that make an outage. */
const inventedCount = 8;

export class Liar {
  readonly #system: WholeSystem;
  readonly #random: SeededRandom;
  readonly #known: Knowledge;
  /** Null on a remote host. */
  readonly #gossip: LyingGossip | null;
  readonly #rpc: LyingRpc;
  readonly #count: (what: string) => void;
  /** The seeds of the lies that the timeline shows already. */
  readonly #noted = new Set<number>();

  /** Call it while all hosts run. */
  constructor({ system, remote }: Fleet, victim: string | null, count: (what: string) => void) {
    const random = system.random.fork('liar');
    const stolen = remote?.host(liarName) ?? system.hosts.find(({ name }) => name === liarName)!;
    const newValues = () => new Values(random, this.#known);
    const clock = new VirtualProcess(system.clock);
    this.#system = system;
    this.#random = random;
    this.#count = count;
    this.#known = knowledgeOf({ system, remote }, random, victim);
    const keys = stolen.keys.map((key) => Buffer.from(key, 'base64'));
    this.#gossip = remote ? null : new LyingGossip(system.network, keys, newValues);
    const lan = system.tcp.ofProcess(stolen.host, clock);
    const network = remote
      ? { ...lan, dial: () => remote.networkOf(stolen, clock).dial(`https://${sharedName}`) }
      : lan;
    const onReceived = (method: string, value: unknown) => {
      if (remote === null) return;
      const text = JSON.stringify(value, readable) ?? '';
      system.violations.check(
        !secrets.test(text),
        'a remote host reads only its own node',
        () => `${method}: ${text}`,
      );
    };
    const onBug = (error: unknown, method: string) => system.noteBug(`the liar's ${method}`, error);
    this.#rpc = new LyingRpc({
      clock,
      random,
      network,
      keys: () => keys,
      newValues,
      count,
      onBug,
      onReceived,
    });
    // The real agent corrects the lies about its own node, and answers some calls of the servers.
    if (random.chance(0.3)) return;
    system.note('the liar replaces the agent of its host');
    stolen.end('kill');
    this.#gossip?.listen(this.#known.self.address);
  }

  start(): void {
    const random = this.#random;
    const gossip = this.#gossip;
    if (gossip !== null) this.#answerAsInvented(gossip);
    const tellRpc = (seed: number) => this.#tellRpc(seed);
    for (const tell of [gossip ? (seed: number) => this.#tellGossip(gossip, seed) : tellRpc, tellRpc]) {
      // The first lies come quickly, so that every run has accepted lies before the liar is revoked.
      for (let n = 0; n < 50; n++) this.#system.clock.after(n * 100, () => tell(random.unit()));
      // With few new lies, the effect of a lie lasts, because no other lie undoes it.
      this.#every(random.pick([400, 1_500, 10_000]), () => tell(random.unit()));
      if (this.#known.victim === null) continue;
      for (const seed of [random.unit(), random.unit()])
        this.#every(random.pick([700, 3_000]), () => tell(seed));
    }
  }

  #tellGossip(gossip: LyingGossip, seed: number): void {
    this.#count('gossip lies');
    this.#note(seed, gossip.lie(new Values(new SeededRandom(seed), this.#known)));
  }

  async #tellRpc(seed: number): Promise<void> {
    this.#count('requests');
    const accepted = await this.#rpc.lie(new Values(new SeededRandom(seed), this.#known));
    if (accepted !== null) this.#note(seed, accepted);
  }

  /** The invented members answer for a while, and then fail together. */
  #answerAsInvented(gossip: LyingGossip): void {
    let closers: Array<() => void> = [];
    const toggle = () => {
      for (const close of closers) close();
      closers = closers.length > 0 ? [] : this.#known.invented.map(({ address }) => gossip.listen(address));
    };
    toggle();
    this.#every(this.#random.pick([30_000, 600_000]), toggle);
  }

  #every(meanMs: number, run: () => void): void {
    this.#system.clock.after(meanMs * this.#random.between(0.5, 1.5), () => {
      run();
      this.#every(meanMs, run);
    });
  }

  #note(seed: number, lie: object): void {
    const id = seed.toFixed(6).slice(2);
    this.#system.note(`    lie ${id} ${this.#noted.has(seed) ? 'again' : JSON.stringify(lie, readable)}`);
    this.#noted.add(seed);
  }
}

function readable(key: string, value: unknown): unknown {
  if (value instanceof Map) return Object.fromEntries(value);
  if (key === 'data' && Array.isArray(value)) return Buffer.from(value).toString();
  if (!(value instanceof Uint8Array)) return value;
  if (key === 'meta') return [...decodeTags(value)].map((tag) => tag.join('=')).join(' ');
  return value.length <= 6 ? value.join('.') : (decodeSerf(value).message ?? Buffer.from(value).toString());
}

function knowledgeOf({ system, remote }: Fleet, random: SeededRandom, victim: string | null): Knowledge {
  const gossiping = system.hosts.map(({ api }) => api!.gossip!.membership.self());
  const remoteMembers = (remote?.remotes ?? [])
    .filter(({ name }) => !secrets.test(name))
    .flatMap((host) => {
      const member = {
        name: host.name,
        address: { host: host.host.site, port: 8301 },
        tags: { id: host.api!.facts.nodeId },
      };
      return [member, { ...member, name: remote!.siteOf(host) }];
    });
  const members = [...gossiping, ...remoteMembers];
  const self = members.find(({ name }) => name === liarName)!;
  const server = () => system.servers.find(({ api }) => api !== null)?.api;
  const firstStatus = server()!.raftStatus()!;
  let counter = 10;
  return {
    self,
    members,
    invented: Array.from({ length: inventedCount }, (_, n) => ({
      name: n === 0 ? targetName : `invented-${n}`,
      address: { host: self.address.host, port: 9_000 + n },
      tags: { ...random.pick(members).tags, id: makeUuid(random) },
    })),
    victim: members.find(({ name }) => name === victim) ?? null,
    raft: () => ({ ...firstStatus, ...server()?.raftStatus() }),
    incarnation: (name) => server()?.gossip?.membership.member(name)?.incarnation ?? 0,
    wallMs: () => system.clock.wallMs(),
    next: () => ++counter,
  };
}
