import { mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { loadConfig } from '../../../../agent/config/load.ts';
import { changedFiles } from '../../../../agent/config/reload/changed-files.ts';

test('files that were added, changed or removed are named, but not one that was only written again', async () => {
  const folder = mkdtempSync(`${tmpdir()}/rollcall-changed-`);
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const write = (name: string, text = 'checks: []') => writeFileSync(`${folder}/${name}`, text);
  for (const name of ['same.yaml', 'changed.yaml', 'removed.yaml']) write(name);
  const { config } = await loadConfig({ paths: [folder], flags: { dev: true } });
  expect(await changedFiles(config!)).toEqual([]);

  for (const name of ['same.yaml', 'added.yaml', 'notes.txt']) write(name);
  write('changed.yaml', 'services: []');
  rmSync(`${folder}/removed.yaml`);
  symlinkSync('/missing', `${folder}/unreadable.yaml`);
  const names = (await changedFiles(config!)).map((path) => basename(path, '.yaml'));
  expect(names.sort()).toEqual(['added', 'changed', 'removed', 'unreadable']);
});
