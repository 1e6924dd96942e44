import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { fileURLToPath } from 'node:url';
import { expect, test } from 'vitest';

const init = fileURLToPath(new URL('../../../../checks/host/process/init.sh', import.meta.url));
/** Creating a PID namespace needs privileges. */
const canUnshare = spawnSync('unshare', ['-pf', '--mount-proc', 'true']).status === 0;

test('init.sh ends with the exit code of its program, and prints its usage', () => {
  expect(spawnSync('/bin/sh', [init, '/bin/sh', '-c', 'exit 7']).status).toBe(7);
  expect(spawnSync('/bin/sh', [init]).status).toBe(64);
});

test('init.sh forwards signals and waits for the program', async () => {
  const program = `trap 'echo bye; exit 5' TERM; echo ready; while :; do sleep 0.02; done`;
  const child = spawn('/bin/sh', [init, '/bin/sh', '-c', program]);
  let output = '';
  child.stdout.on('data', (chunk) => {
    output += chunk;
    if (output === 'ready\n') child.kill('SIGTERM');
  });
  const [code] = await once(child, 'close');
  expect([code, output]).toEqual([5, 'ready\nbye\n']);
});

test.runIf(canUnshare)('init.sh as PID 1 reaps orphaned processes', () => {
  // The parent of the orphan ends first, so the orphan becomes a child of PID 1.
  const program = `(sleep 0.05 & exit) ; sleep 0.2; cat /proc/[0-9]*/stat | awk '{ print $3 }' | grep -c Z; exit 0`;
  const run = spawnSync('unshare', ['-pf', '--mount-proc', '/bin/sh', init, '/bin/sh', '-c', program]);
  expect(run.stdout.toString()).toBe('0\n');
});

test.runIf(canUnshare)('Node.js as PID 1 does not reap them, so the test above can fail', () => {
  const program = `require('child_process').spawn('/bin/sh', ['-c', '(sleep 0.05 & exit); exit']);
    setTimeout(() => {
      const fs = require('fs');
      const stats = fs.readdirSync('/proc').filter((n) => /^[0-9]+$/.test(n)).map((n) => fs.readFileSync('/proc/' + n + '/stat', 'latin1'));
      console.log(stats.filter((s) => /\\) Z /.test(s)).length);
    }, 250);`;
  const run = spawnSync('unshare', ['-pf', '--mount-proc', process.execPath, '-e', program]);
  expect(run.stdout.toString()).toBe('1\n');
});
