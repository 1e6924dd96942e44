import { chmodSync, mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { expect, onTestFinished, test } from 'vitest';
import { openSharedMemoryFolder } from '../../../../agent/run/host/runtime-folder.ts';
import { skipWithoutLinux } from '../../../linux.ts';

test('the folder keeps its files, and is not used if another user could have prepared it', (t) => {
  skipWithoutLinux(t);
  const parent = mkdtempSync(`${tmpdir()}/rollcall-`);
  onTestFinished(() => rmSync(parent, { recursive: true }));
  const first = openSharedMemoryFolder('own', parent);
  writeFileSync(`${first}/file`, 'kept');
  expect(readFileSync(`${openSharedMemoryFolder('own', parent)}/file`, 'utf8')).toBe('kept');
  symlinkSync(`${parent}/own`, `${parent}/link`);
  mkdirSync(`${parent}/open`);
  chmodSync(`${parent}/open`, 0o777);
  expect(['link', 'open'].map((name) => openSharedMemoryFolder(name, parent))).toEqual([null, null]);
  rmSync(`${parent}/own`, { recursive: true });
  mkdirSync(`${parent}/own`);
  expect(() => writeFileSync(`${first}/file`, 'lost')).toThrow('ENOENT');
});
