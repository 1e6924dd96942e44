import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import * as fc from 'fast-check';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { convertFiles } from '../../../agent/config/convert.ts';
import { loadConfig } from '../../../agent/config/load.ts';
import { formatProblem } from '../../../agent/config/problems.ts';

let folder = '';
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'convert-'));
});
afterEach(() => rmSync(folder, { recursive: true }));

function put(name: string, text: string): string {
  const path = join(folder, name);
  writeFileSync(path, text);
  return path;
}

/** The configuration of an agent with only this file. */
async function load(path: string) {
  const { config, problems } = await loadConfig({ paths: [path], flags: { dev: true, node: 'n' } });
  return {
    config: config && { ...config, configPaths: [], fileHashes: {}, warnings: [] },
    errors: problems.filter(({ level }) => level === 'error').map(formatProblem),
  };
}

async function convert(path: string): Promise<string> {
  const { files, problems } = await convertFiles(path);
  expect(problems.filter(({ level }) => level === 'error')).toEqual([]);
  mkdirSync(join(folder, 'out'), { recursive: true });
  for (const { name, text } of files) writeFileSync(join(folder, 'out', name), text);
  return join(folder, 'out', basename(path).replace(/\.\w+$/, '.yaml'));
}

/** Also words that YAML could read as another type. */
const text = fc.oneof(
  fc.constantFrom('yes', 'null', '1', '0x1f', '1e3', '~', '- a', 'a: b', '#', ' x ', 'two\nlines\n', '<<'),
  fc.string({ minLength: 1 }).filter((value) => !/[$\0]/.test(value)),
);
const seconds = fc.integer({ min: 1, max: 90 }).map((count) => `${count}s`);
const service = fc.record(
  {
    port: fc.integer({ min: 0, max: 65_535 }),
    tags: fc.array(text, { maxLength: 3 }),
    meta: fc.record({ note: text }),
    Check: fc.record({ Script: text, interval: seconds, notes: text }),
    checks: fc.array(fc.record({ tcp: fc.constant('db:1'), interval: seconds, timeout: seconds })),
  },
  { requiredKeys: [] },
);
const configuration = fc.record({
  enable_local_script_checks: fc.constant(true),
  Ports: fc.record({ http: fc.integer({ min: 1, max: 7_999 }) }),
  node_meta: fc.record({ rack: text }),
  check: fc.record({ id: fc.constant('own'), ttl: seconds, notes: text }),
  services: fc
    .array(service, { minLength: 1, maxLength: 3 })
    .map((all) => all.map((one, index) => ({ id: `s${index}`, name: 'web', ...one }))),
});

function toHcl(value: unknown): string {
  if (Array.isArray(value)) return `[${value.map(toHcl).join(', ')}]`;
  if (typeof value !== 'object' || value === null) return JSON.stringify(value);
  const entries = Object.entries(value).map(([key, item]) => `${key} = ${toHcl(item)}`);
  return `{\n${entries.join('\n')}\n}`;
}

test('a converted file of Consul gives the same configuration', async () => {
  await fc.assert(
    fc.property(configuration, async (settings) => {
      const json = put('a.json', JSON.stringify(settings));
      const hcl = put('b.hcl', toHcl(settings).slice(1, -1));
      const expected = await load(json);
      expect(expected).toMatchObject({ config: expect.anything(), errors: [] });
      expect(await load(hcl)).toEqual(expected);
      expect(await load(await convert(json))).toEqual(expected);
      expect(await load(await convert(hcl))).toEqual(expected);
    }),
    { numRuns: 25 },
  );
});

const fixtures = fileURLToPath(new URL('../../fixtures/consul-files/', import.meta.url));

test.each(readdirSync(fixtures))('%s has the same definitions after conversion', async (name) => {
  const read = async (path: string) => {
    const { definitions } = await loadConfig({ paths: [path], flags: {}, partial: true });
    return definitions;
  };
  const path = put(name, readFileSync(join(fixtures, name), 'utf8'));
  expect(await read(await convert(path))).toEqual(await read(path));
});

test('a number of nanoseconds gets a unit, and YAML is not changed', async () => {
  put('a.json', '{"service": {"Name": "a", "Check": {"TTL": 15000000000}}}');
  put('b.yaml', '# comment\nserver: true\n');
  put('c.hcl', '# nothing\n');
  expect((await convertFiles(folder)).files).toEqual([
    { name: 'a.yaml', text: 'services:\n  - name: a\n    check:\n      ttl: 15s\n' },
    { name: 'b.yaml', text: '# comment\nserver: true\n' },
    { name: 'c.yaml', text: '' },
  ]);
});

test('a conversion that would change the order of the files is an error', async () => {
  put('a.hcl', 'server = true');
  put('a.json', '{"server": false}');
  put('a.local.json', '{}');
  const { problems } = await convertFiles(folder);
  expect(problems.map(formatProblem)).toEqual([
    `${folder}/a.json: error: this file and a.hcl would both become a.yaml: rename one of them`,
    `${folder}/a.local.json: error: this file is read after a.json, but a.local.yaml would be read before it: rename one of them`,
  ]);
});

test('keys get the spelling of the reference, except free, unknown and repeated ones', async () => {
  const service = { EnableTagOverride: true, Meta: { Name: 'a' }, Odd: 1, Port: 1, port: 2 };
  const { files } = await convertFiles(put('a.json', JSON.stringify({ service })));
  expect(files[0]?.text).toBe(
    'services:\n  - enable_tag_override: true\n    meta:\n      Name: a\n    Odd: 1\n    Port: 1\n    port: 2\n',
  );
});
