import { execFileSync } from 'node:child_process';
import { chmodSync, mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { afterEach, beforeEach, expect, onTestFinished, test } from 'vitest';
import { hostFacts } from '../../../checks/host/host-facts.ts';
import { readTextFile } from '../../../checks/host/path-access.ts';
import { hostProcesses } from '../../../checks/host/process/processes.ts';
import { hostSpawner } from '../../../checks/host/process/spawner.ts';
import { LightAbortController } from '../../../proto/runtime/tasks/light-abort.ts';
import { describeWithFuse, type FuseMount, mountFuse } from '../../fuse.ts';
import { context, pidsWith, realSandbox, script, until } from '../real-host.ts';

test('a run that reads a file again follows a link that has changed', async () => {
  const folder = mkdtempSync(`${tmpdir()}/rollcall-paths-`);
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const { signal } = new LightAbortController();
  for (const name of ['old', 'new']) {
    writeFileSync(`${folder}/${name}`, name);
    symlinkSync(name, `${folder}/link`);
    expect(await readTextFile(`${folder}/link`, signal)).toBe(name);
    for (const each of [name, 'link']) rmSync(`${folder}/${each}`);
  }
});

test('a run reads permissions again after it has waited for a child process', async () => {
  const folder = mkdtempSync(`${tmpdir()}/rollcall-paths-`);
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const facts = hostFacts(hostProcesses());
  const { signal } = new LightAbortController();
  // A child process accesses a named pipe, like a path on NFS.
  execFileSync('mkfifo', [`${folder}/pipe`]);
  expect((await facts.file(folder, signal)).mode).toBe(0o700);
  chmodSync(folder, 0o707);
  await facts.file(`${folder}/pipe`, signal);
  expect((await facts.file(folder, signal)).mode).toBe(0o707);
});

describeWithFuse('paths on another file system', () => {
  const facts = hostFacts(hostProcesses());
  let folder = '';
  let mounts: FuseMount[] = [];
  const mount = async (name: string, cacheSeconds = 0) => {
    mounts.push(await mountFuse(`${folder}/source`, `${folder}/${name}`, cacheSeconds));
    return mounts.at(-1)!;
  };

  beforeEach(() => {
    folder = mkdtempSync(`${tmpdir()}/rollcall-paths-`);
    mkdirSync(`${folder}/source/a b/c`, { recursive: true });
    writeFileSync(`${folder}/source/a b/run`, '#!/bin/sh\npwd; echo "$1"\n', { mode: 0o750 });
  });

  afterEach(async () => {
    for (const each of mounts) await each.remove();
    mounts = [];
    rmSync(folder, { recursive: true });
  });

  test('a child process finds the same facts and errors as the agent itself', async () => {
    await mount('nas');
    symlinkSync('a b/c', `${folder}/source/link`);
    symlinkSync('loop', `${folder}/source/loop`);
    const factsIn = async (name: string) => {
      const path = `${folder}/${name}/link/../run`;
      const file = await facts.file(path);
      const { totalBytes, totalInodes } = await facts.disk(path);
      const errors = ['none', 'a b/run/x', 'loop'].map((bad) =>
        facts.file(`${folder}/${name}/${bad}`).catch(({ code }) => code),
      );
      expect(file.path).toBe(`${folder}/${name}/a b/run`);
      expect(await Promise.all(errors)).toEqual(['ENOENT', 'ENOTDIR', 'ELOOP']);
      const content = [await facts.sha256(path), await facts.firstLine(path)];
      return { ...file, path: '', content, totalInodes, totalGiB: Math.round(totalBytes / 2 ** 30) };
    };
    const direct = await factsIn('source');
    expect(await factsIn('nas')).toEqual({
      ...direct,
      modifiedWallMs: expect.closeTo(direct.modifiedWallMs, 1),
    });
  });

  test('a script runs there with its folder and arguments', async () => {
    await mount('nas');
    const cwd = `${folder}/nas/a b`;
    const result = await realSandbox().checkType.run(script(['./run', '$x y'], { cwd }), context());
    expect(result).toMatchObject({ status: 'passing', output: `${cwd}\n$x y\n` });
  });

  test('a script there whose interpreter is missing gets the same advice as elsewhere', async () => {
    await mount('nas');
    writeFileSync(`${folder}/source/old`, '#!/no/python\n', { mode: 0o750 });
    const { output } = await realSandbox().checkType.run(script([`${folder}/nas/old`]), context());
    expect(output).toContain('needs /no/python, which does not exist');
  });

  test('the error names the mount that hangs, and not the one with the link to it', async () => {
    await mount('home');
    (await mount('nas')).hang();
    symlinkSync(`${folder}/nas/a b`, `${folder}/source/link`);
    const abort = new AbortController();
    const file = facts.file(`${folder}/home/link/run`, abort.signal);
    await until(() => pidsWith(`${folder}/nas/a b/run`).length > 0);
    abort.abort();
    await expect(file).rejects.toThrow(`the file system at ${folder}/nas (`);
  });

  test('few processes wait for a mount that hangs, and a new mount in its place works at once', async () => {
    const old = await mount('nas');
    old.hang();
    const path = `${folder}/nas/a b/run`;
    const abort = new LightAbortController();
    const calls = Promise.allSettled(Array.from({ length: 30 }, () => facts.file(path, abort.signal)));
    await until(() => pidsWith(path).length >= 8);
    old.detach();
    await mount('nas');
    expect(await facts.file(path)).toMatchObject({ isFile: true });
    expect(pidsWith(path)).toHaveLength(8);
    abort.abort();
    expect((await calls).filter(({ status }) => status === 'rejected')).toHaveLength(30);
    await until(() => pidsWith(path).length === 0);
  });

  test('a script that timed out on a path in its arguments is not started again while that path hangs', async () => {
    const nas = await mount('nas', 600);
    const [{ checkType }, memory] = [realSandbox(), new Map()];
    const run = (timeoutMs: number) =>
      checkType.run(script(['ls', `${folder}/nas`]), context({ timeoutMs, memory }));
    expect(await run(60_000)).toMatchObject({ status: 'passing' });
    nas.hang();
    expect((await run(1_000)).output).toContain(`running check: the file system at ${folder}/nas (`);
    expect((await run(1_000)).output).toContain(`cannot run ls: the file system at ${folder}/nas (`);
    nas.resume();
    expect(await run(60_000)).toMatchObject({ status: 'passing' });
  });

  test('starting a program does not block the agent when its file, interpreter or folder hangs', async () => {
    (await mount('nas')).hang();
    writeFileSync(`${folder}/local`, `#!${folder}/nas/python\n`, { mode: 0o755 });
    const limits = { env: {}, timeoutMs: 100, killAfterMs: 100, outputBytesMax: 100 };
    const starts = [
      { argv: [`${folder}/nas/run`] },
      { argv: [`${folder}/local`] },
      { argv: ['/bin/true'], cwd: `${folder}/nas/a b` },
    ];
    const results = await Promise.all(starts.map((start) => hostSpawner().run({ ...limits, ...start })));
    expect(results.map(({ timedOut }) => timedOut)).toEqual([true, true, true]);
  });
});
