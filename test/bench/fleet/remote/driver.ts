/** The benchmark's side of a process of `driver-main.ts`. */
import { type ChildProcess, fork } from 'node:child_process';
import { endWithThisProcess } from '../../../launcher/program.ts';
import type { DriverMethods } from './driver-main.ts';

/** These flags trade memory for CPU time. */
const nodeFlags = [
  '--v8-pool-size=1',
  '--max-semi-space-size=32',
  '--initial-old-space-size=1024',
  '--external-memory-accounted-in-global-limit',
];

export class Driver {
  readonly #child: ChildProcess;
  readonly #waiting = new Map<number, (answer: never) => void>();
  #lastId = 0;

  constructor(network: string, onLog: (line: string) => void) {
    this.#child = fork(new URL('driver-main.ts', import.meta.url), [network], {
      execArgv: [...process.execArgv, ...nodeFlags],
      // This process must leave the cores to the servers. The system's configuration of OpenSSL may ask for
      // expensive key shares, and huge pages make it cheaper to go through the memory of thousands of
      // connections.
      env: { OPENSSL_CONF: '/dev/null', GLIBC_TUNABLES: 'glibc.malloc.hugetlb=1' },
    });
    endWithThisProcess(this.#child);
    this.#child.on('exit', (code, signal) => {
      throw new Error(`a process with light agents has ended: ${signal ?? code}`);
    });
    this.#child.on('message', (message: { line: string } | { id: number; answer: never }) => {
      if ('line' in message) return onLog(message.line);
      this.#waiting.get(message.id)!(message.answer);
      this.#waiting.delete(message.id);
    });
  }

  get pid(): number {
    return this.#child.pid!;
  }

  call<M extends keyof DriverMethods>(
    method: M,
    params: Parameters<DriverMethods[M]>[0],
  ): Promise<Awaited<ReturnType<DriverMethods[M]>>> {
    const id = ++this.#lastId;
    this.#child.send({ id, method, params });
    return new Promise((resolve) => this.#waiting.set(id, resolve));
  }
}
