/**
 * How a remote agent finds and dials the servers. It tries the URLs that the servers have sent, and then always
 * `remote.urls`. Its pings also show when its own network was down.
 */
import { isDeepStrictEqual } from 'node:util';
import { hashOfUrls, pingMsMax } from '../../../proto/remote/ping.ts';
import type { RpcConnection } from '../../../proto/rpc/client.ts';
import type { RpcMethod } from '../../../proto/rpc/rpc.ts';
import type { StoredValue } from '../../../proto/runtime/host.ts';
import type { SearchPace } from '../servers/search.ts';
import { type LinkPorts, ServerLink } from '../servers/server-link.ts';
import type { LinkedServer, NewConnection, PingAnswer, ServerSource } from '../servers/server-source.ts';
import { Pinger } from './pinger.ts';

export interface RemoteServersPorts extends LinkPorts {
  readonly failedAfterMs: number;
  readonly urls: readonly string[];
  /** Keeps the URLs that the servers have sent across a restart. */
  readonly sentUrls: StoredValue<readonly string[]>;
  /** Dials, and performs the handshake. Rejects with an error whose message names the URL. */
  connect(url: string, signal: AbortSignal): Promise<RpcConnection>;
  /** See `AntiEntropy.isDelayed`. */
  isSyncDelayed(): boolean;
  /** Called when the link works again. `sinceMs` is when it last worked before, on the monotonic clock. */
  onReturn?(sinceMs: number): void;
}

/** These calls say how things are right now, and their callers repeat them. So they wait for no connection. */
const currentReports: readonly RpcMethod[] = ['cron.ping', 'targets.report', 'site.lease', 'remote.ping'];

export class RemoteServers implements ServerSource<RpcConnection> {
  readonly link: ServerLink<RpcConnection>;
  /** The time between two pings, and the longest delay between two attempts to connect. */
  readonly pingMs: number;
  readonly extraTimeoutMs: number;
  readonly hasSharedAddresses = true;
  readonly #ports: RemoteServersPorts;
  #pinger: Pinger | undefined;
  /** The `spreadMs` of the last answer to a ping. */
  #spreadMs = 0;
  /** When the link last had a sign that the network is down, on the monotonic clock. */
  #outageMs = Number.NEGATIVE_INFINITY;
  /** When the current connection last answered a ping, on the monotonic clock. */
  #workedMs: number;

  constructor(ports: RemoteServersPorts) {
    this.#ports = ports;
    this.pingMs = Math.min(pingMsMax, ports.failedAfterMs / 6);
    this.extraTimeoutMs = this.pingMs / 2;
    this.#workedMs = ports.clock.nowMs();
    this.link = new ServerLink(ports, this);
  }

  /** Looks for a new connection until the current one answers. Call it when that one is probably lost. */
  doubt(): void {
    if (this.link.connection !== undefined) this.#pinger?.doubt();
    this.link.connectNow();
  }

  /**
   * Makes sure that the servers can be reached right now, and rejects otherwise. Resolves with the last time
   * at which they could not, on the monotonic clock.
   */
  async lastOutageMs(): Promise<number> {
    await this.ping((await this.link.acquire('remote.ping')).connection);
    return this.#outageMs;
  }

  known(): readonly LinkedServer[] {
    return [...new Set(this.addresses().flat())].map((address) => ({ name: '', address }));
  }

  addresses(): ReadonlyArray<readonly string[]> {
    return [this.#ports.sentUrls.read() ?? [], this.#ports.urls];
  }

  /**
   * The attempts do not become rarer: the other servers may elect a leader at any time, and behind a shared URL
   * the agent then needs several attempts to find them before its host fails.
   */
  pace(): SearchPace {
    return { firstMs: this.pingMs, maxMs: this.pingMs, hasDeadline: true };
  }

  /** The agent is back before half of `failed_after`, because the servers then begin to judge its site. */
  idleMsMax({ receivedMs }: RpcConnection): number {
    const { clock, failedAfterMs } = this.#ports;
    const leftMs = receivedMs + (failedAfterMs - this.pingMs / 2) / 2 - clock.nowMs();
    return Math.max(this.pingMs, Math.min(this.#spreadMs, leftMs));
  }

  shouldWait(method: RpcMethod, failedForMs: number | undefined): boolean {
    return failedForMs === undefined && !currentReports.includes(method);
  }

  noServersReason(lastFailure: string): string {
    return lastFailure || 'this remote agent is connecting';
  }

  connect(url: string, signal: AbortSignal): Promise<RpcConnection> {
    return this.#ports.connect(url, signal);
  }

  async ping(connection: RpcConnection): Promise<PingAnswer> {
    const { clock, sentUrls, isSyncDelayed } = this.#ports;
    const sentMs = clock.nowMs();
    const params = {
      urls: hashOfUrls(sentUrls.read() ?? []),
      ...(isSyncDelayed() && { isSyncDelayed: true }),
    };
    const isCurrent = () => connection === this.link.connection;
    // The empty token saves bytes.
    const answer = await connection
      .call('remote.ping', params, { token: '', timeoutMs: 4 * this.pingMs })
      .finally(() => {
        if (isCurrent() && clock.nowMs() - sentMs > this.pingMs / 2) this.#outageMs = clock.nowMs();
      });
    if (answer.urls !== undefined && !isDeepStrictEqual(answer.urls, sentUrls.read()))
      sentUrls.write(answer.urls);
    this.#spreadMs = answer.spreadMs ?? 0;
    if (isCurrent()) this.#noteWorking();
    return answer;
  }

  monitor({ connection, answer, endsOutage, onChange }: NewConnection<RpcConnection>): Pinger {
    const { clock } = this.#ports;
    if (endsOutage) this.#outageMs = clock.nowMs();
    this.#noteWorking();
    const receivedMs = () => connection.receivedMs;
    const ping = () => this.ping(connection);
    this.#pinger = new Pinger({ clock, intervalMs: this.pingMs, receivedMs, ping, onChange }, answer);
    return this.#pinger;
  }

  #noteWorking(): void {
    if (this.#outageMs > this.#workedMs) this.#ports.onReturn?.(this.#workedMs);
    this.#workedMs = this.#ports.clock.nowMs();
  }
}
