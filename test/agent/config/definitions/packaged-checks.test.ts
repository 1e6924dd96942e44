import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { loadConfig } from '../../../../agent/config/load.ts';
import { read } from '../../../docs/documents.ts';

const packaged = read('agent/package/etc/checks.yaml');
const others = ['host-units', 'host-memory', 'host-load', 'host-bonds', 'host-listeners'];
const own = 'checks: [{id: host-disks, disk: /, interval: 1m}]';

test.each([
  // If this case fails after a change of checks.yaml, add the new hash to packaged-checks.ts.
  ['the file of the package', { 'checks.yaml': packaged }, ['host-disks', ...others]],
  ['a changed file', { 'checks.yaml': packaged.replace('85%', '80%') }, []],
  ['a copy', { 'checks.yaml': packaged, 'mine.yaml': packaged }, []],
  ['a file that is read earlier', { 'a.yaml': own, 'checks.yaml': packaged }, others],
])('the default checks with %s', async (_, files, ids) => {
  const folder = mkdtempSync(join(tmpdir(), 'rollcall-defaults-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  for (const [name, text] of Object.entries(files)) writeFileSync(join(folder, name), text);
  const { definitions, problems } = await loadConfig({ paths: [folder], flags: {}, partial: true });
  expect(problems).toEqual([]);
  expect(definitions.checks).toHaveLength(6);
  expect(definitions.checks.filter(({ isDefault }) => isDefault).map(({ id }) => id)).toEqual(ids);
});
