import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { rollcall } from '../harness.ts';

let folder = '';
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'validate-'));
});
afterEach(() => rmSync(folder, { recursive: true }));

function file(name: string, text: string): string {
  writeFileSync(join(folder, name), text);
  return join(folder, name);
}

test('validate prints all errors and warnings and has exit code 1', async () => {
  const path = file('a.yaml', 'prots: {http: 1}\ntelemetry: {}\nserver: maybe\n');
  const { code, out } = await rollcall(['validate', path]);
  expect(code).toBe(1);
  expect(out.replaceAll(`${folder}/`, '').split('\n')).toEqual([
    'a.yaml:1:1: error: prots: is not a known key (did you mean "ports"?)',
    'a.yaml:2:1: warning: telemetry: is a key of Consul that rollcall does not support; it has no effect',
    'a.yaml:3:9: error: server: must be true or false, not a string',
    '1 file read: 2 errors, 1 warning',
    '',
  ]);
});

test('validate accepts a part of a configuration', async () => {
  file('a.yaml', 'check: {name: web, http: "http://localhost/", interval: 10s}\n');
  file('b.json', '{"server": true}');
  expect(await rollcall(['validate', '--partial', folder])).toEqual({
    code: 0,
    out: '2 files read: no errors, no warnings\n',
    error: '',
  });
});

test('validate has exit code 0 if there are only warnings', async () => {
  const { code, out } = await rollcall(['validate', file('a.yaml', 'telemetry: {}\n'), '--format', 'json']);
  expect(code).toBe(0);
  expect(JSON.parse(out)).toMatchObject({
    Valid: true,
    Problems: [{ Level: 'warning', Line: 1, Column: 1, Key: 'telemetry', Suggestion: '' }],
  });
});

test('validate reports a missing file', async () => {
  const { code, out } = await rollcall(['validate', join(folder, 'none.yaml')]);
  expect(code).toBe(1);
  expect(out).toContain('none.yaml: error: cannot be read: there is no such file or folder');
});
