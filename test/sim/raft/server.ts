/**
 * One simulated server: the real `Server` on a simulated host, with simulated gossip and RPC.
 */

import { type ExpectedError, isExpected, messageOf } from '../../../proto/errors.ts';
import { unpackMessage } from '../../../proto/raft/encoding.ts';
import type { Entry, RaftMessage, ServerId } from '../../../proto/raft/raft.ts';
import type { Endpoint } from '../../../proto/runtime/host.ts';
import type { Logger } from '../../../proto/runtime/logger.ts';
import { DataFolder } from '../../../proto/runtime/store/data-dir.ts';
import type { ServerTags } from '../../../server/gossip-view.ts';
import type { Consensus } from '../../../server/raft/consensus/consensus.ts';
import {
  Server,
  type ServerConfig,
  type ServerTransport,
  type TransportHost,
} from '../../../server/server.ts';
import type { Applied, Fsm } from '../../../server/state/fsm/fsm.ts';
import type { SimHost } from '../machine/host.ts';
import type { VirtualProcess } from '../machine/process.ts';
import type { SeededRandom } from '../machine/random.ts';
import type { FakeGossip, FakeGossipView, FakeMember } from './network/fake-gossip.ts';
import { PeerRpc } from './network/peer-rpc.ts';
import type { RpcClient, RpcNetwork } from './network/rpc-network.ts';

export const rpcPort = 8300;

/** Callbacks for the checkers. */
export interface ServerWatch {
  /** Before the message is sent. */
  sending(server: SimServer, message: RaftMessage): void;
  /** After the message was handled. */
  received(server: SimServer, message: RaftMessage): void;
  applied(server: SimServer, entry: Entry, applied: Applied, fsm: Fsm): void;
  softState(server: SimServer, consensus: Consensus): void;
  /** After log, snapshot and events were read from disk, before anything else. */
  opened(server: SimServer, consensus: Consensus): void;
}

export interface SimServerPorts {
  readonly host: SimHost;
  readonly rpcNetwork: RpcNetwork;
  readonly gossip: FakeGossip;
  readonly random: SeededRandom;
  readonly config: ServerConfig;
  readonly watch: ServerWatch;
  readonly logger: Logger;
  /** Messages of one batch are sent separately, so they may be reordered. */
  readonly splitBatches: boolean;
  /**
   * Share of the append messages that are sent with fewer entries or none. Followers must work with every
   * correct leader, not only with ours, which always sends as much as possible.
   */
  readonly shortAppendShare: number;
  /** Duration of one turn of the event loop. */
  readonly turnMs: number;
  /** The server ended by itself, because of a disk error or a bug. */
  onHalt(server: SimServer, error: Error): void;
}

interface Running {
  readonly process: VirtualProcess;
  readonly view: FakeGossipView;
  /** Null until the data directory is open. */
  server: Server | null;
}

export class SimServer implements FakeMember {
  readonly id: ServerId;
  readonly host: SimHost;
  readonly server: ServerTags;
  readonly #ports: SimServerPorts;
  #running: Running | null = null;
  /** Called before each message is sent; may end the process. */
  onSend: (() => void) | null = null;
  /**
   * State of the last process when it ended: applied index, and first event that it had; null when events
   * were missing.
   */
  endOfLastProcess: { readonly applied: number; readonly first: number } | null = null;
  /** The current process has left the cluster. It joins again after a restart. */
  isLeaving = false;

  constructor(id: ServerId, ports: SimServerPorts) {
    this.id = id;
    this.host = ports.host;
    this.server = { rpc: { host: ports.host.site, port: rpcPort }, expect: ports.config.expect };
    this.#ports = ports;
  }

  get name(): string {
    return this.host.name;
  }

  /** Null until the server has joined a cluster. */
  get consensus(): Consensus | null {
    return this.host.up ? (this.#running?.server?.consensus ?? null) : null;
  }

  get view(): FakeGossipView | null {
    return this.host.up ? (this.#running?.view ?? null) : null;
  }

  get isLeader(): boolean {
    return this.consensus?.raftNode.isLeader ?? false;
  }

  start(): void {
    const { host, gossip } = this.#ports;
    const process = host.boot();
    this.isLeaving = false;
    const running: Running = { process, view: gossip.listen(this), server: null };
    this.#running = running;
    host.onEnd(() => this.#recordEnd(running));
    this.#run(running).catch((error: unknown) => this.#halt(process, error));
  }

  /** Leaves the cluster; resolves when the server was removed. */
  async leave(): Promise<void> {
    this.isLeaving = true;
    await this.#running?.server?.leave();
  }

  async #run(running: Running): Promise<void> {
    const { host, random, config, watch, logger, turnMs } = this.#ports;
    const { process, view } = running;
    const own = random.fork(`process ${host.starts}`);
    const disk = host.disk.ofProcess();
    const folder = await DataFolder.open('data', {
      disk,
      random: own,
      clock: process,
      nodeId: this.id,
    });
    let opened = false;
    const server = new Server({
      config,
      disk,
      folder,
      clock: process,
      random: own,
      gossip: view,
      logger,
      transport: (transportHost) => this.#transport(process, transportHost),
      defer: (run) => void process.after(turnMs, run),
      onHalt: (error) => this.#halt(process, error),
      onApplied: (entry, applied, fsm) => {
        if (process.stopped) return;
        if (!opened) noteOpened();
        watch.applied(this, entry, applied, fsm);
      },
    });
    const noteOpened = () => {
      opened = true;
      if (server.consensus !== null) watch.opened(this, server.consensus);
    };
    running.server = server;
    server.onCluster((consensus) => {
      if (process.stopped) return;
      if (!opened) noteOpened();
      consensus.raftNode.onSoftState(() => {
        if (!process.stopped) watch.softState(this, consensus);
      });
      watch.softState(this, consensus);
    });
    await server.start();
  }

  #watched(process: VirtualProcess, handlers: TransportHost['handlers']): TransportHost['handlers'] {
    const { messages } = handlers;
    const receive: (typeof messages)['raft.messages'] = (params, peer) => {
      messages['raft.messages'](params, peer);
      if (process.stopped || this.consensus === null) return;
      for (const message of params.messages) this.#ports.watch.received(this, unpackMessage(message));
    };
    return { ...handlers, messages: { ...messages, 'raft.messages': receive } };
  }

  #maybeShorten(message: RaftMessage, random: SeededRandom): RaftMessage {
    const { shortAppendShare } = this.#ports;
    if (message.type !== 'append' || shortAppendShare === 0 || !random.chance(shortAppendShare))
      return message;
    const { entries } = message;
    return { ...message, entries: entries.slice(0, random.chance(0.5) ? 0 : random.int(0, entries.length)) };
  }

  #recordEnd({ server }: Running): void {
    const consensus = server?.consensus ?? null;
    this.endOfLastProcess =
      consensus?.events.missing === null
        ? { applied: consensus.fsm.state.index, first: consensus.events.first }
        : null;
  }

  #halt(process: VirtualProcess, error: unknown): void {
    if (process.stopped) return;
    this.#ports.onHalt(this, error instanceof Error ? error : new Error(messageOf(error)));
  }

  #transport(process: VirtualProcess, { handlers, identity }: TransportHost): ServerTransport {
    const { host, rpcNetwork, watch, splitBatches } = this.#ports;
    const random = this.#ports.random.fork(`messages of process ${host.starts}`);
    const client: RpcClient = { host, site: host.site, process, peer: identity };
    const addresses = new Map<ServerId, Endpoint>();
    const rpcs = new Map<ServerId, PeerRpc>();
    // Leases must hold whatever the connections say, so most processes take every silence for a lost
    // connection.
    const reportsDisconnects = random.fork('disconnects').chance(0.7);
    let close = () => {};
    const send = (to: ServerId, given: readonly RaftMessage[]) => {
      const address = addresses.get(to);
      const messages = given.map((message) => this.#maybeShorten(message, random));
      for (const message of messages) {
        if (process.stopped) return;
        watch.sending(this, message);
        this.onSend?.();
        if (address !== undefined && splitBatches)
          rpcNetwork.sendRaftMessages(client, address, to, [message]);
      }
      if (!process.stopped && address !== undefined && !splitBatches)
        rpcNetwork.sendRaftMessages(client, address, to, messages);
    };
    return {
      peerConnections: {
        isConnected: () => !reportsDisconnects,
        setAddress: (id, address) => void addresses.set(id, address),
        forget: (id) => void addresses.delete(id),
        send,
        rpc: (to) => {
          const known = rpcs.get(to);
          if (known !== undefined) return known;
          const nowhere = { host: 'nowhere', port: 0 };
          const rpc = new PeerRpc(rpcNetwork, client, () => addresses.get(to) ?? nowhere);
          rpcs.set(to, rpc);
          return rpc;
        },
      },
      start: async () => {
        close = rpcNetwork.listen({ ...client, handlers: this.#watched(process, handlers) });
        return this.server.rpc;
      },
      agents: () => [],
      announceCluster() {},
      stop: async () => close(),
    };
  }
}

/** Whether a server may end with this error after an injected disk error. */
export function isDiskFault(error: unknown): error is ExpectedError {
  return isExpected(error, 'CANNOT_WRITE') || isExpected(error, 'DISK_DAMAGED');
}
