import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import type { AgentConfig } from '../../../../agent/config/agent-config.ts';
import { loadConfig } from '../../../../agent/config/load.ts';
import {
  allChecks,
  applyReloadable,
  compareSettings,
  diffDefinitions,
} from '../../../../agent/config/reload/config-diff.ts';

let folder = '';
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'reload-'));
});
afterEach(() => rmSync(folder, { recursive: true }));

async function config(text: string): Promise<AgentConfig> {
  const path = join(folder, 'a.yaml');
  writeFileSync(path, text);
  const { config, problems } = await loadConfig({ paths: [path], flags: { dev: true, node: 'n' } });
  expect(problems).toEqual([]);
  return config!;
}

const before = `
log_level: info
check: {id: a, name: a, tcp: "localhost:1", interval: 10s}
service:
  name: web
  port: 80
  checks:
    - {id: web-1, tcp: "localhost:2", interval: 10s}
    - {id: web-2, tcp: "localhost:3", interval: 10s}
`;

async function items(from: string, to: string) {
  const registered = (of: AgentConfig) => ({ services: of.services, checks: allChecks(of) });
  return diffDefinitions(registered(await config(from)), registered(await config(to)));
}

test('an unchanged configuration has no differences', async () => {
  expect(await items(before, before)).toEqual([]);
  expect(compareSettings(await config(before), await config(before))).toEqual({ live: [], restart: [] });
});

test('each changed check and service is listed', async () => {
  const after = before
    .replace('id: a, name: a', 'id: b, name: b')
    .replace('localhost:3', 'localhost:4')
    .replace('port: 80', 'port: 81');
  expect(await items(before, after)).toEqual([
    { item: 'service', id: 'web', change: 'changed' },
    { item: 'check', id: 'a', change: 'removed' },
    { item: 'check', id: 'b', change: 'added' },
    { item: 'check', id: 'web-2', change: 'changed' },
  ]);
});

test('a new check of a service does not change the service', async () => {
  const after = `${before}    - {id: web-3, tcp: "localhost:5", interval: 10s}\n`;
  expect(await items(before, after)).toEqual([{ item: 'check', id: 'web-3', change: 'added' }]);
});

test('settings that need a restart are listed and keep their old value', async () => {
  const old = await config(before);
  const young = await config(
    `${before.replace('info', 'debug')}ports: {http: 9999}\nnode_meta: {rack: r2}\n`,
  );
  expect(compareSettings(old, young)).toEqual({ live: ['log_level'], restart: ['node_meta', 'ports.http'] });
  expect(applyReloadable(old, young)).toMatchObject({
    logLevel: 'debug',
    ports: { http: 8500 },
    nodeMeta: {},
  });
});

test.each([
  ['addresses: {http: 127.0.0.2}', 'addresses.http'],
  ['client_addr: 127.0.0.2', 'client_addr'],
  ['ports: {serf_lan: 9301}', 'ports.serf_lan'],
])('after %s, each reload says that %s needs a restart', async (line, key) => {
  const [old, young] = [await config(before), await config(`${before}${line}\n`)];
  expect(compareSettings(old, young).restart).toEqual([key]);
  expect(compareSettings(applyReloadable(old, young), young).restart).toEqual([key]);
});
