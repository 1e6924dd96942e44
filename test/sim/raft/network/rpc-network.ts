/**
 * Simulated RPC. Raft messages are sent as datagrams, which the network may lose, duplicate and reorder,
 * although real ones use TCP: Raft must tolerate it.
 */
import { ExpectedError } from '../../../../proto/errors.ts';
import type { RaftMessage, ServerId } from '../../../../proto/raft/raft.ts';
import { dialTimeoutMs } from '../../../../proto/rpc/client.ts';
import type { Endpoint } from '../../../../proto/runtime/host.ts';
import type { SimHost } from '../../machine/host.ts';
import type { SeededRandom } from '../../machine/random.ts';
import {
  type ConnectionEnd,
  type ConnectionEnvironment,
  type ServerEnd,
  SimConnection,
} from './rpc-connection.ts';

export interface RpcClient extends ConnectionEnd {
  readonly host: SimHost;
}

export interface RpcServer extends ServerEnd {
  readonly host: SimHost;
}

interface OpenConnection {
  readonly connection: SimConnection;
  readonly client: RpcClient;
  readonly server: RpcServer;
  /** Time without contact after which both sides close the connection. */
  readonly timeoutMs: number;
  silentMs: number;
}

/** Interval of the keepalive checks. */
const keepaliveMs = 1_000;
/** Range of the keepalive timeout, chosen for each connection. In production it is 20 s. */
const connectionTimeout = { minMs: 4_000, maxMs: 20_000 };

export class RpcNetwork {
  readonly #environment: ConnectionEnvironment;
  readonly #random: SeededRandom;
  readonly #servers = new Map<string, RpcServer>();
  #connections: OpenConnection[] = [];

  constructor(environment: ConnectionEnvironment, random: SeededRandom) {
    this.#environment = environment;
    this.#random = random;
    this.#scheduleKeepalive();
  }

  /** The server accepts connections until its process ends or the returned function is called. */
  listen(server: RpcServer): () => void {
    this.#servers.set(server.site, server);
    const close = () => {
      if (this.#servers.get(server.site) === server) this.#servers.delete(server.site);
    };
    server.host.onEnd(close);
    return close;
  }

  /** Rejects with CONNECTION_LOST when no server accepts the connection in time. */
  dial(client: RpcClient, to: Endpoint, signal?: AbortSignal): Promise<SimConnection> {
    const { network } = this.#environment;
    return new Promise((resolve, reject) => {
      const abort = () => reject(new ExpectedError('STOPPING'));
      const refuse = (why: string) => {
        timer.cancel();
        signal?.removeEventListener('abort', abort);
        reject(new ExpectedError('CONNECTION_LOST', `${to.host}: ${why}`));
      };
      const timer = client.process.after(dialTimeoutMs, () => refuse('no answer'));
      signal?.addEventListener('abort', abort, { once: true });
      const back = (run: () => void) =>
        network.deliverAfter(to.host, client.site, network.streamDelayMs(), () =>
          client.process.deliver(run),
        );
      network.deliverAfter(client.site, to.host, network.streamDelayMs(), () => {
        const server = this.#servers.get(to.host);
        if (server === undefined) return back(() => refuse('connection refused'));
        server.process.deliver(() =>
          back(() => {
            timer.cancel();
            signal?.removeEventListener('abort', abort);
            if (server.process.stopped) refuse('connection reset');
            else if (!signal?.aborted) resolve(this.#connect(client, server));
          }),
        );
      });
    });
  }

  sendRaftMessages(from: RpcClient, to: Endpoint, toId: ServerId, messages: readonly RaftMessage[]): void {
    const { clock, network, trace } = this.#environment;
    const peer = from.peer();
    network.sendUnreliably(from.site, to.host, () => {
      const server = this.#servers.get(to.host);
      if (server === undefined || server.peer().nodeId !== toId) return;
      trace.mix(Math.round(clock.nowMs() * 1_000) | 0);
      for (const message of messages) trace.mixText(message.type);
      server.process.deliver(() => server.handlers.messages['raft.messages']({ messages }, peer));
    });
  }

  #connect(client: RpcClient, server: RpcServer): SimConnection {
    const connection = new SimConnection(this.#environment, client, server);
    const timeoutMs = this.#random.between(connectionTimeout.minMs, connectionTimeout.maxMs);
    this.#connections.push({ connection, client, server, timeoutMs, silentMs: 0 });
    const { network } = this.#environment;
    // A running host resets the connections of a process that has ended.
    server.host.onEnd(() =>
      network.deliverAfter(server.site, client.site, network.streamDelayMs(), () => connection.closeClient()),
    );
    client.host.onEnd(() =>
      network.deliverAfter(client.site, server.site, network.streamDelayMs(), () => connection.closeServer()),
    );
    return connection;
  }

  #scheduleKeepalive(): void {
    this.#environment.clock.after(keepaliveMs, () => {
      for (const open of this.#connections) this.#checkKeepalive(open);
      this.#connections = this.#connections.filter(({ connection }) => !connection.isClosed);
      this.#scheduleKeepalive();
    });
  }

  #checkKeepalive(open: OpenConnection): void {
    const { connection, client, server } = open;
    const { network } = this.#environment;
    const reached = network.reaches(client.site, server.site) && network.reaches(server.site, client.site);
    if (reached && (client.process.stopped || server.process.stopped)) void connection.close();
    open.silentMs = reached ? 0 : open.silentMs + keepaliveMs;
    if (open.silentMs >= open.timeoutMs) void connection.close();
  }
}
