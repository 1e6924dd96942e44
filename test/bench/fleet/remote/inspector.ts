/** Takes CPU profiles and heap snapshots of a process that was started with `--inspect`. */
import { once } from 'node:events';
import { appendFileSync, writeFileSync } from 'node:fs';
import { WebSocket } from 'ws';

export class Inspector {
  readonly #socket: WebSocket;
  readonly #waiting = new Map<number, (result: never) => void>();
  #lastId = 0;
  #snapshotFile = '';

  private constructor(socket: WebSocket) {
    this.#socket = socket;
    socket.on('error', () => {});
    socket.on('message', (data) => {
      const { id, result, method, params } = JSON.parse(String(data));
      if (method === 'HeapProfiler.addHeapSnapshotChunk') appendFileSync(this.#snapshotFile, params.chunk);
      this.#waiting.get(id)?.(result as never);
      this.#waiting.delete(id);
    });
  }

  /** `address` is the value of `--inspect`. */
  static async open(address: string): Promise<Inspector> {
    const [target] = (await (await fetch(`http://${address}/json`)).json()) as [
      { webSocketDebuggerUrl: string },
    ];
    const socket = new WebSocket(target.webSocketDebuggerUrl, { maxPayload: 0, perMessageDeflate: false });
    await once(socket, 'open');
    return new Inspector(socket);
  }

  async startProfile(): Promise<void> {
    await this.#call('Profiler.enable');
    await this.#call('Profiler.start');
  }

  async saveProfile(file: string): Promise<void> {
    writeFileSync(file, JSON.stringify((await this.#call<{ profile: object }>('Profiler.stop')).profile));
  }

  /** Collects all garbage first. */
  async liveHeapMiB(): Promise<number> {
    await this.#call('HeapProfiler.collectGarbage');
    return (await this.#call<{ usedSize: number }>('Runtime.getHeapUsage')).usedSize / 2 ** 20;
  }

  /** Blocks the process for seconds. */
  async saveHeapSnapshot(file: string): Promise<void> {
    writeFileSync(file, '');
    this.#snapshotFile = file;
    await this.#call('HeapProfiler.takeHeapSnapshot');
  }

  close(): void {
    this.#socket.close();
  }

  #call<T>(method: string): Promise<T> {
    const id = ++this.#lastId;
    this.#socket.send(JSON.stringify({ id, method }));
    return new Promise((resolve) => this.#waiting.set(id, resolve));
  }
}
