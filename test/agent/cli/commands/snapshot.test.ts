import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { afterAll, afterEach, beforeEach, expect, onTestFinished, test } from 'vitest';
import { RealDisk } from '../../../../proto/runtime/disk/disk.ts';
import { writeSnapshot } from '../../../../proto/runtime/store/snapshot-file.ts';
import { encodeState, viewState } from '../../../../server/state/fsm/snapshot.ts';
import { emptyState } from '../../../../server/state/fsm/state.ts';
import { HttpServer } from '../../../http/server.ts';
import { AgentHarness } from '../../agent-harness.ts';
import { rollcall } from '../harness.ts';

const agent = new AgentHarness(afterAll);
let starting: Promise<void> | undefined;
const started = () => (starting ??= agent.startForSessions());
let folder = '';
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'rollcall-snapshot-'));
});
afterEach(() => rmSync(folder, { recursive: true }));

test('snapshot inspect rejects a file with a single flipped bit', async () => {
  const path = join(folder, 'a.snapshot');
  const membership = { voters: ['a'], outgoing: null, learners: [], addresses: {} };
  const meta = { index: 7, term: 2, membership, membershipIndex: 1 };
  const offsets = { logId: 'log', firstOffset: 1, lastOffset: 9, wallMs: 0 };
  const file = await new RealDisk().open(path, { create: true });
  const header = { meta, ...offsets, clusterId: 'c', nodeId: 'a' };
  await writeSnapshot(file, header, encodeState(viewState(emptyState('log'))));
  await file.close();
  const good = await rollcall(['snapshot', 'inspect', path, '--format', 'json']);
  expect(JSON.parse(good.out)).toMatchObject({ Index: 7, Term: 2, LastOffset: 9, Nodes: 0, Voters: 1 });
  const bytes = readFileSync(path);
  for (let at = 0; at < bytes.length; at += 13) {
    const flipped = Buffer.from(bytes);
    flipped[at]! ^= 1 << (at % 8);
    writeFileSync(path, flipped);
    const { code, error } = await rollcall(['snapshot', 'inspect', path]);
    expect([at, code, error]).toEqual([
      at,
      1,
      expect.stringMatching(/^rollcall: \S+a\.snapshot: (not a snapshot|the |format |wrong |unexpected )/),
    ]);
  }
});

test('snapshot save and restore say how many keys and sessions a snapshot has', async () => {
  await started();
  for (const key of ['a', 'b']) await agent.request('PUT', `/v1/kv/${key}`);
  await agent.request('PUT', '/v1/session/create');
  const snapshot = (verb: string) =>
    rollcall(['snapshot', verb, join(folder, 'a.snap'), '--http-addr', agent.url]);
  expect((await snapshot('save')).out).toMatch(/^Keys +2\nSessions +1$/m);
  expect((await snapshot('restore')).out).toContain('2 keys and 1 sessions');
});

const [upload, finish, whole] = ['PUT /v1/snapshot/upload', 'PUT /v1/snapshot/restore', 'PUT /v1/snapshot'];

test.each([
  ['a leader that takes uploads', '', [upload, finish]],
  ['an agent of the previous release', upload, [upload, 'GET /v1/snapshot', whole]],
  ['a lost confirmation', finish, [upload, finish, whole]],
])('snapshot restore lists the changes, and restores once, with %s', async (_, failing, expected) => {
  await started();
  const file = join(folder, 'a.snap');
  await rollcall(['snapshot', 'save', file, '--http-addr', agent.url]);
  await agent.request('PUT', '/v1/kv/newer');
  const gaps = async () => (await agent.request('GET', '/v1/events/search')).json<{ Gaps: [] }>().Gaps.length;
  const gapsBefore = await gaps();
  const routes: string[] = [];
  const proxy = await new HttpServer({
    raw: async (request, response) => {
      const { method = '', url = '', headers } = request;
      const route = `${method} ${url.replace(/(?<=restore)\/.*/, '')}`;
      routes.push(route);
      const key = headers['idempotency-key'];
      const answer = await fetch(agent.url + url, {
        method,
        ...(method === 'PUT' && { body: await buffer(request) }),
        ...(key && { headers: { 'Idempotency-Key': `${key}` } }),
      });
      const body = Buffer.from(await answer.arrayBuffer());
      if (route === failing) response.writeHead(route === upload ? 404 : 502).end();
      else response.writeHead(answer.status).end(body);
    },
  }).listen();
  onTestFinished(() => proxy.close());
  const { out } = await rollcall(['snapshot', 'restore', file, '--http-addr', proxy.url]);
  expect(out).toMatch(/^disappears +key +newer\b.*^Restored/ms);
  expect(routes).toEqual(expected);
  expect([(await agent.request('GET', '/v1/kv/newer')).status, await gaps()]).toEqual([404, gapsBefore + 1]);
});

test('snapshot restore says that it may have taken effect if the agent stops answering', async () => {
  await started();
  const file = join(folder, 'a.snap');
  await rollcall(['snapshot', 'save', file, '--http-addr', agent.url]);
  const proxy = await new HttpServer({
    raw: async (request, response) => {
      const body = await buffer(request);
      if (`PUT ${request.url}` !== upload) return void response.destroy();
      response.end(await (await fetch(agent.url + request.url, { method: 'PUT', body })).text());
    },
  }).listen();
  onTestFinished(() => proxy.close());
  const { code, error } = await rollcall(['snapshot', 'restore', file, '--http-addr', proxy.url]);
  expect([code, error]).toEqual([1, expect.stringMatching(/cannot connect.*may\shave\staken\seffect/s)]);
});
