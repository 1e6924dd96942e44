/**
 * Limits what the connections of one client host cost together: their number, the bytes of requests that have not arrived completely, and
 * how fast the host can send large requests that are refused. Without this, a host at its rate limit could still keep a server busy.
 */
import type { Clock } from '../../proto/host.ts';
import type { ByteStream } from '../../proto/rpc/byte-stream.ts';
import type { RpcConnection } from '../../proto/rpc/connection.ts';
import { agentFrameBytesMax } from '../../proto/rpc/frames.ts';

/** An agent has one connection, and a few more while it changes its server or a command runs. */
const connectionsMax = 16;
/** After a refused request, the host is not read for as long as that request would take at this speed: 1 s for 4 MiB. */
const refusedBytesPerMs = 4 * 1024;
/** Smaller requests count four times, up to this pause, because many small records take longer to validate than one large value. */
const shortPauseMsMax = 250;
/** An agent passes on the writes of API clients, which are smaller than this. Their errors must not delay its own reports. */
const clientWriteBytesMax = 2 * 1024 * 1024;

export class HostConnections {
  readonly #clock: Clock;
  /** Oldest first. */
  readonly #streams = new Map<RpcConnection, ByteStream>();
  #pausedUntilMs = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get isEmpty(): boolean {
    return this.#streams.size === 0;
  }

  /** Closes the oldest connection if there are too many: it may be left over from before a restart of the host. */
  add(connection: RpcConnection, stream: ByteStream): void {
    this.#streams.set(connection, stream);
    if (this.#streams.size > connectionsMax) this.#drop([...this.#streams.keys()][0]!);
    if (this.#pausedUntilMs > this.#clock.nowMs()) stream.setPaused?.(true);
  }

  remove(connection: RpcConnection): void {
    this.#streams.delete(connection);
  }

  /** Call it when a connection has received bytes. Closes the one with the most if they wait for more than one largest request together. */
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
      // Otherwise a later refusal has its own timer.
      if (this.#pausedUntilMs === untilMs)
        for (const stream of this.#streams.values()) stream.setPaused?.(false);
    });
  }

  #drop(connection: RpcConnection): void {
    connection.drop('this host has too many connections, or too many incomplete requests');
    this.#streams.delete(connection);
  }
}
