/** Another program that runs until a test ends it. */
import { execa, type Options, type ResultPromise } from 'execa';
import { findProgram } from '../../peers.ts';

export class PeerProcess {
  /** Its stdout and stderr so far. */
  output = '';
  readonly #child: ResultPromise;

  constructor(
    program: string,
    args: readonly string[],
    options: Pick<Options, 'cwd' | 'env' | 'uid' | 'gid'>,
  ) {
    this.#child = execa(findProgram(program)!, args, { ...options, buffer: false, reject: false });
    for (const stream of [this.#child.stdout, this.#child.stderr]) {
      stream?.on('data', (text) => {
        this.output += text;
      });
    }
  }

  get running(): boolean {
    return this.#child.nodeChildProcess.exitCode === null && this.#child.nodeChildProcess.signalCode === null;
  }

  /** Exit code, or undefined if a signal killed it. */
  get ended(): Promise<number | undefined> {
    return this.#child.then(({ exitCode }) => exitCode);
  }

  /** Sends the signal and waits until it has exited. */
  async end(signal: NodeJS.Signals = 'SIGKILL'): Promise<void> {
    this.#child.kill(signal);
    await this.#child;
  }
}

/** The response, or undefined if there is none within five seconds. */
export async function tryFetch(
  url: string,
  options: RequestInit = {},
): Promise<{ status: number; body: string } | undefined> {
  try {
    const response = await fetch(url, { redirect: 'manual', signal: AbortSignal.timeout(5_000), ...options });
    return { status: response.status, body: await response.text() };
  } catch {
    return undefined;
  }
}
