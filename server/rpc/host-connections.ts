/**
 * Limits the combined cost of one client host's connections: their number, the bytes of partly received requests, and
 * how fast the host can send large requests that get refused. Without this, a host that has hit its rate limit could
 * still keep a server busy.
 */
import type { Clock } from '../../proto/host.ts';
import type { ByteStream } from '../../proto/rpc/byte-stream.ts';
import type { RpcConnection } from '../../proto/rpc/connection.ts';
import { agentFrameBytesMax } from '../../proto/rpc/frames.ts';

/**
 * Maximum number of connections per host. An agent normally has one, and a few more while it changes its server or a
 * command runs.
 */
const connectionsMax = 16;
/**
 * Determines the pause after a refused request. The server stops reading from the host for as long as the request would
 * take at this speed, for example 1 s for 4 MiB.
 */
const refusedBytesPerMs = 4 * 1024;
/**
 * Maximum pause after a small refused request, in milliseconds. Up to this maximum, the pause is four times as long as
 * `refusedBytesPerMs` gives, because many small entries take longer to validate than one large value.
 */
const shortPauseMsMax = 250;
/**
 * Size up to which a refused request does not make the server pause reading from the host. Such a request may be a
 * write that the agent forwards for an API client, and a client's errors must not delay the agent's own reports. The
 * exemption does not cover the `journal.*` calls, which are those reports.
 */
const clientWriteBytesMax = 2 * 1024 * 1024;

export class HostConnections {
  readonly #clock: Clock;
  /** The host's connections with their byte streams, oldest first. */
  readonly #streams = new Map<RpcConnection, ByteStream>();
  #pausedUntilMs = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get isEmpty(): boolean {
    return this.#streams.size === 0;
  }

  /**
   * Adds a connection. If the host has too many, the oldest is closed, because it may be left over from before a
   * restart of the host.
   */
  add(connection: RpcConnection, stream: ByteStream): void {
    this.#streams.set(connection, stream);
    if (this.#streams.size > connectionsMax) this.#drop([...this.#streams.keys()][0]!);
    if (this.#pausedUntilMs > this.#clock.nowMs()) stream.setPaused?.(true);
  }

  remove(connection: RpcConnection): void {
    this.#streams.delete(connection);
  }

  /**
   * Call it when a connection has received bytes. If the host's incomplete requests together exceed the maximum size of
   * one request, the connection with the most buffered bytes is closed.
   */
  onData(): void {
    if (this.#streams.size < 2) return;
    const connections = [...this.#streams.keys()].sort((a, b) => b.incompleteBytes - a.incompleteBytes);
    const bytes = connections.reduce((sum, each) => sum + each.incompleteBytes, 0);
    if (bytes > agentFrameBytesMax) this.#drop(connections[0]!);
  }

  onRefused(method: string, bytes: number): void {
    if (!method.startsWith('journal.') && bytes <= clientWriteBytesMax) return;
    const transferMs = bytes / refusedBytesPerMs;
    const delayMs = Math.floor(Math.max(transferMs, Math.min(shortPauseMsMax, 4 * transferMs)));
    if (delayMs === 0) return;
    this.#pausedUntilMs = Math.max(this.#pausedUntilMs, this.#clock.nowMs()) + delayMs;
    this.#pause();
  }

  #pause(): void {
    const untilMs = this.#pausedUntilMs;
    const waitMs = untilMs - this.#clock.nowMs();
    for (const stream of this.#streams.values()) stream.setPaused?.(true);
    this.#clock.after(waitMs, () => {
      // Only resume if the pause was not extended. A later refusal has its own timer.
      if (this.#pausedUntilMs === untilMs)
        for (const stream of this.#streams.values()) stream.setPaused?.(false);
    });
  }

  #drop(connection: RpcConnection): void {
    connection.drop('this host has too many connections, or too many incomplete requests');
    this.#streams.delete(connection);
  }
}
