import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, test } from 'vitest';
import { loadConfig } from '../../agent/config/load.ts';
import { formatProblem } from '../../agent/config/problems.ts';

const folder = fileURLToPath(new URL('../../examples/checks/', import.meta.url));
const schemaFile = '../config.schema.json';
const files = readdirSync(folder);

test.each([...files, '../hardware/hardware.yaml'])('%s has no errors or warnings', async (name) => {
  const { problems } = await loadConfig({ paths: [join(folder, name)], flags: { dev: true } });
  expect(problems.map(formatProblem)).toEqual([]);
});

test.each(files.filter((name) => name.endsWith('.yaml')))(
  '%s has the comment with the schema for editors',
  (name) => {
    const [first] = readFileSync(join(folder, name), 'utf8').split('\n', 1);
    expect(first).toBe(`# yaml-language-server: $schema=${schemaFile}`);
  },
);

test('all examples together are a valid configuration', async () => {
  const { problems } = await loadConfig({ paths: [folder], flags: { dev: true } });
  expect(problems.map(formatProblem)).toEqual([]);
});

test('the templates of the example are applied', async () => {
  const { config } = await loadConfig({ paths: [join(folder, 'templates.yaml')], flags: { dev: true } });
  expect(config!.services.map(({ name, port, tags }) => ({ name, port, tags }))).toEqual([
    { name: 'catalogue', port: 8082, tags: [] },
    { name: 'blog', port: 8081, tags: ['static'] },
  ]);
  expect(config!.checks.map(({ id, intervalMs }) => `${id} ${intervalMs}`)).toEqual([
    'port-printer-1.example.org 30000',
    'port-printer-2.example.org 30000',
    'search 5000',
    'images 5000',
  ]);
});
