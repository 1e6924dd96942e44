import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { explain } from '../../../../agent/config/explain.ts';
import { loadConfig } from '../../../../agent/config/load.ts';
import { applyReloadable } from '../../../../agent/config/reload/config-diff.ts';
import { keysAt } from '../../../../agent/config/schema.ts';
import { allKeys } from '../../../../agent/config/settings/index.ts';
import { startApi } from '../../api/http/harness.ts';

function load(text: string) {
  const folder = mkdtempSync(join(tmpdir(), 'settings-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  writeFileSync(join(folder, 'a.yaml'), text);
  return loadConfig({ paths: [folder], flags: { dev: true, node: 'n' } });
}

const gossipKey = (fill: number) => Buffer.alloc(32, fill).toString('base64');

test('every nested key has a block, so that files can set it', () => {
  for (const { key } of allKeys) {
    const path = key.split('.');
    expect(keysAt(path.slice(0, -1)), key).toContain(path.at(-1));
  }
});

test.each([
  ['encrypt: VALUE'],
  ['acl: {enabled: true, tokens: {agent: VALUE}}'],
  ['acl: {enabled: true, tokens: {master: VALUE, initial_management: other}}'],
  ['check: {name: a, ttl: 5s, token: VALUE}'],
  ['service: {name: a, token: VALUE}'],
  ['watches: [{type: nodes, args: [a], token: VALUE}]'],
  [
    'watches: [{type: nodes, handler_type: http, http_handler_config: {path: "http://a", header: {Authorization: [VALUE]}}}]',
  ],
])('a secret is listed for redaction, and hidden in config explain and /v1/agent/self: %s', async (text) => {
  const secret = gossipKey(1);
  const { config, tree } = await load(text.replace('VALUE', secret));
  expect(config!.secrets).toContain(secret);
  expect(JSON.stringify(explain(tree))).not.toContain(secret);
  const api = await startApi({ config: config! });
  const self = (await api.request('/v1/agent/self')).json();
  expect(self).toMatchObject({ DebugConfig: { nodeName: 'n' } });
  expect(JSON.stringify(self)).not.toContain(secret);
});

test('after reloads, the gossip key in use stays secret, and keys that were never used are dropped', async () => {
  const loaded = await Promise.all([1, 2, 3].map((fill) => load(`encrypt: ${gossipKey(fill)}`)));
  const current = loaded.map(({ config }) => config!).reduce(applyReloadable);
  expect(current.secrets).toEqual([gossipKey(3), gossipKey(1)]);
});

test('an invalid acl.token_ttl is an error with its position', async () => {
  const { problems } = await load('acl:\n  enabled: true\n  token_ttl: soon\n');
  expect(problems).toMatchObject([{ level: 'error', key: 'acl.token_ttl', at: { line: 3, column: 14 } }]);
});
