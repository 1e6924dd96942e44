/**
 * Runs the checks of an agent for hours of virtual time, with the real scheduling, journal and files. Memory,
 * files and timers must not grow after the first hour.
 */

import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { expect, test } from 'vitest';
import type { AgentConfig } from '../../agent/config/agent-config.ts';
import { LocalRuntime } from '../../agent/local/local-runtime.ts';
import type { RunClass } from '../../checks/concurrency-limiter.ts';
import type { CheckResult, CheckTypes } from '../../checks/types/check-type.ts';
import type { DataFolder } from '../../proto/runtime/store/data-dir.ts';
import type { LightAbortSignal } from '../../proto/runtime/tasks/light-abort.ts';
import { define } from '../checks/fakes.ts';
import { silent } from '../server/fakes.ts';
import { VirtualClock } from './machine/clock.ts';
import { SimDisk } from './machine/disk.ts';
import { SeededRandom } from './machine/random.ts';

/** `ROLLCALL_SIM_HOURS`: number of virtual hours; use 24 to measure. */
const hours = Number(process.env.ROLLCALL_SIM_HOURS ?? 3);
const hourMs = 3_600_000;
const checkCount = 20;
/** V8's heap varies by this much on its own. */
const growthBytesMax = 1024 * 1024;

const checks = Array.from({ length: checkCount }, (_, n) =>
  define({
    ...{ id: `check-${n}`, name: `check ${n}`, tcp: '127.0.0.1:1', interval: '10s', timeout: '5s' },
    ...{ failures_before_warning: 1 + (n % 2), failures_before_critical: 2, success_before_passing: n % 3 },
  }),
);
const config = {
  ...{ nodeName: 'web-1', services: [], checks },
  ...{ enableScriptChecks: false, enableLocalScriptChecks: false },
  ...{ checkOutputBytesMax: 4_096, discardCheckOutput: false },
  ...{ journalRecordsMax: 1_000, journalBytesMax: 1_000_000 },
} as unknown as AgentConfig;

/** Checks with random results, durations and outputs. Some never finish. */
class RandomChecks implements CheckTypes {
  readonly #clock: VirtualClock;
  readonly #random = new SeededRandom('a day');
  runs = 0;
  running = 0;

  constructor(clock: VirtualClock) {
    this.#clock = clock;
  }

  classOf(): RunClass {
    return 'network';
  }

  async load() {
    return { run: (_: unknown, { signal }: { readonly signal: LightAbortSignal }) => this.#run(signal) };
  }

  #run(signal: LightAbortSignal): Promise<CheckResult> {
    this.runs += 1;
    this.running += 1;
    const isBad = this.#random.chance(0.05);
    const output = `run ${this.runs}: ${'x'.repeat(this.#random.int(0, 2_000))}`;
    const tookMs = isBad && this.#random.chance(0.2) ? 3_600_000 : this.#random.between(1, 3_000);
    return new Promise((resolve) => {
      const end = () => {
        timer.cancel();
        signal.removeEventListener('abort', end);
        this.running -= 1;
        resolve({ status: isBad ? 'critical' : 'passing', output });
      };
      const timer = this.#clock.after(tookMs, end);
      signal.addEventListener('abort', end, { once: true });
    });
  }
}

function heapBytes(): number {
  setFlagsFromString('--expose-gc');
  const collect = runInNewContext('gc') as () => void;
  collect();
  collect();
  return process.memoryUsage().heapUsed;
}

test(`after ${hours} virtual hours of checks an agent uses as much memory, files and timers as after one`, {
  timeout: 3_600_000,
}, async () => {
  const clock = new VirtualClock();
  const kinds = new RandomChecks(clock);
  const disk = new SimDisk({ random: new SeededRandom('disk'), clock });
  const opening = LocalRuntime.open({
    ...{ config, disk, clock, checkTypes: kinds, random: new SeededRandom('agent') },
    folder: { part: (name: string) => name } as DataFolder,
    logger: silent,
  });
  await clock.settleFor(1_000);
  const parts = await opening;
  parts.start(config);
  const footprints: { heap: number; files: number; open: number; stored: number; due: number }[] = [];
  for (let hour = 1; hour <= hours; hour++) {
    for (let minute = 0; minute < 60; minute++) {
      await clock.settleFor(hourMs / 60);
      // The servers acknowledge all records.
      parts.journal.acknowledge(parts.journal.lastRevision);
      disk.writeBack();
    }
    footprints.push({
      ...{ heap: heapBytes(), files: disk.paths().length, open: disk.openFiles, stored: disk.bytes() },
      due: clock.pendingTimers,
    });
  }
  if (hours > 3) console.log(footprints.map((each) => JSON.stringify(each)).join('\n'));
  expect(kinds.runs).toBeGreaterThan(checkCount * 300 * hours);
  expect(parts.journal.lastRevision).toBeGreaterThan(10 * hours);
  const first = footprints[0]!;
  const last = footprints.at(-1)!;
  expect(last.heap - first.heap).toBeLessThan(growthBytesMax);
  expect(last.files).toBeLessThanOrEqual(first.files + 1);
  expect(last.open).toBeLessThanOrEqual(first.open + 1);
  expect(last.stored).toBeLessThan(2 * first.stored + 256 * 1024);
  expect(last.due).toBeLessThan(first.due + 2 * checkCount);
});
