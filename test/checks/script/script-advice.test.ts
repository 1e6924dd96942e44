/** Scripts that cannot run, with real files and programs. */
import { chmodSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { context, realSandbox, script } from '../real-host.ts';

const { checkType, sandbox } = realSandbox();
const folder = mkdtempSync(join(tmpdir(), 'rollcall-advice-'));
afterAll(async () => {
  await sandbox.stop();
  rmSync(folder, { recursive: true });
});

function file(name: string, text: string): string {
  const path = join(folder, name);
  writeFileSync(path, text);
  chmodSync(path, 0o755);
  return path;
}

async function outputOf(args: string[], keys: object = {}): Promise<string> {
  const { status, output } = await checkType.run(script(args, keys), context());
  expect(status).not.toBe('passing');
  return output;
}

test('a script with Windows line ends gets the command that converts it', async () => {
  const path = file('dos.sh', '#!/bin/sh\r\necho ok\r\n');
  const text = `${path} has Windows line ends: convert it with sed -i 's/\\r$//' ${path}`;
  expect(await outputOf([path])).toBe(text);
  const env = file('dos-env.sh', '#!/usr/bin/env sh\r\necho ok\r\n');
  expect(await outputOf([env])).toContain(`${env} has Windows line ends`);
  const sourced = file('dos-if.sh', 'if true; then\r\n  echo ok\r\nfi\r\n');
  expect(await outputOf(['/bin/sh', sourced])).toContain(`${sourced} has Windows line ends`);
});

test('a script whose interpreter is missing names the interpreter', async () => {
  const path = file('odd', '#!/opt/no-such-python\n');
  expect(await outputOf([path])).toContain(`${path} needs /opt/no-such-python, which does not exist`);
});

test('a relative path says which folder it is relative to', async () => {
  file('ok.sh', '#!/bin/sh\nexit 1\n');
  expect(await outputOf(['./ok.sh'])).toBe(
    'fork/exec ./ok.sh: no such file or directory in /: use the absolute path, or set cwd',
  );
  expect(await outputOf(['/bin/sh', './ok.sh'])).toContain(
    'there is no ./ok.sh in /: use the absolute path, or set cwd',
  );
  expect(await outputOf(['/bin/sh', '-c', './ok.sh -w 5'])).toContain('there is no ./ok.sh in /: use the');
  expect(await outputOf(['./ok.sh'], { cwd: folder })).toBe('');
});

test('a missing cwd is named', async () => {
  expect(await outputOf(['/bin/sh', '-c', 'true'], { cwd: '/no/such/folder' })).toBe(
    'the folder /no/such/folder (cwd) does not exist',
  );
});

test('the output of a script that fails by itself is unchanged', async () => {
  expect(await outputOf([file('bad.sh', '#!/bin/sh\necho broken; exit 2\n')])).toBe('broken\n');
});
