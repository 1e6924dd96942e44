import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { explain } from '../../../../agent/config/explain.ts';
import { loadConfig } from '../../../../agent/config/load.ts';
import { formatProblem } from '../../../../agent/config/problems.ts';

const folder = mkdtempSync(join(tmpdir(), 'acl-'));
afterAll(() => rmSync(folder, { recursive: true }));

async function load(text: string) {
  const path = join(folder, 'a.yaml');
  writeFileSync(path, text);
  const loaded = await loadConfig({ paths: [path], flags: { dev: true, node: 'n' } });
  const messages = loaded.problems.map((one) => formatProblem(one).replace(`${folder}/`, ''));
  return { ...loaded, messages };
}

test('access control is off by default', async () => {
  const { config } = await load('acl: {enabled: false, default_policy: deny}');
  expect(config?.acl).toBeNull();
});

test('old names of tokens work', async () => {
  const tokens = 'tokens: {default: a, master: b, agent_master: c}';
  const { config } = await load(`acl: {enabled: true, default_policy: deny, token_ttl: 5s, ${tokens}}`);
  expect(config?.acl).toEqual({
    defaultPolicy: 'deny',
    downPolicy: 'extend-cache',
    tokenTtlMs: 5_000,
    keepsTokens: false,
  });
  expect(config?.aclTokens).toEqual({
    agent: '',
    default: 'a',
    dns: '',
    initialManagement: 'b',
    agentRecovery: 'c',
  });
});

test('settings without `enabled` are an error: the agent would be open although its file says otherwise', async () => {
  const { messages } = await load('acl: {default_policy: deny}');
  expect(messages).toEqual([
    'a.yaml:1:1: error: acl: has no effect without `enabled`: set acl.enabled to true or false',
  ]);
});

test('`config explain` hides the tokens', async () => {
  const { tree } = await load('acl: {enabled: true, tokens: {agent: very-secret}}');
  expect(JSON.stringify(explain(tree))).not.toContain('very-secret');
});

test('an empty token is no token', async () => {
  const { config, messages } = await load('acl: {tokens: {agent: ""}}');
  expect(messages).toEqual([]);
  expect(config?.aclTokens.agent).toBe('');
});

test('other empty strings that Consul 1.8.7 accepts are not set either', async () => {
  const { config, messages } = await load(
    '{encrypt: "", node_id: "", node_name: "", alt_domain: "", ca_file: ""}',
  );
  expect(messages).toEqual([]);
  expect(config?.encrypt).toBeNull();
});
