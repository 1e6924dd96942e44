import { createHook } from 'node:async_hooks';
import { chmodSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { hostFacts } from '../../../checks/host/host-facts.ts';
import { hostProcesses } from '../../../checks/host/process/processes.ts';
import { hostSpawner } from '../../../checks/host/process/spawner.ts';
import { textOf } from '../../../checks/output-buffer.ts';
import type { SandboxResult } from '../../../checks/script/sandbox.ts';
import type { ControlGroup } from '../../../proto/runtime/check-host.ts';
import { skipWithoutLinux } from '../../linux.ts';
import {
  context,
  inOwnSession,
  noGroup,
  pidsWith,
  realSandbox,
  script,
  shell,
  signal,
  sleepDuration,
  until,
} from '../real-host.ts';

function outputOf(result: SandboxResult): string {
  return result.ok ? textOf(result.result.output) : `refused: ${result.reason}`;
}

test("a script gets PATH and the variables of its definition, but not the agent's environment", async () => {
  const environment = { PATH: '/usr/bin:/bin', LANG: 'C', SECRET: 'x', PROXY: 'y', LC_ALL: 'C' };
  const { sandbox } = realSandbox({ environment });
  const spec = script(['/usr/bin/env'], { env: { ONE: '1' }, env_allow: ['PROXY'] });
  const names = outputOf(await sandbox.run(spec, context()))
    .trim()
    .split('\n')
    .map((line) => line.split('=')[0])
    // bash, the /bin/sh of macOS, sets this variable itself.
    .filter((name) => name !== 'SHLVL')
    .toSorted();
  expect(names).toEqual(['LC_ALL', 'ONE', 'PATH', 'PROXY', 'ROLLCALL_RUN']);
});

test.each([
  [{}, 'LC_ALL=C.UTF-8'],
  [{ env: { LANG: 'fr_FR.UTF-8' } }, 'LANG=fr_FR.UTF-8'],
  [{ env: { LC_ALL: 'fr_FR.UTF-8' } }, 'LC_ALL=fr_FR.UTF-8'],
  [{ env_allow: ['LANG'] }, 'LANG=de_DE.UTF-8'],
])('a script does not use the locale of the host unless the definition says so: %j', async (keys, locale) => {
  const { sandbox } = realSandbox({
    environment: { PATH: '/usr/bin:/bin', LANG: 'de_DE.UTF-8', LANGUAGE: 'de', LC_NUMERIC: 'de_DE.UTF-8' },
  });
  const env = outputOf(await sandbox.run(script(['/usr/bin/env'], keys), context()));
  expect(env.split('\n').filter((line) => /^(?:LANG|LC_)/.test(line))).toEqual([locale]);
});

test('a process that left the group with setsid is killed after the run', async (t) => {
  skipWithoutLinux(t);
  const { sandbox } = realSandbox();
  const sleep = sleepDuration();
  const result = await sandbox.run(shell(`${inOwnSession(`sleep ${sleep}`)}; echo done`), context());
  expect(outputOf(result)).toBe('done\n');
  await until(() => pidsWith(sleep).length === 0);
  expect(sandbox.orphansKilled).toBe(1);
});

test('a daemon is killed by the next scan', async (t) => {
  skipWithoutLinux(t);
  const { sandbox } = realSandbox();
  const sleep = sleepDuration();
  const forked = signal();
  const flight = `(setsid sh -c 'sleep ${sleep} >/dev/null 2>&1 </dev/null & ${forked.give}' >/dev/null 2>&1 &) ; ${forked.wait}`;
  await sandbox.run(shell(flight), context());
  await until(() => pidsWith(sleep).length === 1);
  await sandbox.killOrphans();
  await until(() => pidsWith(sleep).length === 0);
});

test('killOrphans does not kill active runs', async () => {
  const { sandbox } = realSandbox();
  const [started, scanned] = [signal(), signal()];
  const run = sandbox.run(shell(`${started.give}; ${scanned.wait}; echo alive`), context());
  await until(started.given);
  await sandbox.killOrphans();
  scanned.set();
  expect(outputOf(await run)).toBe('alive\n');
});

/** A control group that contains all running processes with this argument. */
function groupWith(argument: string): ControlGroup {
  return { ...noGroup, members: async () => new Set(pidsWith(argument)) };
}

test('a process in the control group that cleared its environment is killed and reported', async (t) => {
  skipWithoutLinux(t);
  const sleep = sleepDuration();
  const { sandbox, unmarked } = realSandbox({ group: groupWith(sleep) });
  await sandbox.run(shell(inOwnSession(`env -i /bin/sleep ${sleep} >/dev/null 2>&1`)), context());
  await sandbox.killOrphans();
  expect(unmarked).toMatchObject([{ name: 'sleep', argv: ['/bin/sleep', sleep], run: null }]);
  expect(sandbox.orphansKilled).toBe(1);
  await until(() => pidsWith(sleep).length === 0);
});

test('a process that cleared its environment lives until its run is over', async (t) => {
  skipWithoutLinux(t);
  const sleep = sleepDuration();
  const { sandbox, unmarked } = realSandbox({ group: groupWith(sleep) });
  const [started, scanned] = [signal(), signal()];
  const inner = `${started.give}; ${scanned.wait}`;
  const run = sandbox.run(shell(`env -i /bin/sh -c '${inner}' sh ${sleep}; echo done`), context());
  await until(started.given);
  await sandbox.killOrphans();
  scanned.set();
  expect(outputOf(await run)).toBe('done\n');
  expect(unmarked).toEqual([]);
});

test('after a crash, the agent kills the processes that its scripts left behind', async (t) => {
  skipWithoutLinux(t);
  const owner = `test-crash-${process.pid}`;
  const sleep = sleepDuration();
  const flight = inOwnSession(`sleep ${sleep} >/dev/null 2>&1`);
  await realSandbox({ owner }).sandbox.run(shell(flight), context());
  await until(() => pidsWith(sleep).length === 1);
  await realSandbox({ owner: 'another-agent' }).sandbox.killOrphans();
  expect(pidsWith(sleep)).toHaveLength(1);
  await realSandbox({ owner }).sandbox.killOrphans();
  await until(() => pidsWith(sleep).length === 0);
});

test('an agent that is PID 1 refuses scripts and names the solution', async () => {
  const { sandbox } = realSandbox({ isInit: true });
  expect(outputOf(await sandbox.run(shell('true'), context()))).toMatch(
    /^refused: refused to run scripts: .*--init/,
  );
});

test('a missing user or group is an error with a reason', async () => {
  const { sandbox } = realSandbox();
  expect(outputOf(await sandbox.run(shell('true', { user: 'nobody-here' }), context()))).toBe(
    'refused: there is no user "nobody-here" on this host',
  );
  expect(outputOf(await sandbox.run(shell('true', { group: 'nobody-here' }), context()))).toBe(
    'refused: there is no group "nobody-here" on this host',
  );
});

test('a script can run as another user, with the home folder of that user', async (t) => {
  skipWithoutLinux(t);
  t.skip(process.getuid?.() !== 0, 'needs root');
  const { sandbox } = realSandbox();
  const result = await sandbox.run(shell('id -u; echo $HOME $USER', { user: 'nobody' }), context());
  const [, , uid, , , home] = readFileSync('/etc/passwd', 'utf8')
    .split('\n')
    .find((line) => line.startsWith('nobody:'))!
    .split(':');
  expect(outputOf(result)).toBe(`${uid}\n${home} nobody\n`);
});

test('a script can delete its working directory', async () => {
  const { sandbox } = realSandbox();
  const folder = mkdtempSync(path.join(os.tmpdir(), 'rollcall-cwd-'));
  const result = await sandbox.run(shell('rmdir "$PWD"; echo gone', { cwd: folder }), context());
  expect(outputOf(result)).toBe('gone\n');
  expect(await sandbox.run(shell('true', { cwd: folder }), context())).toMatchObject({
    ok: true,
    result: { startError: 'ENOENT' },
  });
  rmSync(folder, { recursive: true, force: true });
});

/** Writes a shell script that prints `text`, in a new folder. Returns the path of the script. */
function echoScript(text: string): string {
  const folder = mkdtempSync(path.join(os.tmpdir(), 'rollcall-sandbox-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  writeFileSync(`${folder}/run`, `#!/bin/sh\necho ${text}\n`, { mode: 0o755 });
  return `${folder}/run`;
}

test('a run reads each part of its paths once, and runs that start together share the reads', async () => {
  const { sandbox } = realSandbox();
  const program = echoScript('ok');
  const countFileCalls = async (runs: number) => {
    let calls = 0;
    const hook = createHook({
      init(_id, type) {
        if (type.startsWith('FSREQ')) calls++;
      },
    }).enable();
    const results = await Promise.all(
      Array.from({ length: runs }, () => sandbox.run(script([program]), context())),
    );
    hook.disable();
    expect(results.map(outputOf)).toEqual(Array(runs).fill('ok\n'));
    return calls;
  };
  // The first run loads execa.
  await countFileCalls(1);
  const ofOne = await countFileCalls(1);
  // The mounts, two first lines and the links to the shell take about 22 calls.
  expect(ofOne).toBeLessThan(28 + program.split('/').length);
  expect(await countFileCalls(5)).toBeLessThan(2 * ofOne);
});

test('the next run notices a changed link and changed permissions', async () => {
  const { sandbox } = realSandbox();
  const [one, two] = [echoScript('one'), echoScript('two')];
  const link = `${one}-link`;
  const sameContext = context();
  const run = async () => outputOf(await sandbox.run(script([link]), sameContext));
  symlinkSync(one, link);
  expect(await run()).toBe('one\n');
  chmodSync(two, 0o757);
  rmSync(link);
  symlinkSync(two, link);
  expect(await run()).toContain('is writable by others');
  chmodSync(two, 0o755);
  expect(await run()).toBe('two\n');
});

test('the spawner is told if the folder, the program or its interpreter may hang', async () => {
  const program = echoScript('ok');
  const cwd = path.dirname(program);
  const run = vi.fn(hostSpawner().run);
  for (const hanging of [cwd, program, '/bin/sh', '/other']) {
    const isDirectlyAccessible = async (each: string) => each !== hanging;
    const facts = { ...hostFacts(hostProcesses()), isDirectlyAccessible };
    const result = await realSandbox({ spawner: { run }, facts }).sandbox.run(
      script([program], { cwd }),
      context(),
    );
    expect(outputOf(result)).toBe('ok\n');
  }
  expect(run.mock.calls.map(([request]) => request.mayHang)).toEqual([true, true, true, false]);
});
