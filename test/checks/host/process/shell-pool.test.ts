import { spawn } from 'node:child_process';
import { constants, existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { ProgramOutput } from '../../../../checks/host/process/program-output.ts';
import { ShellPool } from '../../../../checks/host/process/shell-pool.ts';
import { ShellProcess } from '../../../../checks/host/process/shell-process.ts';
import { hostSpawner } from '../../../../checks/host/process/spawner.ts';
import { textOf } from '../../../../checks/output-buffer.ts';
import type { SpawnRequest } from '../../../../proto/runtime/host.ts';
import { VirtualClock } from '../../../sim/machine/clock.ts';
import {
  inOwnSession,
  noGroup,
  pidsWith,
  realSandbox,
  signal,
  sleepDuration,
  until,
} from '../../real-host.ts';

const defaults = {
  env: { PATH: '/usr/bin:/bin' },
  timeoutMs: 60_000,
  killAfterMs: 100,
  outputBytesMax: 4_096,
};
const exists = (pid: number) => existsSync(`/proc/${pid}`);
const childOf = (pid: number) =>
  Number.parseInt(readFileSync(`/proc/${pid}/task/${pid}/children`, 'latin1'), 10);

function sharedShells() {
  const clock = new VirtualClock();
  const spawner = hostSpawner(new ShellPool({ runsMin: 0, clock }));
  onTestFinished(() => spawner.stop());
  const sh = async (code: string, more: Partial<SpawnRequest> = {}) => {
    const result = await spawner.run({ ...defaults, argv: ['/bin/sh', '-c', code], ...more });
    return { ...result, text: textOf(result.output) };
  };
  /** Runs a script until its shell is kept. A new orphan of any other program on this host prevents that. */
  const idleShell = async (more: Partial<SpawnRequest> = {}) => {
    for (let run = 0; run < 100; run++) {
      const pid = Number((await sh('echo $PPID', more)).text);
      if (exists(pid)) return pid;
    }
    throw new Error('no shell was kept');
  };
  return { clock, spawner, sh, idleShell };
}

/** Starts 30 runs, and returns for each whether it got a shared shell. */
async function runEvery(intervalMs: number, request: Pick<SpawnRequest, 'isSystemTool'>) {
  const clock = new VirtualClock();
  const pool = new ShellPool({ clock });
  const areShared: boolean[] = [];
  for (let run = 0; run < 30; run++) {
    clock.runFor(intervalMs);
    areShared.push((await pool.share(request, async () => true)) ?? false);
  }
  return areShared;
}

test('one script a second is not frequent, and two are', async () => {
  expect(await runEvery(1_000, {})).not.toContain(true);
  expect((await runEvery(500, {})).at(-1)).toBe(true);
});

test('a system tool every 3 s is not frequent, and one every 2 s is', async () => {
  expect(await runEvery(3_000, { isSystemTool: true })).not.toContain(true);
  expect((await runEvery(2_000, { isSystemTool: true })).at(-1)).toBe(true);
});

test('at most 32 system tools wait in shells', () => {
  const pool = new ShellPool({ clock: new VirtualClock() });
  let shells = 0;
  for (let run = 0; run < 500; run++)
    void pool.share({ isSystemTool: true }, () => new Promise(() => shells++));
  expect(shells).toBe(32);
});

test('a system tool keeps its shell when it is stopped at its output, and after its timeout', async () => {
  const { sh } = sharedShells();
  const tool = { isSystemTool: true, stopAtOutput: /time=/ };
  for (let run = 0; run < 5; run++) await sh('', tool);
  const answered = await sh('echo $PPID time=1; exec sleep 600', tool);
  const silent = await sh('exec sleep 600', { ...tool, timeoutMs: 50, killAfterMs: 60_000 });
  expect([answered.timedOut, silent.timedOut, silent.text]).toEqual([false, true, '']);
  const pid = Number.parseInt(answered.text, 10);
  expect(pid).not.toBe(process.pid);
  expect((await sh('echo $PPID', tool)).text).toBe(`${pid}\n`);
  // A script needs a real pipe for this, which the shell of a system tool lacks.
  expect((await sh('echo failed >/dev/stderr')).text).toBe('failed\n');
});

test('the next script gets the same shell, but not the variables, folder or limits', async () => {
  const { sh, idleShell } = sharedShells();
  const probe = 'env; pwd; ulimit -n; grep SigIgn /proc/self/status; ls /proc/self/fd';
  const fresh = await hostSpawner().run({ ...defaults, argv: ['/bin/sh', '-c', probe] });
  const limits = { memoryBytes: null, openFiles: 32, fileBytes: null, cpuSeconds: null };
  const pid = await idleShell({ env: { SECRET: "it's\n$(exit)" }, cwd: '/usr', limits });
  expect((await sh(`echo $PPID; ${probe}`)).text).toBe(`${pid}\n${textOf(fresh.output)}`);
});

test('a script that signals its group does not affect the signals of the next one', async () => {
  const { sh } = sharedShells();
  expect(await sh("trap '' TERM INT; kill 0; kill -INT 0; exit 1")).toMatchObject({ exitCode: 1 });
  const argv = ['grep', 'SigIgn', '/proc/self/status'];
  expect((await sh('', { argv })).text).toMatch(/0{7}\n$/);
});

test('a variable arrives as it is', async () => {
  const value = `~/it's "$(exit)" \\ * ÁÂÃÄÈ€\u0001\u007f\n`;
  const { text } = await sharedShells().sh('printf %s "$VALUE"', { env: { VALUE: value } });
  expect(text).toBe(textOf(Buffer.from(value)));
});

test('a shell that cannot fork reports a start error, and not a signal', async () => {
  // The limit does not apply to root.
  const user = process.getuid?.() === 0 ? { uid: 65_534 } : {};
  const child = spawn('prlimit', ['--nproc=0', '/bin/sh', '-s'], { ...user, detached: true });
  const shell = new ShellProcess(child as typeof child & { pid: number }, undefined);
  const { exited } = await shell.run('(true)\n', new ProgramOutput({ outputBytesMax: 100 }));
  expect(await exited).toEqual({ exitCode: null, signal: null, startError: 'EAGAIN' });
});

test('an unused shell and its watchdog end after 10 s', async () => {
  const { clock, idleShell } = sharedShells();
  const pid = await idleShell();
  const watchdog = childOf(pid);
  clock.runFor(10_000);
  await until(() => !exists(pid) && !exists(watchdog));
});

test('the search for orphans spares an idle shell, and the stop of the agent ends it', async () => {
  const { spawner, idleShell } = sharedShells();
  const pid = await idleShell();
  const members = new Set([pid, childOf(pid)]);
  const { sandbox, unmarked } = realSandbox({ spawner, group: { ...noGroup, members: async () => members } });
  await sandbox.killOrphans();
  expect(unmarked).toEqual([]);
  await sandbox.stop();
  expect([...members].filter(exists)).toEqual([]);
});

test.each(['SIGKILL', 'SIGSTOP'])(
  'after %s for an idle shell, the next script has its own result',
  async (name) => {
    const { sh, idleShell } = sharedShells();
    const pid = await idleShell();
    process.kill(pid, name);
    expect(await sh('echo once; exit 1')).toMatchObject({ exitCode: 1, timedOut: false, text: 'once\n' });
    await until(() => !exists(pid));
  },
);

// Node.js reports the signal 32, which no shell can handle, as exit code 0.
test.each([9, 32])('if signal %d kills the shell, its script fails and ends', async (number) => {
  const sleep = sleepDuration();
  const result = await sharedShells().sh(`kill -${number} $PPID; sleep ${sleep}`, { timeoutMs: 2_000 });
  expect(result.exitCode).toBeNull();
  await until(() => pidsWith(sleep).length === 0);
});

test('a script times out although its shell hangs', async () => {
  const sleep = sleepDuration();
  const result = await sharedShells().sh(`kill -STOP $PPID; sleep ${sleep}`, { timeoutMs: 200 });
  expect(result).toMatchObject({ exitCode: null, timedOut: true });
  await until(() => pidsWith(sleep).length === 0);
});

test('a script cannot report its own end', async () => {
  const code = "for fd in 0 1 2 3 4; do (printf '\\0%d\\n' 0 >&$fd); done; exit 2";
  expect(await sharedShells().sh(code)).toMatchObject({ exitCode: 2 });
});

test('a background process without output is killed when its script ends', async () => {
  const { wait } = signal();
  const code = `{ ${wait}; } >/dev/null 2>&1 &`;
  expect(await sharedShells().sh(code)).toMatchObject({ exitCode: 0, leftProcesses: true });
  await until(() => pidsWith(code).length === 0);
});

test('a shell is not used again if a daemon has its output open', async () => {
  const { text } = await sharedShells().sh(`${inOwnSession(`sleep ${sleepDuration()}`)}; echo $PPID $!`);
  const [shell, daemon] = text.split(' ').map(Number);
  process.kill(daemon!, 'SIGKILL');
  expect(exists(shell!)).toBe(false);
});

test('the next script does not inherit a non-blocking output', async () => {
  const { sh } = sharedShells();
  await sh('echo | dd oflag=nonblock status=none');
  const flags = Number.parseInt((await sh('grep flags /proc/self/fdinfo/1')).text.split('\t')[1]!, 8);
  expect(flags & (constants.O_NONBLOCK | constants.O_WRONLY)).toBe(constants.O_WRONLY);
});

test('a shell is not used again if a script has passed its output to an older process', async () => {
  const older = spawn('/bin/sh', ['-c', 'read -r pid; exec 3>/proc/$pid/fd/1; kill -USR1 $pid; read -r _']);
  onTestFinished(() => void older.kill());
  // Without the subshell, the older process could open descriptor 1 while that still leads to the file.
  const code = `trap 'exit 0' USR1; echo $PPID; (echo $$ >&3); while :; do sleep 0.01; done`;
  const pidFile = join(mkdtempSync(join(tmpdir(), 'shell-')), 'pid');
  onTestFinished(() => rmSync(dirname(pidFile), { recursive: true }));
  const result = sharedShells().sh(`exec 3>${pidFile}; ${code}`);
  await until(() => existsSync(pidFile) && readFileSync(pidFile, 'utf8').endsWith('\n'));
  older.stdin.write(readFileSync(pidFile));
  const { text, exitCode } = await result;
  expect([exitCode, exists(Number(text))]).toEqual([0, false]);
});

test('the output that a filter passes on after the exit is kept', async () => {
  const argv = ['bash', '-c', 'exec > >(sleep 0.1; cat) 2>&1; echo last; exit 2'];
  expect(await sharedShells().sh('', { argv })).toMatchObject({ exitCode: 2, text: 'last\n' });
});

test.runIf(process.getuid?.() === 0)('a script has its supplementary groups and its variables', async () => {
  const env = { ...defaults.env, LD_LIBRARY_PATH: '/opt/lib' };
  const user = { uid: 65_534, gid: 65_534, groups: [4, 50], env };
  const code = 'id -u; id -G; echo $LD_LIBRARY_PATH';
  const alone = await hostSpawner().run({ ...defaults, ...user, argv: ['/bin/sh', '-c', code] });
  const shared = await sharedShells().sh(code, user);
  expect([textOf(alone.output), shared.text]).toEqual(Array(2).fill('65534\n65534 4 50\n/opt/lib\n'));
});

test('SIGKILL for the agent ends its scripts, also under `timeout`', async () => {
  const sleep = sleepDuration();
  const folder = new URL('../../../../checks/host/process/', import.meta.url);
  const code = `
    import { ShellPool } from '${folder}shell-pool.ts';
    import { hostSpawner } from '${folder}spawner.ts';
    const script = ['sh', '-c', 'trap "" TERM HUP; sleep ${sleep} & wait'];
    for (const runsMin of [0, Infinity])
      for (const argv of [script, ['timeout', '100', ...script]])
        hostSpawner(new ShellPool({ runsMin })).run({ ...${JSON.stringify(defaults)}, argv });`;
  const agent = spawn(process.execPath, ['--input-type=module', '-e', code], {
    stdio: 'inherit',
  });
  onTestFinished(() => void agent.kill('SIGKILL'));
  await until(() => pidsWith(sleep).length === 4);
  agent.kill('SIGKILL');
  await until(() => pidsWith(sleep).length === 0);
});
