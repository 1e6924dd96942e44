import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { fileURLToPath } from 'node:url';

/** Two new network devices with a slow link between them. They exist once the first `set` has resolved. */
export class DelayLine {
  readonly #process;

  /** `tun` devices carry IP packets. `tap` devices carry Ethernet frames, so they can be ports of a bridge. */
  constructor(kind: 'tun' | 'tap', one: string, other: string) {
    const script = fileURLToPath(new URL('delay-line.py', import.meta.url));
    this.#process = spawn('python3', [script, kind, one, other], { stdio: ['pipe', 'pipe', 'inherit'] });
  }

  /** `loss` is the share of lost packets. */
  async set(roundTripMs: number, loss = 0): Promise<void> {
    this.#process.stdin.write(`${roundTripMs / 2} ${loss}\n`);
    await once(this.#process.stdout, 'data');
  }
}
