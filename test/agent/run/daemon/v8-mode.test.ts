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

test('a start and little work leave an agent small', () => {
  expect(
    changes([
      [2, 50],
      [3_600, 1],
      [2, 50],
    ]),
  ).toEqual([]);
});

test('a busy agent is fast within seconds, and small again ten minutes after any amount of work', () => {
  expect(
    changes([
      [3_600, 10],
      [3_600, 0],
    ]),
  ).toEqual(['fast at 32', 'small at 4200']);
});

test('an idle server with a large heap is fast', () => {
  expect(changes([[3_600, 0]], 200)).toEqual(['fast at 1']);
});

test('with the flags of the launcher, real allocations change the mode, and V8 accepts its flags', async (t) => {
  t.skip(!process.version.startsWith('v24.'), 'the launcher has the flags of Node.js 24');
  const source = new URL('../../../../agent/run/daemon/v8-mode.ts', import.meta.url);
  const program = `import { setImmediate } from 'node:timers/promises';
    import { adaptV8ToWork } from '${source}';
    adaptV8ToWork({ debug: console.log });
    for (const mebibytes of [100, 1000]) {
      for (let done = 0; done < mebibytes; done++) {
        for (let count = 0; count < 128; count++) globalThis.garbage = new Array(1024).fill(done);
        await setImmediate();
      }
      console.log(mebibytes);
    }`;
  const args = [...launcherFlagsOf(true), '--no-warnings', '--input-type=module', '--eval', program];
  const output = await promisify(execFile)(process.execPath, args);
  expect(output).toEqual({ stdout: '100\nV8 now saves CPU time\n1000\n', stderr: '' });
});
