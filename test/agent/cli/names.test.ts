import { expect, test } from 'vitest';
import type { Reply } from '../../http/server.ts';
import { ask, fakeAgent, rollcall, similar } from './harness.ts';

const shop = { Node: 'web-1', ServiceID: 'shop-1', ServiceName: 'shop' };
const checks = {
  body: [
    { ...shop, CheckID: 'port', Status: 'passing' },
    { ...shop, CheckID: 'page', Status: 'critical' },
  ],
};
const catalog = {
  'GET /v1/agent/members': { body: [{ Name: 'web-1' }] },
  'GET /v1/events': { body: '', headers: { 'X-Rollcall-Last-Offset': '1', 'X-Rollcall-Offset': '1' } },
  'GET /v1/catalog/nodes': { body: [{ Node: 'web-1' }] },
  'GET /v1/agent/services': { body: { 'shop-1': { ID: 'shop-1', Service: 'shop' } } },
  'GET /v1/operator/raft/configuration': { body: { Servers: [{ Node: 'web-1' }] } },
  'GET /v1/health/state/any': checks,
  'GET /v1/health/node/web-1': checks,
  'GET /v1/lists/nodes': { body: { Total: 0 } },
  'GET /v1/lists/checks': { body: { Rows: [], Matching: 0 } },
};

test.each([
  'ack wbe-1/shop',
  'query uptime --node wbe-1',
  'silence add --for 1h --reason x --node wbe-1',
  'operator raft remove-peer wbe-1',
])('%s suggests the node and changes nothing', async (line) => {
  const { code, error, requests } = await ask({ ...catalog, ...similar('web-1') }, line.split(' '));
  expect([code, error]).toEqual([1, expect.stringContaining('did you mean "web-1"?')]);
  expect(requests.filter(({ method }) => method !== 'GET')).toEqual([]);
});

test.each([
  ['ack web-1/shop', '"Check":"page"'],
  ['history web-1/shop', 'node=web-1&check=port'],
  ['events --after 0 --check shop', 'check=port&check=page'],
  ['maint --enable --service shop', '/maintenance/shop-1'],
  ['silence add --for 1h --reason x --check shop', '{"Service":"shop","For"'],
])('%s accepts the name of a service', async (line, sent) => {
  const { address, requests } = await fakeAgent(({ method, path, query }) => {
    const replies = { ...catalog, ...similar(query.getAll('field').includes('CheckID') ? 'port' : 'shop') };
    return (replies as Record<string, Reply>)[`${method} ${path}`];
  });
  await rollcall([...line.split(' '), '--http-addr', address]);
  expect(requests.map(({ path, query, body }) => `${path}?${query} ${body}`).join('\n')).toContain(sent);
});

test.each(['members', 'checks'])('%s says when access control hides everything', async (command) => {
  const hidden = {
    'GET /v1/status/gossip': { body: { Members: [] } },
    'GET /v1/agent/members': { body: [] },
    'GET /v1/health/state/any': { body: [] },
  };
  expect((await ask(hidden, [command])).error).toContain('ROLLCALL_HTTP_TOKEN');
});
