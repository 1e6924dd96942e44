import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { parse } from 'yaml';
import { readAppliedFiles } from '../../../../agent/config/definitions/applied-files.ts';
import { uniqueNames } from '../../../../agent/config/unique-names.ts';
import { blocksOf, read } from '../../../docs/documents.ts';
import { rollcall } from '../../cli/harness.ts';

let folder = '';
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'gatus-'));
});
afterEach(() => rmSync(folder, { recursive: true }));

function put(name: string, text: string): string {
  const path = join(folder, name);
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, text);
  return path;
}

async function convert(...args: string[]) {
  const result = await rollcall(['config', 'convert', ...args]);
  return { ...result, error: result.error.replaceAll(`${folder}/`, '') };
}

test('the example of the guide becomes the targets that the guide shows', async () => {
  const blocks = blocksOf(read('docs/how-to/moving-from-gatus.md'));
  const textOf = (language: string) => blocks.find((block) => block.language === language)!.text;
  const { code, out } = await convert(put('gatus.yaml', textOf('yaml gatus')));
  expect(code).toBe(0);
  expect(parse(out)).toEqual(parse(textOf('yaml apply')));
});

test('what is not translated is listed with its line, and as a comment in the new file', async () => {
  const text = `endpoints:
  - name: shop
    url: https://shop.test/?key=$KEY
    timeout: 5s
    conditions: ["[STATUS] == 200", "[DOMAIN_EXPIRATION] > 720h"]
  - {name: "chat\\nroom", url: "wss://chat.test", conditions: ["[CONNECTED] == true"]}
external-endpoints:
  - {name: Backup, token: swordfish, heartbeat: {interval: 25h}}
suites: []
`;
  const { code, out, error } = await convert(put('gatus.yaml', text));
  expect(code).toBe(0);
  for (const line of [
    'gatus.yaml:4:5: warning: endpoints[0].timeout: shop: Gatus 5 has no key "timeout"',
    'gatus.yaml:5:37: warning: endpoints[0].conditions[1]: shop: not translated: "[DOMAIN_EXPIRATION] > 720h"',
    'gatus.yaml:6:5: warning: endpoints[1]: chat',
    'gatus.yaml:9:1: warning: suites: not translated',
    'Endpoints: 1 of 3 translated completely, 1 in part, 1 left out.',
    '"applied_checks: {allow: [env]}" and these variables: KEY.',
  ]) {
    expect(error).toContain(line);
  }
  expect(out).toMatch(/# not translated: "\[DOMAIN_EXPIRATION.*\n {2}- name: shop/);
  expect(out).toContain('# chat room: the endpoint is left out: there is no check for wss://');
  expect(out + error).not.toContain('swordfish');
  expect(parse(out)).toEqual({
    targets: [expect.objectContaining({ name: 'shop', address: 'shop.test', meta: { alerts: 'none' } })],
    cron_jobs: [{ name: 'backup', every: '25h', grace: '25h', meta: { alerts: 'none' } }],
  });
});

test('apply accepts the result of a file with variables in all places', async () => {
  const text = `alerting: {slack: {default-alert: {failure-threshold: $V}}}
endpoints:
  - name: $V
    group: $V
    url: https://$V/
    interval: $V
    client: {timeout: $V}
    extra-labels: {a: $V}
    alerts: [{type: slack, description: $V}]
    conditions: ["[BODY] == $V"]
`;
  const { out, error } = await convert(put('gatus.yaml', text));
  expect(error).toContain('slack.default-alert.failure-threshold must be a whole number');
  expect(await readAppliedFiles([put('targets.yaml', out)])).toMatchObject({
    problems: [],
    definitions: { targets: [{ name: 'v' }] },
  });
});

test('values that look like numbers or booleans stay as they are written', async () => {
  const text = `endpoints:
  - name: 1.10
    group: 007
    url: https://shop.test/
    method: POST
    body: 1e3
    headers: {A: 2.0, B: 12345678901234567890, C: True, D: 0x1F, E: , 1.0: 5}
    client: {insecure: TRUE}
    alerts: [{type: slack, failure-threshold: 04}]
    conditions: ["[STATUS] == 200"]
`;
  const { out } = await convert(put('gatus.yaml', text));
  const header = { A: '2.0', B: '12345678901234567890', C: 'True', D: '0x1F', E: '', '1.0': '5' };
  expect(parse(out).targets).toMatchObject([
    {
      name: '1.10',
      meta: { group: '007' },
      checks: [{ header, body: '1e3', tls_skip_verify: true, failures_before_critical: 4 }],
    },
  ]);
});

const oneEndpoint = (group: string) =>
  `endpoints: [{name: db, group: ${group}, url: "tcp://db:1", conditions: ["[CONNECTED] == true"], alerts: [{type: slack}]}]`;

test('a folder and its subfolders become one file', async () => {
  put('config.yaml', 'alerting: {slack: {default-alert: {failure-threshold: 7}}}');
  put('eu/db.yaml', oneEndpoint('eu'));
  put('us/.east/db.yml', oneEndpoint('us'));
  expect(await convert(folder, '--output', join(folder, 'new'))).toMatchObject({ code: 0 });
  expect(parse(readFileSync(join(folder, 'new/targets.yaml'), 'utf8')).targets).toMatchObject([
    { name: 'eu-db', meta: { group: 'eu', alerts: 'slack' }, checks: [{ failures_before_critical: 7 }] },
    { name: 'us-db' },
  ]);
});

test.each([
  ['endpoints: [\n', 'not valid YAML'],
  ['endpoints: {a: 1}', 'endpoints: must be a list'],
  ['endpoints: [1, null]', 'there is no endpoint that can be translated'],
])('nothing is written for %j', async (text, message) => {
  put('gatus.yaml', text);
  expect(await convert(folder)).toEqual({ code: 1, out: '', error: expect.stringContaining(message) });
});

test('names are valid and unique', () => {
  const names = ['Café (EU)', '_a.test_', 'DB', 'db', 'db-2', '日本', 'x'.repeat(200)];
  expect(uniqueNames(names.map((name) => ({ name, group: '' })))).toEqual([
    ...['cafe-eu', 'a.test', 'db', 'db-2', 'db-2-2', 'endpoint'],
    'x'.repeat(120),
  ]);
});
