/**
 * A server of the whole system whose Raft node the checkers watch. Its Raft messages are lost, duplicated,
 * reordered and shortened, although they travel over TCP: Raft must tolerate that.
 */
import type { Membership, RaftMessage, ServerId } from '../../../proto/raft/raft.ts';
import type { Consensus } from '../../../server/raft/consensus/consensus.ts';
import type { WatchedServer } from '../checkers/raft.ts';
import type { SimHost } from '../machine/host.ts';
import type { VirtualProcess } from '../machine/process.ts';
import type { SeededRandom } from '../machine/random.ts';
import type { SystemHost } from '../system/host.ts';
import type { RaftCluster } from './cluster.ts';
import { type ConsensusHook, consensusHooks } from './consensus-hook.ts';

export class RaftServer {
  readonly agent: SystemHost;
  readonly host: SimHost;
  /** '' until the server has joined a cluster for the first time. */
  id: ServerId = '';
  /** Null while the server is down or in no cluster. */
  consensus: Consensus | null = null;
  /** Called before each message is sent; may end the process. */
  onSend: (() => void) | null = null;
  /** The current process has left the cluster. It joins again after a restart. */
  isLeaving = false;
  readonly #cluster: RaftCluster;
  readonly #random: SeededRandom;
  /** The applied index and the first event of the last process at its end; null if events were missing. */
  #lastEnd: { readonly applied: number; readonly first: number } | null = null;

  constructor(cluster: RaftCluster, agent: SystemHost) {
    this.agent = agent;
    this.host = agent.host;
    this.#cluster = cluster;
    this.#random = cluster.random.fork(`messages of ${agent.name}`);
    agent.programs = [];
    agent.onStart = (process) => {
      this.isLeaving = false;
      consensusHooks.set(process, this.#hook(process));
      this.host.onEnd(() => this.#noteEnd());
    };
  }

  get name(): string {
    return this.host.name;
  }

  get isLeader(): boolean {
    return this.consensus?.raftNode.isLeader ?? false;
  }

  start(): void {
    this.agent.start();
  }

  #hook(process: VirtualProcess): ConsensusHook {
    const cluster = this.#cluster;
    const { turnMs, consensus: limits } = cluster.configuration;
    return async (ports, open) => {
      // Leases must hold whatever the connections say, so most processes take every silence for a lost
      // connection.
      const distrustsConnections = this.#random.chance(0.7);
      const consensus = await open(
        {
          ...ports,
          ...(distrustsConnections && { isDisconnected: () => true }),
          defer: (run) => void process.after(turnMs, run),
          send: (to, given) => {
            const messages = given.map((message) => this.#maybeShorten(message));
            for (const message of messages) {
              if (process.stopped) return;
              cluster.raft.sending(watched, message);
              this.onSend?.();
            }
            // TCP would deliver them when the link is repaired.
            if (!process.stopped && !this.#isCutOffFrom(to)) ports.send(to, messages);
          },
          onApplied: (entry, applied, fsm) => {
            if (process.stopped) return;
            cluster.raft.applied(watched, entry);
            cluster.applied(this, entry, applied, fsm);
            ports.onApplied?.(entry, applied, fsm);
          },
        },
        limits,
      );
      const watched = new WatchedProcess(ports.id, consensus);
      if (!process.stopped) this.#watch(process, consensus, watched);
      return consensus;
    };
  }

  #watch(process: VirtualProcess, consensus: Consensus, watched: WatchedProcess): void {
    const cluster = this.#cluster;
    const { raftNode } = consensus;
    this.id = watched.id;
    this.consensus = consensus;
    this.#checkDisk(consensus);
    cluster.raft.opened(watched);
    raftNode.onSoftState(({ role, term }) => {
      if (process.stopped || role !== 'leader') return;
      cluster.note(`${this.name} is leader in term ${term}`);
      cluster.raft.elected(watched);
    });
    const receive = raftNode.receive.bind(raftNode);
    const read = (messages: readonly RaftMessage[]) => {
      receive(messages);
      if (!process.stopped) for (const message of messages) cluster.raft.received(watched, message);
    };
    raftNode.receive = (messages) => {
      const sender = cluster.servers.find(({ id }) => id === messages[0]?.from);
      if (sender === undefined) return;
      for (const batch of cluster.configuration.splitBatches ? messages.map((each) => [each]) : [messages])
        cluster.network.sendUnreliably(sender.host.site, this.host.site, () =>
          process.deliver(() => read(batch)),
        );
    };
  }

  #isCutOffFrom(id: ServerId): boolean {
    const other = this.#cluster.servers.find((server) => server.id === id);
    return other !== undefined && !this.#cluster.network.reaches(this.host.site, other.host.site);
  }

  #maybeShorten(message: RaftMessage): RaftMessage {
    const random = this.#random;
    if (message.type !== 'append' || !random.chance(this.#cluster.configuration.shortAppendShare))
      return message;
    const { entries } = message;
    return { ...message, entries: entries.slice(0, random.chance(0.5) ? 0 : random.int(0, entries.length)) };
  }

  #noteEnd(): void {
    const { consensus } = this;
    this.consensus = null;
    this.#lastEnd =
      consensus?.events.missing === null
        ? { applied: consensus.fsm.state.index, first: consensus.events.first }
        : null;
  }

  /** The simulated disks never change synced data, so damage that a server finds is a fault of the program. */
  #checkDisk({ storage, events, snapshots }: Consensus): void {
    const { violations } = this.#cluster;
    const found = [storage.damage, ...events.damage, ...snapshots.damage].find((damage) => damage !== null);
    violations.check(
      found === undefined,
      'sound disk',
      () => `${this.name} found damage: ${JSON.stringify(found)}`,
    );
    // Events may be missing only if a snapshot of another server has replaced them.
    const { missing } = events;
    const last = this.#lastEnd;
    if (missing === null || last === null) return;
    violations.check(
      missing.to < last.first || (storage.snapshot()?.index ?? 0) > last.applied,
      'sound disk',
      () => `${this.name} had all events from ${last.first} on and now misses ${JSON.stringify(missing)}`,
    );
  }
}

/** One process of a server, for the Raft checker. */
class WatchedProcess implements WatchedServer {
  readonly id: string;
  readonly log: Consensus['storage'];
  readonly #raftNode: Consensus['raftNode'];

  constructor(id: string, { storage, raftNode }: Consensus) {
    this.id = id;
    this.log = storage;
    this.#raftNode = raftNode;
  }

  get role(): string {
    return this.#raftNode.softState.role;
  }

  get term(): number {
    return this.#raftNode.softState.term;
  }

  get commit(): number {
    return this.#raftNode.status().commit;
  }

  get membership(): Membership {
    return this.#raftNode.status().membership;
  }
}
