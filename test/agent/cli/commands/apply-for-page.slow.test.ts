/** `rollcall apply --for-page` against one real agent with the default rights. The tests run in order. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import type { ApiDefinitionSummary } from '../../../../proto/schema/api/definitions.ts';
import { AgentHarness } from '../../agent-harness.ts';
import { rollcall } from '../harness.ts';

const harness = new AgentHarness(afterAll);
const imported = `
fleet_checks: [{id: root, disk: /, interval: 1h}]
targets: [{name: shop, checks: [{id: port, tcp: "127.0.0.1:1", interval: 1h}]}]
cron_jobs: [{name: backup, every: 1d}]
status_page: {title: Status}
notify:
  receivers: [{name: phone, type: apprise, url: "pover://user@SECRET"}, {name: script, type: exec, args: [page], default: false}]
  routes: [{receiver: phone}]`;

async function apply(text: string, ...flags: string[]): Promise<string> {
  const file = join(harness.folder, 'applied.yml');
  writeFileSync(file, text);
  const { code, out, error } = await rollcall(['apply', file, ...flags, '--http-addr', harness.url]);
  expect(code, error).toBe(0);
  expect(out + error).not.toContain('SECRET');
  return out + error;
}

const get = async (path: string) => (await fetch(`${harness.url}/v1/${path}`)).json();

async function ofPage(): Promise<ApiDefinitionSummary[]> {
  const all = [await get('definitions'), await get('definitions?kind=receivers')].flat();
  return (all as ApiDefinitionSummary[]).filter(({ Owner }) => Owner === 'page');
}

beforeAll(async () => {
  harness.write('checks: []');
  await harness.start();
  await vi.waitFor(ofPage, { timeout: 60_000 });
});

test('the page and a file take definitions over from each other, and a job keeps its URL', async () => {
  expect(await apply(imported)).toContain('rollcall enroll --allow apprise');
  const paths = await get('cron-jobs/paths');
  expect(paths).toHaveProperty('backup');
  expect(await apply(imported, '--for-page', '--dry-run')).toContain(
    '~ receiver phone: the web page takes it over',
  );
  expect(await ofPage()).toEqual([]);
  expect(await apply(imported, '--for-page')).not.toMatch(/no longer change|replaces/);
  expect((await ofPage()).map(({ Name }) => Name)).toEqual(['backup', 'shop', 'phone']);
  expect(await apply(imported, '--for-page')).toContain('No differences (7 unchanged)');
  expect(await apply(imported)).toContain('~ target shop: the file takes it over');
  expect(await ofPage()).toEqual([]);
  expect(await get('cron-jobs/paths')).toEqual(paths);
});

test('a file that differs from the version of the page replaces it with a warning', async () => {
  await apply(imported, '--for-page');
  expect(await apply(imported.replace('1d', '2d').replace('disk: /', 'disk: /var'), '--for-page')).toMatch(
    /~ cron job backup\n +every: 1d → 2d.*warning: backup: the file replaces the version of the web page/s,
  );
});

test('--prune removes only what belongs to files, and the page removes the rest', async () => {
  const text =
    'targets: []\nnotify: {receivers: [{name: chat, type: slack, url: "http://127.0.0.1:1", default: true}]}';
  expect((await apply(text, '--for-page', '--prune')).match(/^- [^,\n]+/gm)).toEqual([
    '- fleet check root',
    '- receiver script',
    '- notify routes',
  ]);
  expect(await ofPage()).toHaveLength(4);
  for (const { Kind, Name, Revision } of await ofPage()) {
    const query = `cas=${Revision}&kind=${Kind === 'receivers' ? Kind : ''}`;
    await fetch(`${harness.url}/v1/definitions/${Name}?${query}`, { method: 'DELETE' });
  }
  expect(await get('apply')).toEqual({
    fleet_checks: [],
    targets: [],
    cron_jobs: [],
    status_page: { title: 'Status' },
  });
});
