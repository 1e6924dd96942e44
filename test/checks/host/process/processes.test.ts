import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, mkdirSync, mkdtempSync, openSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { expect, onTestFinished, test } from 'vitest';
import { ProcFiles } from '../../../../checks/host/process/proc-files.ts';
import { hostProcesses } from '../../../../checks/host/process/processes.ts';
import { untilExecuted } from '../../../until-executed.ts';

const processes = hostProcesses();
const noMembers = new Set<number>();
const prefix = `ROLLCALL_TEST_RUN=${process.pid}:`;

async function sleeper(env: Record<string, string>) {
  const child = spawn('/bin/sleep', ['100'], { env, stdio: 'ignore' });
  await untilExecuted(child);
  const ended = once(child, 'exit');
  return { pid: child.pid!, ended, end: () => child.kill('SIGKILL') };
}

test('the list contains this process with its arguments and its parent', async () => {
  const [list, again] = await Promise.all([processes.list(), processes.list()]);
  expect(again).toBe(list);
  const self = list.find((one) => one.pid === process.pid)!;
  expect(self.parentPid).toBe(process.ppid);
  expect(self.argv.length).toBeGreaterThan(0);
});

test('a process is found by the variable in its environment, and killed', async () => {
  const marked = await sleeper({ ROLLCALL_TEST_RUN: `${process.pid}:7` });
  const other = await sleeper({ ROLLCALL_TEST_RUN: 'x' });
  const found = await processes.find(prefix, noMembers);
  expect(found.map((one) => [one.pid, one.run, one.name])).toEqual([
    [marked.pid, `${process.pid}:7`, 'sleep'],
  ]);
  expect(processes.kill(found[0]!)).toBe(true);
  expect((await marked.ended)[1]).toBe('SIGKILL');
  expect(await processes.find(prefix, noMembers)).toEqual([]);
  other.end();
});

/** A process without environment variables whose parent has ended. */
async function orphan(): Promise<{ readonly pid: number; end(): void }> {
  const parent = spawn('/bin/sh', ['-c', 'env -i sleep 100 >/dev/null & echo $!'], { env: {} });
  const [text] = (await once(parent.stdout, 'data')) as [Buffer];
  await once(parent, 'exit');
  const pid = Number(text);
  return { pid, end: () => process.kill(pid, 'SIGKILL') };
}

test('members of the control group without the variable are found, except child processes of the agent', async () => {
  const child = await sleeper({});
  const other = await orphan();
  const found = await hostProcesses().find(prefix, new Set([child.pid, other.pid]));
  expect(found).toMatchObject([{ pid: other.pid, run: null }]);
  child.end();
  other.end();
  await child.ended;
});

test('a process that has got the process id of another one is not killed', async () => {
  const child = await sleeper({ ROLLCALL_TEST_RUN: `${process.pid}:8` });
  const [found] = await processes.find(prefix, noMembers);
  expect(processes.kill({ ...found!, startTicks: found!.startTicks - 1 })).toBe(false);
  child.end();
  await child.ended;
  expect(processes.kill(found!)).toBe(false);
});

test('a process that starts between two scans is found by the second', async () => {
  const other = hostProcesses();
  expect(await other.find(prefix, noMembers)).toEqual([]);
  const late = await sleeper({ ROLLCALL_TEST_RUN: `${process.pid}:9` });
  expect(await other.find(prefix, noMembers)).toMatchObject([{ pid: late.pid }]);
  expect(await other.find(prefix, noMembers)).toMatchObject([{ pid: late.pid }]);
  late.end();
  await late.ended;
});

test('processes of another agent on this host are not found', async () => {
  const theirs = await sleeper({ ROLLCALL_TEST_RUN: 'another-agent:1' });
  expect(await hostProcesses().find(prefix, noMembers)).toEqual([]);
  theirs.end();
  await theirs.ended;
});

test('processes whose files block hold up neither the other processes nor the thread pool', async () => {
  const root = mkdtempSync(`${tmpdir()}/proc-`);
  const add = (pid: number) => {
    mkdirSync(`${root}/${pid}`);
    writeFileSync(`${root}/${pid}/stat`, `${pid} (python3) S 1 ${'0 '.repeat(17)}7`);
    writeFileSync(`${root}/${pid}/cmdline`, `python3\0${pid}.py\0`);
    writeFileSync(`${root}/${pid}/environ`, `${prefix}1\0`);
  };
  for (const pid of [2, 3, 4, 5]) add(pid);
  const host = hostProcesses({ root, files: new ProcFiles(200) });
  const scripts = async () => (await host.list()).map(({ argv }) => argv[1]);
  // On a busy machine, a healthy read can miss the short timeout. A later scan then reads the file again.
  const patiently = { timeout: 20_000 };
  await expect.poll(scripts, patiently).toEqual(['2.py', '3.py', '4.py', '5.py']);

  // Reading a named pipe blocks. There are more pipes than Node.js has threads.
  const pipes = ['2/cmdline', '2/environ', '3/cmdline', '3/environ', '4/stat'].map(
    (file) => `${root}/${file}`,
  );
  for (const pipe of pipes) rmSync(pipe);
  execFileSync('mkfifo', pipes);
  const writers = pipes.map((pipe) => openSync(pipe, 'r+'));
  onTestFinished(() => {
    rmSync(root, { recursive: true });
    for (const writer of writers) closeSync(writer);
  });
  rmSync(`${root}/5`, { recursive: true });
  add(6);
  await expect.poll(scripts, patiently).toEqual(['2.py', '3.py', '4.py', '6.py']);
  await expect.poll(() => host.find(prefix, new Set([2])), patiently).toMatchObject([{ pid: 6 }]);
});
