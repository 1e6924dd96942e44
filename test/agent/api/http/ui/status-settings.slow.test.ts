/** An operator, an editor and files share the status page of one real agent. The tests run in order. */
import { readFileSync } from 'node:fs';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import type { StatusPage } from '../../../../../proto/schema/status-page.ts';
import { freePort } from '../../../../ports.ts';
import { AgentHarness } from '../../../agent-harness.ts';
import { rollcall } from '../../../cli/harness.ts';

const harness = new AgentHarness(afterAll);
const root = '11111111-2222-3333-4444-555555555555';
const editor = '11111111-2222-3333-4444-666666666666';
const png = Buffer.from('\x89PNG\r\n\x1a\nMARK', 'latin1');
const logo = `data:image/svg+xml;base64,${png.toString('base64')}`;
const job = { name: 'internal-7', title: 'Backup', every: '1d' };
const groups = [{ name: 'Jobs', services: [{ node: job.name }] }];
let publicUrl: string;

async function ask(token: string, method: string, path: string, body?: object) {
  const options = { method, headers: { 'X-Consul-Token': token }, body: body ? JSON.stringify(body) : null };
  const answer = await fetch(`${harness.url}/v1/${path}`, options);
  return `${answer.status} ${await answer.text()}`;
}
const read = async (path: string) => JSON.parse((await ask(root, 'GET', path)).slice(4));
const edit = (Values: object, Seen = {}, token = root) =>
  ask(token, 'PUT', 'status/settings', { Values, Seen });
const asRoot = (...words: string[]) => rollcall([...words, '--http-addr', harness.url, '--token', root]);
const published = async () => (await (await fetch(`${publicUrl}/v1/status/page`)).json()) as StatusPage;
const patience = { timeout: 30_000 };

beforeAll(async () => {
  const port = await freePort();
  publicUrl = `http://127.0.0.1:${port}`;
  harness.write(`checks: []
ports: {status_page: ${port}}
acl: {enabled: true, default_policy: deny, tokens: {initial_management: ${root}}}`);
  await harness.start();
  await vi.waitUntil(async () => (await ask(root, 'GET', 'status/settings')).startsWith('200'), patience);
  await asRoot('acl', 'token', 'create', '--editor', '--secret', editor);
});

test('the web page cannot change the entries of a file, and an editor exposes no name through them', async () => {
  await ask(root, 'PUT', 'apply', {
    cron_jobs: [job],
    status_page: { groups: [...groups, { name: 'Soon', services: [{ node: 'later' }] }] },
  });
  expect(await edit({ groups: [] })).toMatch(/^409.*file/);
  expect(await ask(editor, 'PUT', 'apply', { cron_jobs: [{ ...job, title: undefined }] })).toMatch(
    /^403.*title/,
  );
  expect(await ask(editor, 'DELETE', `apply?kind=cron_jobs&name=${job.name}`)).toMatch(/^403.*status page/);
  const later = { Kind: 'cron_jobs', Definition: { ...job, name: 'later' } };
  expect(await ask(editor, 'POST', 'definitions', later)).toMatch(/^400.*only an operator/);
  expect(await ask(editor, 'PUT', 'apply', { cron_jobs: [{ ...job, title: 'Copies' }] })).toMatch(/^200/);
});

test('--for-page hands over the keys and the notices, and a second time reopens no notice', async () => {
  const incidents = [{ kind: 'information', title: 'We moved', start: '2020-01-01 09:00' }];
  const file = {
    cron_jobs: [job],
    status_page: { title: 'Shop', timezone: 'Asia/Tokyo', groups, incidents },
  };
  await ask(root, 'PUT', 'apply', file);
  await ask(root, 'PUT', 'apply/for-page', file);
  expect(await read('status/settings')).toMatchObject({
    FromFile: [],
    FromPage: ['title', 'timezone', 'groups'],
  });
  const [{ ID, Title, Start, Kind }] = (await read('status/notices')).Notices;
  expect([Kind, Date.parse(Start)]).toEqual(['information', Date.UTC(2020, 0)]);
  await ask(editor, 'PUT', `status/notices/${ID}?cas=1`, { Kind, Title, Start, End: 'now' });
  expect(await ask(root, 'PUT', 'apply/for-page', file)).toContain('"Changes":[]');
  expect((await read('status/preview')).Incidents).toMatchObject([{ ID, End: expect.stringMatching(/^2/) }]);
  expect(await ask(root, 'PUT', 'apply?prune', { targets: [] })).toContain('"Changes":[]');
  expect((await asRoot('export', '--only-files')).out).not.toContain('status_page');
  expect((await asRoot('export')).error).toContain('status_page.title');

  expect(await ask(root, 'PUT', 'apply', { status_page: { title: 'Shop', incidents } })).toMatch(
    /status_page.title: the web page can no longer.*without what was changed or ended/,
  );
  expect((await read('status/preview')).Incidents).toMatchObject([{ ID, End: '' }]);
  expect(await edit({ title: 'Mine' })).toMatch(/^409.*belongs to a file/);
});

test('only an operator changes the page, and not what a colleague has changed', async () => {
  expect(await edit({ description: 'A' }, {}, editor)).toMatch(/^403/);
  expect(await ask('', 'GET', 'status/preview')).toMatch(/^403/);
  expect(await edit({ description: 'A' }, { description: null })).toMatch(/^200/);
  expect(await edit({ description: 'B' }, { description: null })).toMatch(/^409/);
  for (const link of ['javascript:alert(1)', '//example.com', 'https://ada:secret@example.com'])
    expect(await edit({ link })).toMatch(/^400.*"Path":\["link"\]/);
  expect(await edit({ groups: [{ name: 'Web', services: [{ node: 'typo' }] }] })).toMatch(/^400.*typo/);
});

test('the public port serves the logo by its content, and apart from the data', async () => {
  await edit({ logo, link: 'https://example.com' });
  const { Logo } = await vi.waitUntil(
    async () => published().then((page) => page.Logo !== undefined && page),
    patience,
  );
  const answer = await fetch(`${publicUrl}/${Logo}`);
  expect(Buffer.from(await answer.arrayBuffer())).toEqual(png);
  expect(Object.fromEntries(answer.headers)).toMatchObject({
    'content-type': 'image/png',
    'x-content-type-options': 'nosniff',
    'content-security-policy': expect.stringContaining('sandbox'),
  });
  expect((await fetch(`${harness.url}/${Logo}`)).status).toBe(404);
  expect((await fetch(`${publicUrl}/v1/status/preview`)).status).toBe(404);
});

test('what an editor removes leaves the page, and only a restore or an operator publishes it again', async () => {
  const snapshot = `${harness.folder}/backup.snap`;
  await asRoot('snapshot', 'save', snapshot);
  const { Revision } = await read(`definitions/${job.name}`);
  const body = { Kind: 'cron_jobs', Definition: { ...job, title: undefined } };
  expect(await ask(editor, 'PUT', `definitions/${job.name}?cas=${Revision}`, body)).toMatch(
    /^400.*\["title"\]/,
  );
  expect(await ask(editor, 'DELETE', `definitions/${job.name}?cas=${Revision}`)).toMatch(/^200/);
  expect(await ask(editor, 'POST', 'definitions', body)).toMatch(/^200/);
  expect((await read('status/preview')).Groups).toEqual([]);
  await ask(root, 'PUT', 'apply', { status_page: { groups: [] } });
  const { status } = await fetch(`${harness.url}/v1/snapshot?token=${root}`, {
    method: 'PUT',
    body: readFileSync(snapshot),
  });
  expect(status).toBe(200);
  expect(await read('status/settings')).toMatchObject({ Values: { groups, logo }, FromFile: ['title'] });
});
