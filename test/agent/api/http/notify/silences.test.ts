import { expect, test } from 'vitest';
import { AgentHarness } from '../../../agent-harness.ts';

const silence = { Node: 'web-*', Labels: { team: 'shop' }, For: '2h', By: 'ann', Reason: 'new kernel' };

test('a silence is stored, says what it applies to, and can be removed', async () => {
  const harness = new AgentHarness();
  harness.write('checks: [{id: lamp, ttl: 1m, labels: {team: shop}}, {id: door, ttl: 1m}]');
  await harness.start();
  const add = () => harness.request('PUT', '/v1/silences', silence);
  await expect
    .poll(async () => (await harness.request('GET', '/v1/health/node/web-1')).text, { timeout: 60_000 })
    .toContain('lamp');
  // Until there is a leader.
  await expect.poll(async () => (await add()).status, { timeout: 60_000 }).toBe(200);
  const added = (await add()).json<{ ID: string }>();
  expect(added).toMatchObject({ ...silence, For: '2h0m0s', Nodes: 0, Checks: 1, Cron: '', Next: '' });
  const listed = (await harness.request('GET', '/v1/silences')).json<Array<{ ID: string }>>();
  expect(listed.map(({ ID }) => ID)).toContain(added.ID);
  expect((await harness.request('DELETE', `/v1/silences/${added.ID}`)).status).toBe(200);
  const again = await harness.request('DELETE', `/v1/silences/${added.ID}`);
  expect([again.status, again.text]).toEqual([404, `No silence "${added.ID}"`]);
  const wrong = await harness.request('PUT', '/v1/silences', { ...silence, Cron: '0 3 31 2 *' });
  expect([wrong.status, wrong.text]).toEqual([400, 'Invalid Cron: "0 3 31 2 *" never comes']);
});
