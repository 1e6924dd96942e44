import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { loadConfig } from '../../../../agent/config/load.ts';
import { formatProblem } from '../../../../agent/config/problems.ts';

async function load(files: Readonly<Record<string, string>>, partial = true) {
  const folder = mkdtempSync(join(tmpdir(), 'foreign-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  for (const [name, text] of Object.entries(files)) writeFileSync(join(folder, name), text);
  const result = await loadConfig({ paths: [folder], flags: { dev: true, node: 'n' }, partial });
  return {
    config: result.config,
    services: result.definitions.services.map(({ name }) => name),
    problems: result.problems.map((problem) => formatProblem(problem).replace(`${folder}/`, '')),
  };
}

test.each([
  ['service', '{"ID": "web-1", "Name": "web", "Port": 80, "Check": {"TCP": "a:1", "Interval": "9s"}}'],
  ['check', '{"Name": "disk", "Args": ["df"], "Interval": "9s"}'],
])('the body of an API request for a %s gets one error with the solution', async (key, text) => {
  expect((await load({ 'a.json': text })).problems).toEqual([
    `a.json:1:1: error: this is a ${key} as in a request to the HTTP API: in a file, put it under the key "${key}"`,
  ]);
});

test('a file of another program gets one warning, and the other files are still validated', async () => {
  const files = {
    'a.yaml': 'apiVersion: v1\nkind: Pod\nmetadata: {}\n',
    'b.hcl': 'key_prefix "" { policy = "read" }',
    'c.json': 'no JSON',
    'd.hcl': 'service { name = "web" }',
  };
  const foreign = (key: string) =>
    `this is not a configuration file: it has keys such as "${key}"; it is skipped`;
  const { services, problems } = await load(files);
  expect(services).toEqual(['web']);
  expect(problems).toEqual([
    `a.yaml:1:1: warning: ${foreign('apiVersion')}`,
    `b.hcl:1:1: warning: ${foreign('key_prefix')}`,
    expect.stringMatching(/^c\.json:1:1: error: not valid JSON/),
  ]);
  // An agent must not start with a part of its configuration.
  expect((await load(files, false)).config).toBeNull();
});

test('an agent starts beside a file of another program, unless that file has checks', async () => {
  const files = {
    'a.yaml': 'apiVersion: v1\nkind: Pod\nmetadata: {}\n',
    'b.hcl': 'service { name = "web" }',
  };
  expect((await load(files, false)).config?.services).toMatchObject([{ name: 'web' }]);
  expect((await load({ 'a.yaml': `${files['a.yaml']}checks: []` }, false)).config).toBeNull();
});

test('a key that may be a typing error is reported as one', async () => {
  expect((await load({ 'a.yaml': 'nod_name: web\n' })).problems).toEqual([
    'a.yaml:1:1: error: nod_name: is not a known key (did you mean "node_name"?)',
  ]);
});

test.each([
  ['a.yaml', 'apiVersion: v1\nkind: Service\nspec:\n  ports: []\n---\nkind: Pod\n'],
  ['a.yaml', 'Resources:\n  Bucket: !Ref other\n'],
  ['a.json', '{\n  // comment\n  "compilerOptions": {},\n}'],
  ['a.hcl', 'variable "region" { type = list(string) }'],
])('%s of another program is skipped although it cannot be parsed: %j', async (name, text) => {
  const { config, problems } = await load({ [name]: text, 'b.hcl': 'service { name = "web" }' }, false);
  expect(config?.services).toMatchObject([{ name: 'web' }]);
  expect(problems).toEqual([expect.stringMatching(/warning: this file cannot be parsed/)]);
});

test.each([
  ['a.json', '{"comment": "x" "ACL": {"enabled": true}}'],
  ['a.json', '{"servi'],
  ['a.json', '\0\0\0'],
  ['a.hcl', '# note: x\nencrpyt = "abc'],
  ['a.yaml', '- id: disk\n  ttl: 5s\n'],
  ['a.yaml', 'apiVersion: v1\nkind: Pod\n---\nchecks: []\n'],
])('a broken %s that may be a configuration is an error: %j', async (name, text) => {
  expect((await load({ [name]: text }, false)).config).toBeNull();
});
