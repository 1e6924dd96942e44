/** Many gossip cores on a virtual network, with hosts that start, crash, restart, pause and leave. */

import { type GossipConfig, gossipProfiles } from '../../../agent/gossip/core/config.ts';
import { Gossip } from '../../../agent/gossip/core/gossip.ts';
import type { GossipEvent } from '../../../agent/gossip/core/gossip-event.ts';
import { Keyring } from '../../../agent/gossip/core/keyring.ts';
import { textToIp } from '../../../agent/gossip/core/members/addresses.ts';
import { encodeMeta, localProtocolVersions } from '../../../agent/gossip/core/members/local-node.ts';
import { MemberRecords, type NodeInfo } from '../../../agent/gossip/core/members/node-records.ts';
import type { Member } from '../../../agent/gossip/core/membership.ts';
import type { GossipOptions } from '../../../agent/gossip/core/options.ts';
import type { Endpoint } from '../../../proto/runtime/host.ts';
import { VirtualClock } from '../machine/clock.ts';
import { type LinkQuality, perfectLink, VirtualNetwork } from '../machine/network.ts';
import { VirtualProcess } from '../machine/process.ts';
import { SeededRandom } from '../machine/random.ts';
import { VirtualTransport } from '../system/gossip-transport.ts';

const gossipPort = 8301;

export interface ClusterOptions {
  readonly seed: string | number;
  readonly linkQuality?: LinkQuality;
  readonly config?: Partial<GossipConfig>;
  readonly keys?: readonly Uint8Array[];
  /** Members have the rollcall tag; without it they treat each other as stock agents. Default true. */
  readonly rollcall?: boolean;
}

export interface Report {
  readonly atMs: number;
  readonly node: string;
  readonly event: GossipEvent;
  /** For a change: whether its member was running at that time. */
  readonly memberRan: boolean;
}

export class GossipCluster {
  readonly clock = new VirtualClock();
  readonly random: SeededRandom;
  readonly network: VirtualNetwork;
  readonly config: GossipConfig;
  readonly keys: readonly Uint8Array[];
  readonly rollcall: boolean;
  /** Shared by all cores, so that thousands of them fit into one process. */
  readonly records = new MemberRecords({ defaultPort: gossipPort, shared: true });
  readonly nodes: SimNode[] = [];
  readonly #byName = new Map<string, SimNode>();
  /** All events of all cores in order. */
  readonly reported: Report[] = [];

  constructor(options: ClusterOptions) {
    this.random = new SeededRandom(options.seed);
    this.network = new VirtualNetwork(
      this.clock,
      this.random.fork('network'),
      options.linkQuality ?? perfectLink,
    );
    this.config = { ...gossipProfiles.lan, ...options.config };
    this.keys = options.keys ?? [];
    this.rollcall = options.rollcall ?? true;
  }

  /** Adds a host without starting its agent. */
  addNode(name = `n${this.nodes.length}`, host = hostOfNumber(this.nodes.length)): SimNode {
    const node = new SimNode(this, name, { host, port: gossipPort });
    this.nodes.push(node);
    this.#byName.set(name, node);
    return node;
  }

  /** Starts `count` nodes that join the first one. */
  grow(count: number): SimNode[] {
    for (let i = 0; i < count; i++) {
      const node = this.addNode();
      node.start();
      if (node !== this.nodes[0]) node.join(this.nodes[0]!);
    }
    return this.nodes;
  }

  /**
   * Starts `count` nodes that know each other already, because joining would take minutes in a large cluster.
   */
  startKnowingEachOther(count: number): SimNode[] {
    const nodes = Array.from({ length: count }, () => this.addNode());
    const known = nodes.map((node) => this.records.intern(node.announcement())!);
    for (const node of nodes) node.start({ initialMembers: known });
    return nodes;
  }

  runFor(durationMs: number): void {
    this.clock.runFor(durationMs);
  }

  find(name: string): SimNode | undefined {
    return this.#byName.get(name);
  }

  /** Names of the nodes that reported such a change of a member. */
  reportersOf(kind: string, member: string): string[] {
    return this.reported
      .filter(
        ({ event }) =>
          event.kind === 'change' && event.change.kind === kind && event.change.member.name === member,
      )
      .map(({ node }) => node);
  }
}

/** One host with at most one agent process at a time. */
export class SimNode {
  readonly name: string;
  endpoint: Endpoint;
  /** UUID of the data directory; stays the same after a restart. */
  id: string;
  tags: Record<string, string> = {};
  readonly #cluster: GossipCluster;
  #process: VirtualProcess | null = null;
  #gossip: Gossip | null = null;
  #transport: VirtualTransport | null = null;
  #starts = 0;

  constructor(cluster: GossipCluster, name: string, endpoint: Endpoint) {
    this.#cluster = cluster;
    this.name = name;
    this.endpoint = endpoint;
    this.id = `id-of-${name}`;
  }

  get gossip(): Gossip {
    if (this.#gossip === null) throw new Error(`${this.name} is not running`);
    return this.#gossip;
  }

  /** The process exists, running or paused. */
  get up(): boolean {
    return this.#process !== null && !this.#process.stopped;
  }

  /** The process exists and is not paused. */
  get running(): boolean {
    return this.#process?.running ?? false;
  }

  /** Its alive message without the incarnation. */
  announcement(): NodeInfo {
    const { host, port } = this.endpoint;
    return {
      node: this.name,
      addr: textToIp(host),
      port,
      meta: encodeMeta(this.#allTags()),
      vsn: localProtocolVersions,
    };
  }

  start(more: Partial<GossipOptions> = {}): void {
    const { clock, config, keys, network, random, records } = this.#cluster;
    const process = new VirtualProcess(clock);
    this.#starts += 1;
    const { endpoint } = this;
    const transport = new VirtualTransport(network, process, {
      bind: endpoint,
      onPacket: (from, packet) => gossip.receivePacket(from, packet),
      onStream: (from) => gossip.acceptStream(from),
    });
    const gossip = new Gossip({
      name: this.name,
      advertise: endpoint,
      tags: this.#allTags(),
      config,
      label: '',
      keyring: new Keyring(keys),
      clock: process,
      random: random.fork(`${this.name}#${this.#starts}`),
      records,
      send: transport.send,
      streams: transport,
      onEvent: (event) => {
        const about = event.kind === 'change' ? this.#cluster.find(event.change.member.name) : undefined;
        const memberRan = about?.running ?? false;
        this.#cluster.reported.push({ atMs: clock.nowMs(), node: this.name, event, memberRan });
      },
      ...more,
    });
    this.#process = process;
    this.#gossip = gossip;
    this.#transport = transport;
    gossip.start();
  }

  join(...others: readonly SimNode[]): void {
    this.gossip.join(
      others.map(({ endpoint }) => endpoint),
      () => {},
    );
  }

  /** kill -9. The host stays up and refuses connections. */
  kill(): void {
    this.#process?.stop();
    void this.#transport?.close();
  }

  /** SIGSTOP and SIGCONT. */
  pause(): void {
    this.#process?.pause();
  }

  resume(): void {
    this.#process?.resume();
  }

  /** The process runs, but its messages are held back in both directions until `unmute`. */
  mute(): void {
    this.#process?.blockMessages();
  }

  unmute(): void {
    this.#process?.unblockMessages();
  }

  /** Leaves the cluster and exits. */
  leave(): void {
    this.gossip.leave(() => {
      this.gossip.stop();
      this.kill();
    });
  }

  /** Its member list by name. */
  view(): Map<string, Member> {
    return new Map(this.gossip.members().map((member) => [member.name, member]));
  }

  #allTags(): Record<string, string> {
    const { config, rollcall } = this.#cluster;
    return { role: 'node', id: this.id, ...(rollcall && { [config.rollcallTag]: '1' }), ...this.tags };
  }

  stateOf(name: string): Member['state'] | undefined {
    return this.view().get(name)?.state;
  }
}

function hostOfNumber(number: number): string {
  return `10.${(number >> 16) & 0xff}.${(number >> 8) & 0xff}.${number & 0xff}`;
}
