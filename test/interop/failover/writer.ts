/** Writes numbers to whichever instance is active, and notices when both are. */
import { setTimeout as pause } from 'node:timers/promises';
import { until } from '../../e2e/agents.ts';
import type { Instance } from '../programs/instance.ts';

export interface Write {
  readonly number: number;
  readonly instance: Instance;
  readonly confirmedAtMs: number;
}

export class Writer {
  readonly confirmed: Write[] = [];
  /** How often both instances were active. */
  overlaps = 0;
  #isStopped = false;
  #number = 0;
  readonly #loops: Promise<void>[];

  constructor(first: Instance, second: Instance) {
    // A write that hangs must delay neither the other instance nor the search for overlaps.
    this.#loops = [
      this.#repeat(() => this.#write(first)),
      this.#repeat(() => this.#write(second)),
      this.#repeat(async () => {
        // The third question rules out a handover between the first two.
        if ((await first.isActive()) && (await second.isActive()) && (await first.isActive()))
          this.overlaps++;
      }),
    ];
  }

  /** The first write of this instance that begins after the call. */
  nextWrite(by: Instance): Promise<Write> {
    const last = this.#number;
    return until(`${by.agent.name} confirms a write`, () =>
      this.confirmed.find(({ number, instance }) => number > last && instance === by),
    );
  }

  /** The longest time between two confirmed writes that ended after `sinceMs`. */
  longestPauseMs(sinceMs: number): number {
    const times = this.confirmed.map(({ confirmedAtMs }) => confirmedAtMs);
    return Math.max(...times.map((time, at) => (time > sinceMs ? time - (times[at - 1] ?? sinceMs) : 0)));
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await Promise.all(this.#loops);
  }

  async #write(instance: Instance): Promise<void> {
    if (!(await instance.isActive())) return;
    const number = ++this.#number;
    if (await instance.write(number))
      this.confirmed.push({ number, instance, confirmedAtMs: performance.now() });
  }

  async #repeat(step: () => Promise<void>): Promise<void> {
    while (!this.#isStopped) {
      await step();
      await pause(200);
    }
  }
}
