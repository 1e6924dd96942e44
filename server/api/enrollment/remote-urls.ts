/**
 * Collects the `remote.advertise_url` of all servers, for join tokens and for the answers to remote agents.
 * The servers ask each other, because any gossip member could announce a false URL. The last URL of a server
 * that is down stays in the list, since it may return.
 */
import { isExpected } from '../../../proto/errors.ts';
import type { ServerId } from '../../../proto/raft/raft.ts';
import type { Rpc } from '../../../proto/rpc/rpc.ts';
import type { Clock } from '../../../proto/runtime/host.ts';

export interface RemoteUrlsPorts {
  /** The URL of this server, or null if it has none. */
  readonly own: string | null;
  readonly clock: Clock;
  otherServers(): readonly ServerId[];
  rpc(server: ServerId): Pick<Rpc, 'call'>;
  onBug(error: unknown): void;
}

/**
 * Age after which `current` asks the other servers again. A URL changes only when a server is restarted or
 * added.
 */
const refreshMs = 60_000;
const timeoutMs = 2_000;

export class RemoteUrls {
  readonly #ports: RemoteUrlsPorts;
  #byServer = new Map<ServerId, string | null>();
  #urls: readonly string[];
  #askedMs = Number.NEGATIVE_INFINITY;

  constructor(ports: RemoteUrlsPorts) {
    this.#ports = ports;
    this.#urls = ports.own === null ? [] : [ports.own];
  }

  get own(): string | null {
    return this.#ports.own;
  }

  /** Returns the URLs that are known now, sorted and without duplicates. It is cheap enough for each ping. */
  current(): readonly string[] {
    if (this.#ports.clock.nowMs() - this.#askedMs >= refreshMs) this.refresh().catch(this.#ports.onBug);
    return this.#urls;
  }

  /** Asks the other servers, and then returns the same as `current`. It takes at most 2 s. */
  async refresh(): Promise<readonly string[]> {
    const { clock, otherServers, own } = this.#ports;
    this.#askedMs = clock.nowMs();
    const asked = otherServers().map(async (id) => [id, await this.#urlOf(id)] as const);
    this.#byServer = new Map(await Promise.all(asked));
    this.#urls = [...new Set([own, ...this.#byServer.values()])].filter((url) => url !== null).sort();
    return this.#urls;
  }

  async #urlOf(id: ServerId): Promise<string | null> {
    try {
      return (await this.#ports.rpc(id).call('server.remoteUrl', {}, { timeoutMs })).url;
    } catch (error) {
      if (!isExpected(error)) throw error;
      return this.#byServer.get(id) ?? null;
    }
  }
}
