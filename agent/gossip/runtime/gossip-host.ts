/**
 * Runs the gossip core with real sockets, files and clock, and connects it to the main thread through a
 * `ThreadChannel`.
 */

import { lookup } from 'node:dns/promises';
import { isIP } from 'node:net';
import { messageOf } from '../../../proto/errors.ts';
import { keyFromBase64, keyToBase64 } from '../../../proto/gossip/encryption.ts';
import { parseAddress } from '../../../proto/parse/address.ts';
import { RealDisk } from '../../../proto/runtime/disk/disk.ts';
import { FallbackDisk } from '../../../proto/runtime/disk/fallback-disk.ts';
import type { Clock, Disk, Endpoint, Random } from '../../../proto/runtime/host.ts';
import { hostClock } from '../../../proto/runtime/host-clock.ts';
import { hostRandom } from '../../../proto/runtime/host-random.ts';
import { RefusalLog } from '../../../proto/runtime/listeners/refusal-log.ts';
import { type GossipConfig, gossipProfiles } from '../core/config.ts';
import type { ErrorGuard } from '../core/error-guard.ts';
import { Gossip } from '../core/gossip.ts';
import type { GossipEvent } from '../core/gossip-event.ts';
import type { Keyring } from '../core/keyring.ts';
import type { JoinResult } from '../core/membership.ts';
import type { ClockTimes, SnapshotContent } from '../core/serf/snapshot.ts';
import { withJoinAdvice } from './join-advice.ts';
import { loadKeyring, ringOf, saveKeyring } from './keyring-file.ts';
import { SerfSnapshotFile } from './serf-snapshot-file.ts';
import {
  type FromThread,
  type GossipCalls,
  type GossipKeys,
  type GossipSettings,
  invitationPrefix,
  type KeyringCopy,
  reportingGuard,
  serializeError,
  type ThreadChannel,
  type ToThread,
} from './thread-messages.ts';
import { Transport, type TransportOptions } from './transport.ts';

/**
 * Maximum number of members from the Serf snapshot that the agent tries to join after a restart. One
 * successful join is enough to learn about the rest.
 */
const rejoinTriesMax = 8;
/** Maximum number of received gossip queries that wait for the main thread's response. */
const openQueriesMax = 256;

/**
 * If the gossip thread was blocked for at least this long, that is reported to the main thread. Shorter
 * pauses are only counted.
 */
const stallReportMs = 1_000;

export type GossipTransport = Pick<Transport, 'local' | 'send' | 'exchange' | 'close' | 'counters'>;

export interface GossipHostPorts {
  readonly clock: Clock;
  readonly random: Random;
  readonly disk: Disk;
  openTransport(options: TransportOptions): Promise<GossipTransport>;
}

interface HostParts {
  readonly channel: ThreadChannel<FromThread, ToThread>;
  readonly settings: GossipSettings;
  readonly config: GossipConfig;
  readonly ports: GossipHostPorts;
  readonly keyring: Keyring;
  readonly transport: GossipTransport;
  readonly refusals: RefusalLog;
  readonly snapshot: SerfSnapshotFile | null;
}

export class GossipHost {
  readonly #parts: HostParts;
  readonly #gossip: Gossip;
  readonly #openQueries = new Map<number, (payload: Uint8Array) => void>();
  readonly #guard: ErrorGuard;
  #queries = 0;
  #postedKeys: GossipKeys;
  #saving: Promise<void> = Promise.resolve();

  constructor(parts: HostParts, lastClocks: ClockTimes | null) {
    const { settings, config, keyring, transport, ports } = parts;
    const { name, tags, label, advertise } = settings;
    this.#parts = parts;
    this.#postedKeys = [...keyring.keys];
    this.#guard = reportingGuard(settings, (message) => parts.channel.post({ message }));
    this.#gossip = new Gossip({
      name,
      tags,
      label,
      config,
      keyring,
      guard: this.#guard,
      afterKeysSaved: (onSaved) => void this.#keysSaved().then(() => this.#guard(onSaved)),
      clock: ports.clock,
      random: ports.random,
      advertise: { host: advertise.host, port: advertise.port || transport.local.port },
      send: transport.send,
      streams: transport,
      onEvent: (event) => this.#onEvent(event),
      ...(lastClocks === null ? {} : { lastClocks }),
    });
  }

  /**
   * Starts gossip and posts `ready` or `failed` to the main thread. Gossip then runs until the main thread
   * calls `stop`.
   */
  static async start(
    channel: ThreadChannel<FromThread, ToThread>,
    settings: GossipSettings,
    ports: GossipHostPorts = hostPorts(),
  ): Promise<GossipHost | null> {
    try {
      const host = await GossipHost.#open(channel, settings, ports);
      channel.onMessage((message) => host.#receive(message));
      return host;
    } catch (error) {
      channel.post({ failed: serializeError(error) });
      return null;
    }
  }

  static async #open(
    channel: ThreadChannel<FromThread, ToThread>,
    settings: GossipSettings,
    ports: GossipHostPorts,
  ): Promise<GossipHost> {
    const config = {
      ...gossipProfiles[settings.profile],
      ...settings.config,
      isEnrolled: settings.isEnrolled,
    };
    const keyring = await loadKeyring(ports.disk, settings.keyringPath, settings.keys);
    let host: GossipHost | null = null;
    const opened = await openSnapshot(channel, ports, settings.snapshotPath, () => host!.#gossip.clocks());
    const warn = (message: string) => channel.post({ message: { kind: 'refused', message } });
    const refusals = new RefusalLog(ports.clock, { warn }, { what: 'connections on ports.serf_lan' });
    let invitedMs = Number.NEGATIVE_INFINITY;
    const transport = await ports.openTransport({
      bind: settings.bind,
      streamTimeoutMs: config.streamTimeoutMs,
      onPacket: (from, packet) => {
        if (!settings.isEnrolled || !isInvitation(packet)) host?.gossip.receivePacket(from, packet);
        else if (ports.clock.nowMs() - invitedMs >= invitationIntervalMs) {
          invitedMs = ports.clock.nowMs();
          channel.post({ message: { kind: 'invitation', text: Buffer.from(packet).toString() } });
        }
      },
      onStream: (from) => host!.#gossip.acceptStream(from),
      onRefused: (source, text) => refusals.add(source, text),
    });
    const parts = {
      channel,
      settings,
      config,
      ports,
      keyring,
      transport,
      refusals,
      snapshot: opened?.file ?? null,
    };
    try {
      host = new GossipHost(parts, opened?.content.clocks ?? null);
    } catch (error) {
      await transport.close();
      throw error;
    }
    host.#gossip.start();
    channel.post({ ready: { local: transport.local, self: host.#gossip.self(), ring: copyOf(keyring) } });
    if (opened !== null) host.#rejoin(opened.content);
    return host;
  }

  get gossip(): Gossip {
    return this.#gossip;
  }

  readonly #handlers: GossipCalls = {
    join: (addresses) => this.#join(addresses),
    leave: async ({ forGood }) => {
      await new Promise<void>((resolve) => this.#gossip.leave(resolve));
      if (forGood) this.#parts.snapshot?.noteLeave();
    },
    forceLeave: async (name, { prune }) => this.#gossip.forceLeave(name, prune),
    setTags: (tags) => new Promise<void>((resolve) => this.#gossip.setTags(tags, resolve)),
    fireEvent: async ({ name, payload, coalesce }) => this.#gossip.fireEvent(name, payload, coalesce),
    ping: (name, { host, port }) =>
      new Promise((resolve) =>
        this.#gossip.ping(name, { host, port: port || this.#parts.settings.defaultPort }, resolve),
      ),
    probe: async (name) => this.#gossip.probe(name),
    limitMembers: async (max) => this.#gossip.limitMembers(max),
    query: (request) => new Promise((resolve) => this.#gossip.query(request, { onDone: resolve })),
    keys: async (operation, key) => {
      const raw = operation === 'list' ? new Uint8Array(0) : keyFromBase64(key);
      return await new Promise((resolve) => this.#gossip.keys(operation, raw, resolve));
    },
    changeKeyring: async ({ operation, key, version, server }) => {
      this.#parts.keyring.change(operation, keyFromBase64(key), version);
      this.#onKeysChanged(`the server ${server}`);
      await this.#keysSaved();
    },
    replaceKeyring: async (keys, version, server) => {
      this.#parts.keyring.replaceWith(ringOf(keys, version));
      this.#onKeysChanged(`the server ${server}`);
    },
    coordinates: async () => this.#gossip.coordinates(),
    stats: async () => ({ ...this.#gossip.stats(), ...this.#parts.transport.counters }),
    stop: () => this.#stop(),
  };

  #receive(message: ToThread): void {
    if ('responseTo' in message) {
      const respond = this.#openQueries.get(message.responseTo);
      this.#openQueries.delete(message.responseTo);
      const { payload } = message;
      if (payload !== null) this.#guard(() => respond?.(payload));
      return;
    }
    const { id, call, args } = message;
    const handle = this.#handlers[call] as (...args: unknown[]) => Promise<unknown>;
    handle(...args).then(
      (result) => this.#parts.channel.post({ id, result, isUrgent: call === 'ping' }),
      (error: unknown) => this.#parts.channel.post({ id, error: serializeError(error) }),
    );
  }

  #onEvent(event: GossipEvent): void {
    const { channel, snapshot } = this.#parts;
    switch (event.kind) {
      case 'change':
        snapshot?.note(event.change);
        channel.post({ change: event.change });
        break;
      case 'member':
        channel.post({ member: event.member });
        break;
      case 'user-event':
        snapshot?.noteTime();
        channel.post({ userEvent: event.event });
        break;
      case 'query':
        this.#onQuery(event);
        break;
      case 'stall':
        if (event.stallMs >= stallReportMs) channel.post({ message: event });
        break;
      case 'keys-changed':
        this.#onKeysChanged(event.by === '' ? 'a gossip query' : `a gossip query in the name of ${event.by}`);
        break;
      default:
        channel.post({ message: event });
    }
  }

  #onQuery({ query, respond }: GossipEvent & { kind: 'query' }): void {
    this.#queries += 1;
    this.#openQueries.delete(this.#queries - openQueriesMax);
    this.#openQueries.set(this.#queries, respond);
    const payload = query.payload?.slice() ?? new Uint8Array(0);
    this.#parts.channel.post({ query: this.#queries, name: query.name, payload, from: query.sourceNode });
  }

  async #join(addresses: readonly string[]): Promise<JoinResult> {
    const targets = await Promise.all(addresses.map((address) => this.#resolve(address)));
    const endpoints = targets.flatMap((target) => target.endpoints);
    const errors = await new Promise<readonly (string | null)[]>((resolve) =>
      this.#gossip.join(endpoints, resolve),
    );
    const failures: { address: string; message: string }[] = [];
    let next = 0;
    for (const { address, endpoints: own, failure } of targets) {
      const results = errors.slice(next, next + own.length);
      next += own.length;
      // If a host name has several addresses, one successful join is enough.
      if (results.includes(null)) continue;
      const message = failure ?? results[0] ?? 'the name has no address';
      failures.push({
        address,
        message: own[0] === undefined ? message : withJoinAdvice(message, own[0].port, this.#parts.settings),
      });
    }
    return { joined: addresses.length - failures.length, failures };
  }

  async #resolve(
    address: string,
  ): Promise<{ address: string; endpoints: Endpoint[]; failure: string | null }> {
    try {
      const { host, port } = parseAddress(address, this.#parts.settings.defaultPort);
      if (isIP(host) !== 0) return { address, endpoints: [{ host, port }], failure: null };
      const found = await lookup(host, { all: true });
      return { address, endpoints: found.map((entry) => ({ host: entry.address, port })), failure: null };
    } catch (error) {
      return { address, endpoints: [], failure: messageOf(error) };
    }
  }

  #rejoin({ alive }: SnapshotContent): void {
    const { settings, ports } = this.#parts;
    const others = [...alive].filter(([name]) => name !== settings.name).map(([, endpoint]) => endpoint);
    const some = others
      .map((endpoint) => ({ endpoint, order: ports.random.unit() }))
      .sort((a, b) => a.order - b.order)
      .slice(0, rejoinTriesMax);
    if (some.length > 0) {
      this.#gossip.join(
        some.map(({ endpoint }) => endpoint),
        () => {},
      );
    }
  }

  #onKeysChanged(source: string): void {
    const { ports, keyring, channel, settings } = this.#parts;
    const [before, ring] = [this.#postedKeys, copyOf(keyring)];
    this.#postedKeys = ring.keys;
    channel.post({ ring });
    if (before.map(keyToBase64).join() !== ring.keys.map(keyToBase64).join())
      channel.post({ message: { kind: 'keyring-changed', before, after: ring.keys, source } });
    const path = settings.keyringPath;
    if (path === null) return;
    this.#saving = this.#saving
      .then(() => saveKeyring(ports.disk, path, keyring))
      .catch((error: unknown) => {
        const message = `cannot write the gossip keyring ${path}: ${messageOf(error)}`;
        channel.post({ message: { kind: 'disk', message } });
      });
  }

  /** Resolves when the keyring file has all changes so far, or when the disk has failed or hangs. */
  #keysSaved(): Promise<void> {
    return this.#parts.ports.disk.unlessHanging?.(this.#saving) ?? this.#saving;
  }

  async #stop(): Promise<void> {
    this.#gossip.stop();
    await this.#parts.snapshot?.close();
    await this.#saving;
    await this.#parts.transport.close();
    this.#parts.refusals.endPeriod();
  }
}

function copyOf({ keys, version }: Keyring): KeyringCopy {
  return { keys: [...keys], version };
}

function hostPorts(): GossipHostPorts {
  const clock = hostClock();
  return {
    clock,
    random: hostRandom(),
    // Nothing listens for this disk's errors, because the main thread already reports disk problems.
    disk: new FallbackDisk(new RealDisk(), clock, 'the gossip files'),
    openTransport: (options) => Transport.open(options),
  };
}

async function openSnapshot(
  channel: ThreadChannel<FromThread, ToThread>,
  { disk, clock }: GossipHostPorts,
  path: string | null,
  clocks: () => SnapshotContent['clocks'],
) {
  if (path === null) return null;
  const onError = (message: string) => channel.post({ message: { kind: 'disk', message } });
  try {
    return await SerfSnapshotFile.open({ disk, clock, path, clocks, onError });
  } catch (error) {
    onError(`cannot open the gossip snapshot ${path}: ${messageOf(error)}`);
    return null;
  }
}

/** Anybody can send invitations, so the main thread gets at most one in this time. */
const invitationIntervalMs = 100;
const invitationBytesMax = 256;
const invitationStart = Buffer.from(invitationPrefix);

function isInvitation(packet: Uint8Array): boolean {
  return packet.length <= invitationBytesMax && invitationStart.every((byte, at) => packet[at] === byte);
}
