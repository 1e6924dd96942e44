import { expect, test } from 'vitest';
import { startApi } from '../harness.ts';

test('a cursor stores the acknowledged offset', async () => {
  const api = await startApi();
  api.server.flap('ext', 'critical', 9);
  const put = await api.request('/v1/events/cursors/pager', { json: { Offset: 4 } });
  expect([put.status, put.json()]).toEqual([200, { Name: 'pager', Offset: 4 }]);
  expect((await api.request('/v1/events/cursors')).json()).toEqual([
    { Name: 'pager', Offset: 4, Lag: 6, Taken: false, WarnAfter: '5m0s', PendingProblems: 0 },
  ]);
});

test('a cursor can be read and deleted by its name', async () => {
  const api = await startApi();
  await api.request('/v1/events/cursors/a%2Fb', { json: { offset: 0 } });
  expect((await api.request('/v1/events/cursors/a%2Fb')).json()).toMatchObject({ Name: 'a/b' });
  expect((await api.request('/v1/events/cursors/a%2Fb', { method: 'DELETE' })).status).toBe(200);
  const gone = await api.request('/v1/events/cursors/a%2Fb');
  expect([gone.status, gone.text]).toEqual([404, 'No cursor "a/b"']);
});

test('a wrong name, offset or body is rejected', async () => {
  const api = await startApi();
  const cases: Array<[path: string, body: string, status: number, text: RegExp]> = [
    ['/v1/events/cursors/', '{"Offset":1}', 400, /a name has 1 to 128 characters/],
    [`/v1/events/cursors/${'x'.repeat(129)}`, '{"Offset":1}', 400, /a name has 1 to 128 characters/],
    ['/v1/events/cursors/a', '{"Offset":-1}', 400, /offset/i],
    ['/v1/events/cursors/a', '{"Offset":"1"}', 400, /cannot unmarshal string/],
    ['/v1/events/cursors/a', '{}', 400, /Missing Offset/],
    ['/v1/events/cursors/a', '{"WarnAfter":"0"}', 400, /"never", or a duration/],
    ['/v1/events/cursors/a', 'no json', 400, /^Request decode failed/],
    ['/v1/events/cursors/a', '{"Offset":7}', 400, /after the last event/],
  ];
  for (const [path, body, status, text] of cases) {
    const response = await api.request(path, { method: 'PUT', body });
    expect([path, body, response.status]).toEqual([path, body, status]);
    expect(response.text).toMatch(text);
  }
  const giant = await api
    .request(`/v1/events/cursors/${'x'.repeat(1_000_000)}`)
    .catch(() => ({ status: 431 }));
  expect(giant.status).toBe(431);
  expect((await api.request('/v1/events/stream?cursor=')).status).toBe(400);
  expect((await api.request('/v1/events/stream?cursor=a&warn_after=soon')).status).toBe(400);
  expect((await api.request('/v1/events/stream?warn_after=1h')).status).toBe(400);
});

test('a long poll cannot read with a cursor', async () => {
  const api = await startApi();
  const response = await api.request('/v1/events?cursor=pager');
  expect([response.status, response.text]).toEqual([
    400,
    'Invalid cursor: only /v1/events/stream reads with a cursor',
  ]);
});
