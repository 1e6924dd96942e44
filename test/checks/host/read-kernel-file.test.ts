import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { readKernelFile } from '../../../checks/host/read-kernel-file.ts';

test('files of any size are read whole, also at the same time', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'rollcall-kernel-file-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const texts = ['', 'a', 'b'.repeat(16_384), '€'.repeat(50_000), 'cc'];
  for (const [at, text] of texts.entries()) writeFileSync(join(folder, `${at}`), text);
  const readAll = () => Promise.all(texts.map((_, at) => readKernelFile(join(folder, `${at}`), 'utf8')));
  expect(await readAll()).toEqual(texts);
  // Now there is a buffer to reuse.
  expect(await readAll()).toEqual(texts);
  await expect(readKernelFile(join(folder, 'missing'), 'utf8')).rejects.toMatchObject({ code: 'ENOENT' });
});
