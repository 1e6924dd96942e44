import { expect, test } from 'vitest';
import { ask } from './harness.ts';

const shop = { Node: 'web-1', ServiceID: 'shop-1', ServiceName: 'shop' };
const catalog = {
  'GET /v1/agent/members': { body: [{ Name: 'web-1' }] },
  'GET /v1/events': { body: '', headers: { 'X-Rollcall-Last-Offset': '1', 'X-Rollcall-Offset': '1' } },
  'GET /v1/catalog/nodes': { body: [{ Node: 'web-1' }] },
  'GET /v1/agent/services': { body: { 'shop-1': { ID: 'shop-1', Service: 'shop' } } },
  'GET /v1/operator/raft/configuration': { body: { Servers: [{ Node: 'web-1' }] } },
  'GET /v1/health/state/any': {
    body: [
      { ...shop, CheckID: 'port', Status: 'passing' },
      { ...shop, CheckID: 'page', Status: 'critical' },
    ],
  },
};

test.each([
  'ack wbe-1/shop',
  'query uptime --node wbe-1',
  'silence add --for 1h --reason x --node wbe-1',
  'operator raft remove-peer wbe-1',
])('%s suggests the node and changes nothing', async (line) => {
  const { code, error, requests } = await ask(catalog, line.split(' '));
  expect([code, error]).toEqual([1, expect.stringContaining('did you mean "web-1"?')]);
  expect(requests.filter(({ method }) => method !== 'GET')).toEqual([]);
});

test.each([
  ['ack web-1/shop', '"Check":"page"'],
  ['history web-1/shop', 'node=web-1&check=page'],
  ['events --after 0 --check shop', 'check=port&check=page'],
  ['maint --enable --service shop', '/maintenance/shop-1'],
  ['silence add --for 1h --reason x --check shop', '{"Service":"shop","For"'],
])('%s accepts the name of a service', async (line, sent) => {
  const { requests } = await ask(catalog, line.split(' '));
  expect(requests.map(({ path, query, body }) => `${path}?${query} ${body}`).join('\n')).toContain(sent);
});

test.each(['members', 'checks'])('%s says when access control hides everything', async (command) => {
  const hidden = { 'GET /v1/agent/members': { body: [] }, 'GET /v1/health/state/any': { body: [] } };
  expect((await ask(hidden, [command])).error).toContain('ROLLCALL_HTTP_TOKEN');
});
