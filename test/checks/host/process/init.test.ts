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

/**
 * Starts a process that becomes a child of PID 1, and ends that process. Then waits until the process is a
 * zombie or is gone, and leaves its folder of /proc in `$orphan`.
 */
const endOrphan = `pid=$(sleep 300 >/dev/null & echo $!); kill -KILL $pid; orphan=/proc/$pid
  while grep -qs '^State:.[^Z]' $orphan/status; do sleep 0.01; done`;

/** Runs the command as PID 1, and returns its output. The time limit only ends a command that hangs. */
function runAsInit(...command: string[]): string {
  const options = { encoding: 'utf8', timeout: 60_000, killSignal: 'SIGKILL' } as const;
  return spawnSync('unshare', ['-pf', '--kill-child', '--mount-proc', ...command], options).stdout;
}

test.runIf(canUnshare)('init.sh as PID 1 reaps orphaned processes', () => {
  const script = `${endOrphan}; while [ -e $orphan ]; do sleep 0.01; done; echo reaped`;
  expect(runAsInit('/bin/sh', init, '/bin/sh', '-c', script)).toBe('reaped\n');
});

test.runIf(canUnshare)('Node.js as PID 1 does not reap them, so the test above can fail', () => {
  const script = `${endOrphan}; sleep 0.2; grep State $orphan/status`;
  const program = "child_process.spawn('/bin/sh', ['-c', process.argv[1]], { stdio: 'inherit' })";
  expect(runAsInit(process.execPath, '-e', program, script)).toContain('zombie');
});
