/**
 * Limits what callers can take from a listener before they have authenticated: connections, connections from one address, and bytes in
 * memory. A full budget never refuses the new connection, because a flood would then keep everybody out. It closes an old one, of the
 * address that takes the most. An honest caller authenticates within moments, and no longer counts from then on.
 */
import { isIPv6, type Socket } from 'node:net';
import type { Endpoint } from '../host.ts';
import { formatAddress } from '../text/address.ts';

export interface BudgetLimits {
  /** One address may have three quarters of them. */
  readonly connectionsMax: number;
  /** For all connections together. */
  readonly bytesMax: number;
}

/** Gets each connection that a listener has closed. The same `source` means a repetition; `text` is a line for the log. */
export type OnRefused = (source: string, text: string) => void;

/** A connection in a budget. After it has left the budget, its methods do nothing. */
export interface BudgetedConnection {
  /** Whether the budget has closed the connection, and has reported that. */
  readonly isEvicted: boolean;
  /** Counts `bytes` more bytes of memory, or fewer if it is negative. This may close any connection, also this one. */
  hold(bytes: number): void;
  /** Takes the connection out of the budget, because the caller has authenticated. */
  release(): void;
  /** Closes the connection, and reports the reason. */
  evict(reason: string): void;
  /**
   * Calls `start` when there is room for the memory of TLS, and never if the connection is closed before. `received` are the bytes
   * that were read so far; they are put back into the socket.
   */
  queueForTls(received: Buffer, start: () => void): void;
}

/** About the memory of a TLS connection in OpenSSL and Node.js. A budget of 16 MiB has room for 224. */
const tlsBytes = 64 * 1024;
/** The rest of the budget is for the ClientHellos that wait. Otherwise each of them would close a handshake that has just begun. */
const tlsShare = 7 / 8;
/** A TLS connection has this time to authenticate before it is closed for one that waits. Otherwise none of a large burst would finish. */
const tlsGraceMs = 2_000;
/** A caller sends only its ClientHello, of 2 KiB or so, before it gets an answer. */
const clientHelloBytesMax = 16 * 1024;

interface Source {
  readonly name: string;
  /** Oldest first. */
  readonly entries: Set<Entry>;
  bytes: number;
}

interface Entry {
  readonly key: string;
  readonly socket: Socket;
  readonly remote: Endpoint;
  readonly source: Source;
  readonly connection: BudgetedConnection & { isEvicted: boolean };
  bytes: number;
  tlsSinceMs: number;
}

export class ConnectionBudget {
  readonly #limits: () => BudgetLimits;
  readonly #onEvicted: (remote: Endpoint, reason: string) => void;
  /** By `connectionKey`, oldest first. */
  readonly #entries = new Map<string, Entry>();
  readonly #sources = new Map<string, Source>();
  /** Both oldest first. The value starts the handshake. */
  readonly #waitingForTls = new Map<Entry, () => void>();
  readonly #withTls = new Set<Entry>();
  #tlsTimer: NodeJS.Timeout | undefined;
  #bytes = 0;

  /** `limits` is called each time, because a reload may change them. */
  constructor(limits: () => BudgetLimits, onEvicted: (remote: Endpoint, reason: string) => void) {
    this.#limits = limits;
    this.#onEvicted = onEvicted;
  }

  /** Counts an accepted socket until it closes or is released. */
  add(socket: Socket): BudgetedConnection {
    const remote = { host: socket.remoteAddress ?? '', port: socket.remotePort ?? 0 };
    const name = sourceOf(remote.host);
    const key = connectionKey(socket);
    // The kernel reuses the addresses only of a connection that has ended.
    const ended = this.#entries.get(key);
    if (ended !== undefined) this.#close(ended);
    this.#makeRoomForConnection(name);
    const source = this.#sources.get(name) ?? { name, entries: new Set(), bytes: 0 };
    const connection: Entry['connection'] = {
      isEvicted: false,
      hold: (bytes) => this.#hold(entry, bytes),
      evict: (reason) => this.#evict(entry, reason),
      release: () => this.#remove(entry),
      queueForTls: (received, start) => this.#queueForTls(entry, received, start),
    };
    const entry: Entry = { key, socket, remote, source, connection, bytes: 0, tlsSinceMs: 0 };
    this.#sources.set(name, source);
    this.#entries.set(key, entry);
    source.entries.add(entry);
    socket.once('close', connection.release);
    return connection;
  }

  /** Finds the connection of a socket, or of the TLS socket on top of it. Undefined if it has left the budget. */
  find(socket: Socket): BudgetedConnection | undefined {
    return this.#entries.size === 0 ? undefined : this.#entries.get(connectionKey(socket))?.connection;
  }

  /** Closes all connections that are still in the budget. */
  closeAll(): void {
    for (const entry of this.#entries.values()) this.#close(entry);
  }

  #makeRoomForConnection(name: string): void {
    const { connectionsMax } = this.#limits();
    const own = this.#sources.get(name)?.entries;
    if (own !== undefined && own.size >= connectionsMax * 0.75) {
      this.#evict(first(own), `its address has ${own.size} connections that have not authenticated`);
    } else if (this.#entries.size >= connectionsMax) {
      let largest = first(this.#entries.values()).source;
      for (const source of this.#sources.values())
        if (source.entries.size > largest.entries.size) largest = source;
      this.#evict(first(largest.entries), `${this.#entries.size} connections have not authenticated`);
    }
  }

  #hold(entry: Entry, bytes: number): void {
    if (!entry.source.entries.has(entry)) return;
    entry.bytes += bytes;
    entry.source.bytes += bytes;
    this.#bytes += bytes;
    while (this.#bytes > this.#limits().bytesMax) {
      // Not simply the largest connection: among many small ones of a flood, that is the honest one.
      const candidates = this.#sourceWithMostBytes()?.entries ?? this.#entries.values();
      this.#evictForBytes(first(candidates, (candidate) => candidate.bytes > 0));
    }
  }

  /** The address that holds more than half of the bytes, if there is one. */
  #sourceWithMostBytes(): Source | undefined {
    for (const source of this.#sources.values()) if (source.bytes > this.#bytes / 2) return source;
    return undefined;
  }

  #queueForTls(entry: Entry, received: Buffer, start: () => void): void {
    const { socket } = entry;
    let hello = Buffer.alloc(0);
    const collect = (chunk: Buffer) => {
      hello = Buffer.concat([hello, chunk]);
      if (hello.length > clientHelloBytesMax) this.#evict(entry, 'it sent too much before the TLS handshake');
      else this.#hold(entry, chunk.length);
    };
    collect(received);
    if (!entry.source.entries.has(entry)) return;
    socket.on('data', collect).resume();
    this.#waitingForTls.set(entry, () => {
      socket.off('data', collect).pause().unshift(hello);
      start();
    });
    this.#startTlsHandshakes();
  }

  #startTlsHandshakes(): void {
    while (this.#waitingForTls.size > 0) {
      // The newest connection of the address with the fewest, so that an honest caller does not wait behind a flood.
      let next = first(this.#waitingForTls.keys());
      for (const entry of this.#waitingForTls.keys())
        if (entry.source.entries.size <= next.source.entries.size) next = entry;
      if (this.#hasRoomForTls()) {
        const start = this.#waitingForTls.get(next)!;
        this.#waitingForTls.delete(next);
        this.#withTls.add(next);
        next.tlsSinceMs = performance.now();
        this.#hold(next, tlsBytes);
        if (!next.connection.isEvicted) start();
        continue;
      }
      const oldest = first(this.#withTls);
      const graceLeftMs = oldest.tlsSinceMs + tlsGraceMs - performance.now();
      if (
        graceLeftMs > 0 &&
        (oldest.source === next.source || oldest.source !== this.#sourceWithMostBytes())
      ) {
        this.#startTlsHandshakesAfter(graceLeftMs);
        return;
      }
      this.#evictForBytes(oldest);
    }
  }

  #hasRoomForTls(): boolean {
    const { bytesMax } = this.#limits();
    const count = this.#withTls.size;
    return count === 0 || (this.#bytes + tlsBytes <= bytesMax && count * tlsBytes < bytesMax * tlsShare);
  }

  #startTlsHandshakesAfter(delayMs: number): void {
    clearTimeout(this.#tlsTimer);
    this.#tlsTimer = setTimeout(() => this.#startTlsHandshakes(), delayMs).unref();
  }

  #evictForBytes(entry: Entry): void {
    const mebibytes = this.#limits().bytesMax / 1024 / 1024;
    this.#evict(entry, `connections that have not authenticated hold ${mebibytes} MiB`);
  }

  #evict(entry: Entry, reason: string): void {
    if (!entry.source.entries.has(entry)) return;
    entry.connection.isEvicted = true;
    this.#close(entry);
    this.#onEvicted(entry.remote, reason);
  }

  #close(entry: Entry): void {
    this.#remove(entry);
    entry.socket.destroy();
  }

  #remove(entry: Entry): void {
    const { source } = entry;
    if (!source.entries.delete(entry)) return;
    this.#entries.delete(entry.key);
    this.#waitingForTls.delete(entry);
    source.bytes -= entry.bytes;
    this.#bytes -= entry.bytes;
    if (source.entries.size === 0) this.#sources.delete(source.name);
    if (this.#withTls.delete(entry) && this.#waitingForTls.size > 0) this.#startTlsHandshakesAfter(0);
  }
}

/** Makes the second argument of `ConnectionBudget` from `onRefused`. `port` is its name in the log: `the DNS port`. */
export function reportTo(onRefused: OnRefused, port: string): (remote: Endpoint, reason: string) => void {
  return (remote, reason) =>
    onRefused(
      sourceOf(remote.host),
      `closed the connection of ${formatAddress(remote)} on ${port}: ${reason}`,
    );
}

/** What counts as one address: an IPv4 address, or an IPv6 network with a prefix of 64 bits, because one host can use all of that. */
export function sourceOf(host: string): string {
  if (!isIPv6(host)) return host;
  if (host.startsWith('::ffff:') && host.includes('.')) return host.slice('::ffff:'.length);
  const [before = [], after = []] = host.split('::').map((part) => (part === '' ? [] : part.split(':')));
  const zeros = Array<string>(8 - before.length - after.length).fill('0');
  return `${[...before, ...zeros, ...after].slice(0, 4).join(':')}::/64`;
}

/** The same for a socket and for the TLS socket on top of it, as long as they are open. */
export function connectionKey({ remoteAddress, remotePort, localAddress }: Socket): string {
  return `${remoteAddress} ${remotePort} ${localAddress}`;
}

/** The caller knows that there is one. */
function first<Item>(items: Iterable<Item>, matches: (item: Item) => boolean = () => true): Item {
  for (const item of items) if (matches(item)) return item;
  throw new Error('the budget has no such connection');
}
