import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { configLoaderOf } from '../../../../agent/config/load-in-child.ts';

async function started(checkKeys = '') {
  const home = mkdtempSync(join(tmpdir(), 'rollcall-inputs-'));
  onTestFinished(() => rmSync(home, { recursive: true }));
  const write = (path: string, text: string) => writeFileSync(join(home, path), text);
  mkdirSync(join(home, 'config'));
  write('secret', 'one');
  const checks = `checks: [{id: a, interval: 1m, http: "http://a/\${file:${home}/secret}"${checkKeys}}]`;
  write('config/checks.yaml', checks);
  const load = configLoaderOf({ paths: [join(home, 'config')], flags: { dev: true } });
  return { home, write, checks, load, first: await load({ isStarting: true }) };
}

test('a reload of the same content loads nothing, also if a file was written again', async () => {
  const { write, checks, load, first } = await started();
  write('config/checks.yaml', checks);
  write('secret', 'one');
  expect(first.config?.checks).toHaveLength(1);
  expect(await load({})).toBe(first);
});

test.each([
  ['secret', 'two', /http:\/\/a\/two/],
  ['config/checks.yaml', 'checks: [{id: changed, ttl: 1m}]', /"id":"changed"/],
  ['config/more.yaml', 'checks: [{id: added, ttl: 1m}]', /"id":"added"/],
  ['config/more.conf', 'checks: []', /more.conf[^"]*is skipped/],
])('a reload notices %s', async (path, text, pattern) => {
  const { write, load, first } = await started();
  expect(JSON.stringify(first)).not.toMatch(pattern);
  write(path, text);
  const second = await load({});
  expect(JSON.stringify(second)).toMatch(pattern);
  expect(await load({})).toBe(second);
});

test('a reload refuses what only a start tolerates', async () => {
  const refused = await started(', body: Welcome');
  expect(refused.first.config).not.toBeNull();
  expect((await refused.load({})).config).toBeNull();

  const { home, load } = await started();
  rmSync(join(home, 'secret'));
  expect((await load({ isStarting: true })).config).not.toBeNull();
  expect((await load({})).config).toBeNull();
});

test('a new secret for the files in effect does not hide an edit from the next reload', async () => {
  const { write, load, first } = await started();
  write('config/checks.yaml', 'checks: [{id: changed, ttl: 1m}]');
  write('secret', 'two');
  const withSecret = await load({ files: first.config!.secretFiles!.namedIn, isStarting: true });
  expect(withSecret.config?.checks).toMatchObject([{ id: 'a' }]);
  expect((await load({})).config?.checks).toMatchObject([{ id: 'changed' }]);
});
