import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';
import { nextWorkload, type Workload } from '../../../../agent/run/daemon/v8-mode.ts';
import { launcherFlagsOf } from '../../../bench/service-flags.ts';

/** Returns the seconds at which the mode changes. Each phase is a number of seconds, and the MiB a second. */
function changes(phases: Array<[number, number]>, heapMiB = 30): string[] {
  let workload: Workload = { mode: 'small', excessMiB: 0 };
  return phases
    .flatMap(([seconds, rate]) => Array<number>(seconds).fill(rate))
    .flatMap((rate, at) => {
      const { mode } = workload;
      workload = nextWorkload(workload, rate, 1, heapMiB);
      return workload.mode === mode ? [] : `${workload.mode} at ${at + 1}`;
    });
}

test('little work and a short peak leave an agent small', () => {
  expect(
    changes([
      [3_600, 1],
      [1, 15],
    ]),
  ).toEqual([]);
});

test('a busy agent is fast within seconds, and small again ten minutes after any amount of work', () => {
  expect(
    changes([
      [3_600, 10],
      [3_600, 0],
    ]),
  ).toEqual(['fast at 2', 'small at 4200']);
});

test('an idle server with a large heap is fast', () => {
  expect(changes([[3_600, 0]], 200)).toEqual(['fast at 1']);
});

test('with the flags of the launcher, real allocations change the mode, and V8 accepts its flags', async (t) => {
  t.skip(!process.version.startsWith('v24.'), 'the launcher has the flags of Node.js 24');
  const source = new URL('../../../../agent/run/daemon/v8-mode.ts', import.meta.url);
  const program = `import { setImmediate } from 'node:timers/promises';
    import { adaptV8ToWork } from '${source}';
    const lines = [];
    let skippedMs = 0;
    const now = performance.now.bind(performance);
    performance.now = () => now() + skippedMs;
    adaptV8ToWork({ debug: (line) => lines.push(line) }, true, 1);
    while (lines.length < 1) await setImmediate();
    // The idle time passes at once, but only after the first mode is chosen.
    for (; lines.length < 2; skippedMs += 100) await setImmediate();
    while (lines.length < 3) {
      for (let count = 0; count < 128; count++) globalThis.garbage = new Array(1024).fill(count);
      await setImmediate();
    }
    console.log(lines.join());`;
  const args = [...launcherFlagsOf(true), '--no-warnings', '--input-type=module', '--eval', program];
  const output = await promisify(execFile)(process.execPath, args, { signal: t.signal });
  expect(output).toEqual({
    stdout: 'V8 now saves CPU time,V8 now saves memory,V8 now saves CPU time\n',
    stderr: '',
  });
});
