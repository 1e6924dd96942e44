import { expect, test } from 'vitest';
import type { Request } from '../../../http/server.ts';
import { fakeAgent, rollcall } from '../harness.ts';

const rows = [
  ['web-1', 'disk'],
  ['web-1', 'http'],
  ['web-2', 'disk'],
  ['prod', 'kubernetes:deployment/shop/cart'],
].map(([Node, CheckID]) => ({ Node, CheckID }));

function past({ query }: Request, known: (node: string, check: string) => boolean) {
  const Node = query.get('node')!;
  const Check = query.get('check') ?? '';
  const span = { Status: 'passing', From: '2026-11-22T02:00:00.000Z', To: '', Seconds: 3_600, Offset: 0 };
  return {
    Node,
    Check,
    Since: '2026-11-22T02:00:00.000Z',
    Until: '2026-11-22T03:00:00.000Z',
    Truncated: false,
    Leaderless: [],
    Status: 'passing',
    StatusSince: '2026-11-20T00:00:00.000Z',
    Changes: 0,
    Uptime: 1,
    Spans: known(Node, Check) ? [{ ...span, Output: '' }] : [],
  };
}

/** `hidden`: number of checks that are not on the first page of the list. */
function agentWithHistory(known: (node: string, check: string) => boolean, hidden = 0) {
  return fakeAgent((request) => {
    const [node, named] = [request.query.get('node'), request.query.get('named')];
    const found = rows.filter(({ Node, CheckID }) => Node === node || CheckID === named);
    const Rows = found.map(({ Node, CheckID }) => ({ Node, ID: CheckID }));
    if (request.path === '/v1/lists/nodes') return { body: { Total: Math.min(1, found.length) } };
    if (request.path === '/v1/lists/checks') return { body: { Rows, Matching: found.length + hidden } };
    if (['/v1/health/node/web-1', '/v1/health/state/any'].includes(request.path)) return { body: rows };
    return request.path === '/v1/events/history' ? { body: past(request, known) } : undefined;
  });
}

test.each([
  ['web-1', ['web-1 ', 'web-1 disk', 'web-1 http']],
  ['web-2', ['web-2 ', 'web-2 disk']],
  ['disk', ['web-1 disk', 'web-2 disk']],
  ['web-1/http', ['web-1 http']],
  ['shop/cart', ['prod kubernetes:deployment/shop/cart']],
  ['gone/http', ['gone http']],
  ['gone', ['gone ']],
])('history %s shows %j', async (name, subjects) => {
  const agent = await agentWithHistory(() => true);
  const at = ['--http-addr', agent.address, '--format', 'json'];
  const { code, out } = await rollcall(['history', name, '--since', '1h', ...at]);
  expect(code).toBe(0);
  const asked = agent.requests.filter(({ path }) => path === '/v1/events/history');
  expect(asked.every(({ query }) => query.get('since') === '1h')).toBe(true);
  const answers = JSON.parse(out) as Array<{ Node: string; Check: string }>;
  expect(answers.map(({ Node, Check }) => `${Node} ${Check}`)).toEqual(subjects);
});

test('history of a node has a timeline, and a table row for each check', async () => {
  const agent = await agentWithHistory(() => true);
  const { out } = await rollcall(['history', 'web-2', '--http-addr', agent.address]);
  expect(out).toContain('web-2: passing since 2026-11-20T00:00:00.000Z\n');
  expect(out).toMatch(/^Node +Check +Status +Since +Changes +Up\nweb-2 +disk +passing .* 0 +100 %\n$/m);
});

test('history of a name without events is an error', async () => {
  const agent = await agentWithHistory(() => false);
  expect(await rollcall(['history', 'nobody', '--http-addr', agent.address])).toEqual({
    code: 1,
    out: '',
    error: 'rollcall: unknown node, service or check "nobody"\n',
  });
});

test('history says how many checks it leaves out, also with JSON', async () => {
  const { address } = await agentWithHistory(() => true, 4_800);
  expect((await rollcall(['history', 'disk', '--http-addr', address])).out).toContain('… and 4800 more');
  const { error } = await rollcall(['history', 'disk', '--format', 'json', '--http-addr', address]);
  expect(error).toContain('… and 4800 more');
});
