/**
 * Limits the resources that unauthenticated connections can use on a listening port: the number of
 * connections, the number of connections from one address, and bytes in memory. When a limit is reached, a
 * new connection is never refused, because a flood would then lock everybody out. Instead, the budget closes
 * an old connection of the address that uses the most. A legitimate caller authenticates within moments, and
 * then stops counting against the limits.
 */

import type { Socket } from 'node:net';
import { formatAddress, isIPv6Address } from '../../parse/address.ts';
import type { Endpoint } from '../host.ts';
import { peerOf } from '../network/sockets.ts';
import { PortQueue, type Turn, timeBudget } from './time-budget.ts';

export interface BudgetLimits {
  /** Maximum number of unauthenticated connections. A single address may use three quarters of them. */
  readonly connectionsMax: number;
  /** Maximum memory in bytes for all unauthenticated connections together. */
  readonly bytesMax: number;
  /**
   * How long a TLS connection may take to authenticate before it can be closed to make room for a waiting
   * connection. Without this grace period, no handshake in a large burst would finish. Default: 2 s.
   */
  readonly tlsGraceMs?: number;
}

/**
 * Called for each connection that a listener has closed. `text` is a line for the log. Calls with the same
 * `source` count as repetitions of one message.
 */
export type OnRefused = (source: string, text: string) => void;

/**
 * An unauthenticated connection that counts against the limits of a `ConnectionBudget`. Once the connection
 * is closed or released, these methods do nothing.
 */
export interface BudgetedConnection {
  /** Whether the budget has closed the connection and reported the reason. */
  readonly isEvicted: boolean;
  /**
   * Adds `bytes` to the memory counted for this connection (negative to subtract). If the budget is exceeded,
   * this closes connections, possibly including this one.
   */
  hold(bytes: number): void;
  /** Takes the connection out of the budget and refunds its handshakes, because the caller has authenticated. */
  release(): void;
  /** Refunds the handshakes, but keeps the limits on the connection. */
  refund(): void;
  /** Counts the connection in another budget from now on, without a refund. `socket` may be a TLS socket. */
  moveTo(budget: ConnectionBudget, socket: Socket): BudgetedConnection;
  /** Closes the connection, and reports the reason. */
  evict(reason: string): void;
  /**
   * Calls `start` once there is memory and time for a TLS handshake, unless the connection closes first.
   * `received` is the data read so far, which is put back into the socket before `start` runs.
   */
  queueForTls(received: Buffer, start: () => void): void;
}

/**
 * Approximate memory of one TLS connection in OpenSSL and Node.js. With `tlsShare`, a budget of 16 MiB has
 * room for 224 connections.
 */
const tlsBytes = 64 * 1024;
/**
 * Share of the memory budget that TLS connections may use. The rest is kept for the ClientHello messages of
 * connections that wait for their handshake. Without this reserve, each new ClientHello would exceed the
 * budget and cause a handshake that has just begun to be closed.
 */
const tlsShare = 7 / 8;
/**
 * Maximum data that a caller may send while it waits for its TLS handshake. A legitimate caller sends only
 * its ClientHello, of about 2 KiB.
 */
const clientHelloBytesMax = 16 * 1024;

interface Source {
  readonly name: string;
  /** The connections from this address, oldest first. */
  readonly entries: Set<Entry>;
  bytes: number;
}

interface Entry {
  readonly key: string;
  readonly socket: Socket;
  readonly remote: Endpoint;
  readonly source: Source;
  readonly connection: BudgetedConnection & { isEvicted: boolean };
  readonly onClose: () => void;
  /** The connection's handshakes in the time budget. */
  readonly turns: Turn[];
  bytes: number;
  tlsSinceMs: number;
}

export class ConnectionBudget {
  readonly #limits: () => BudgetLimits;
  readonly #onEvicted: (remote: Endpoint, reason: string) => void;
  /** All connections in the budget, keyed by `connectionKey`, oldest first. */
  readonly #entries = new Map<string, Entry>();
  /**
   * Sockets that have left the budget. They never return, so `find` need not build their key for every
   * request.
   */
  readonly #outside = new WeakSet<Socket>();
  readonly #sources = new Map<string, Source>();
  /**
   * Connections that wait for their TLS handshake, each with the function that starts it. `#withTls` holds
   * those whose handshake has started. Both are ordered oldest first.
   */
  readonly #waitingForTls = new Map<Entry, () => void>();
  readonly #withTls = new Set<Entry>();
  readonly #handshakes = new PortQueue();
  #tlsTimer: NodeJS.Timeout | undefined;
  #bytes = 0;

  /** `limits` is a function because a configuration reload may change the limits. */
  constructor(limits: () => BudgetLimits, onEvicted: (remote: Endpoint, reason: string) => void) {
    this.#limits = limits;
    this.#onEvicted = onEvicted;
  }

  /** Counts an accepted socket until it closes or is released. Only `moveTo` passes `turns`. */
  add(socket: Socket, turns: Turn[] = []): BudgetedConnection {
    const remote = peerOf(socket);
    const name = sourceOf(remote.host);
    const key = connectionKey(socket);
    // The kernel reuses the same addresses and port only after a connection has ended. An existing entry with
    // this key is therefore left over from a dead connection.
    const ended = this.#entries.get(key);
    if (ended !== undefined) this.#close(ended);
    this.#makeRoomForConnection(name);
    const source = this.#sources.get(name) ?? { name, entries: new Set(), bytes: 0 };
    const connection: Entry['connection'] = {
      isEvicted: false,
      hold: (bytes) => this.#hold(entry, bytes),
      evict: (reason) => this.#evict(entry, reason),
      release: () => {
        this.#remove(entry);
        connection.refund();
      },
      refund: () => {
        for (const turn of turns.splice(0)) turn.refund();
      },
      moveTo: (budget, outer) => {
        this.#remove(entry);
        return budget.add(outer, turns.splice(0));
      },
      queueForTls: (received, start) => this.#queueForTls(entry, received, start),
    };
    const onClose = () => this.#remove(entry);
    const entry: Entry = { key, socket, remote, source, connection, onClose, turns, bytes: 0, tlsSinceMs: 0 };
    this.#sources.set(name, source);
    this.#entries.set(key, entry);
    source.entries.add(entry);
    socket.on('close', onClose);
    return connection;
  }

  /**
   * Finds the budgeted connection for a TCP socket, or for the TLS socket that wraps it. Returns undefined if
   * the connection has left the budget.
   */
  find(socket: Socket): BudgetedConnection | undefined {
    if (this.#entries.size === 0 || this.#outside.has(socket)) return undefined;
    const connection = this.#entries.get(connectionKey(socket))?.connection;
    if (connection === undefined) this.#outside.add(socket);
    return connection;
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
      // Close the oldest connection that holds memory. If one address holds more than half of the memory,
      // choose among its connections. Closing the largest connection instead would hit the legitimate caller
      // during a flood of small connections.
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
      // Serve the newest connection of the address with the fewest connections, so that a legitimate caller
      // does not wait behind a flood.
      let next = first(this.#waitingForTls.keys());
      for (const entry of this.#waitingForTls.keys())
        if (entry.source.entries.size <= next.source.entries.size) next = entry;
      if (this.#hasRoomForTls()) {
        const start = this.#waitingForTls.get(next)!;
        this.#waitingForTls.delete(next);
        this.#withTls.add(next);
        next.tlsSinceMs = performance.now();
        this.#hold(next, tlsBytes);
        if (!next.connection.isEvicted) this.#startInTurn(next, start);
        continue;
      }
      const oldest = first(this.#withTls);
      const { tlsGraceMs = 2_000 } = this.#limits();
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

  #startInTurn(entry: Entry, start: () => void): void {
    const turn = timeBudget.run(this.#handshakes, entry.source.name, 'handshake', () => {
      if (entry.socket.destroyed) return;
      // The wait for the turn must not shorten the grace period.
      entry.tlsSinceMs = performance.now();
      this.#withTls.delete(entry);
      this.#withTls.add(entry);
      start();
    });
    if (turn === null) this.#evict(entry, 'too many TLS handshakes are waiting');
    else entry.turns.push(turn);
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
    entry.socket.off('close', entry.onClose);
    for (const turn of entry.turns) turn.cancel();
    this.#entries.delete(entry.key);
    this.#waitingForTls.delete(entry);
    source.bytes -= entry.bytes;
    this.#bytes -= entry.bytes;
    if (source.entries.size === 0) this.#sources.delete(source.name);
    if (this.#withTls.delete(entry) && this.#waitingForTls.size > 0) this.#startTlsHandshakesAfter(0);
  }
}

/**
 * Adapts `onRefused` to the `onEvicted` callback of `ConnectionBudget`. `port` names the listener in the log,
 * for example `the DNS port`.
 */
export function reportTo(onRefused: OnRefused, port: string): (remote: Endpoint, reason: string) => void {
  return (remote, reason) =>
    onRefused(
      sourceOf(remote.host),
      `closed the connection of ${formatAddress(remote)} on ${port}: ${reason}`,
    );
}

/** Waits until a request without credentials may be answered. Resolves like `TimeBudget.admit`. */
export function waitForTurn(port: PortQueue, socket: Socket): Promise<Turn | null> {
  return timeBudget.admit(port, sourceOf(peerOf(socket).host), socket);
}

/**
 * Returns the address that a connection is counted under: its IPv4 address, or its IPv6 /64 network, because
 * a single host can use every address of such a network.
 */
export function sourceOf(host: string): string {
  if (!isIPv6Address(host)) return host;
  if (host.startsWith('::ffff:') && host.includes('.')) return host.slice('::ffff:'.length);
  const [before = [], after = []] = host.split('::').map((part) => (part === '' ? [] : part.split(':')));
  const zeros = Array<string>(8 - before.length - after.length).fill('0');
  return `${[...before, ...zeros, ...after].slice(0, 4).join(':')}::/64`;
}

/**
 * Returns a key that identifies an open connection. A TCP socket and the TLS socket that wraps it have the
 * same key.
 */
export function connectionKey({ remoteAddress, remotePort, localAddress }: Socket): string {
  return `${remoteAddress} ${remotePort} ${localAddress}`;
}

/** Returns the first matching item. The caller must know that one exists, otherwise this throws. */
function first<Item>(items: Iterable<Item>, matches: (item: Item) => boolean = () => true): Item {
  for (const item of items) if (matches(item)) return item;
  throw new Error('the budget has no such connection');
}
