/** What the servers guarantee for the web page, also if two requests arrive at the same moment. */
import { expect, test } from 'vitest';
import { AgentHarness } from '../../../agent-harness.ts';

async function startAgent(config = '{}'): Promise<AgentHarness> {
  const harness = new AgentHarness();
  harness.write(config);
  await harness.start();
  const isReady = async () => (await harness.request('GET', '/v1/status/settings')).status;
  await expect.poll(isReady, { timeout: 60_000 }).toBe(200);
  return harness;
}

test('a change with the same key is done once, and a notice with the same id is posted once', async () => {
  const agent = await startAgent();
  const post = (Title: string, key: string, query = '') =>
    agent.request('POST', `/v1/status/notices${query}`, { Title }, { 'Idempotency-Key': key });
  const answers = await Promise.all([post('a', '1'), post('a', '1')]);
  expect(new Set([...answers, await post('a', '1')].map(({ text }) => text)).size).toBe(1);
  await post('a', '2');
  await post('b', '1');
  const id = `?id=${'ab'.repeat(16)}`;
  expect([(await post('c', '3', id)).status, (await post('c', '4', id)).status]).toEqual([200, 409]);
  const notices = (await agent.request('GET', '/v1/status/notices')).json();
  expect(notices).toMatchObject({ Notices: ['a', 'a', 'b', 'c'].map((Title) => ({ Title })) });
});

test('of two people who change the same version of a plan, the second gets a conflict', async () => {
  const agent = await startAgent();
  const put = (By: string, query = '') =>
    agent.request('PUT', `/v1/silences/a${query}`, {
      Node: 'db',
      Maintenance: true,
      For: '1h',
      By,
      Reason: 'work',
    });
  const seen = async () =>
    `?cas=${JSON.parse((await agent.request('GET', '/v1/silences')).text)[0].Revision}`;
  await put('ann');
  const first = await seen();
  const answers = await Promise.all([put('ben', first), put('cy', first)]);
  expect(answers.map(({ status }) => status).sort()).toEqual([200, 409]);
  expect((await agent.request('DELETE', `/v1/silences/a${first}`)).status).toBe(409);
  const second = await seen();
  expect((await agent.request('DELETE', `/v1/silences/a${second}`)).status).toBe(200);
  expect(await put('ann', second)).toMatchObject({ status: 409, text: expect.stringContaining('ended') });
});

test('of two people who acknowledge at once, the second learns who has it', async () => {
  const agent = await startAgent('check: {id: disk, ttl: 1m, status: critical}');
  const listed = async () => JSON.parse((await agent.request('GET', '/v1/problems')).text).Problems[0];
  await expect.poll(listed, { timeout: 60_000 }).toBeDefined();
  const ack = (By: string) =>
    agent.request('PUT', '/v1/notify/ack?first', { Node: 'web-1', Check: 'disk', By });
  const answers = await Promise.all([ack('ann'), ack('ben')]);
  const { AcknowledgedBy: By } = await listed();
  expect(answers.map((each) => each.json())).toMatchObject([{ By }, { By }]);
});

test('a published website keeps a title, and work on the host at its address can be announced', async () => {
  const agent = await startAgent();
  const Definition = { name: 'shop', checks: [{ id: 'port', tcp: '127.0.0.1:1', interval: '1h' }] };
  const add = (keys: object) =>
    agent.request('POST', '/v1/definitions', { Kind: 'targets', Definition: { ...Definition, ...keys } });
  expect((await add({ name: '..' })).json()).toMatchObject({ Errors: [{ Path: ['name'] }] });
  const { Revision } = JSON.parse((await add({ title: 'Shop' })).text);
  const groups = [{ name: 'Web', services: [{ node: 'shop' }] }];
  await agent.request('PUT', '/v1/status/settings', { Values: { groups }, Seen: {} });
  const refused = await agent.request('PUT', `/v1/definitions/shop?cas=${Revision}`, {
    Kind: 'targets',
    Definition,
  });
  expect(refused.json()).toMatchObject({ Errors: [{ Path: ['title'] }] });
  const address = { ...Definition, name: '127.0.0.1-1' };
  const apply = (body: object) => agent.request('PUT', '/v1/apply', body);
  const services = [{ node: 'shop' }, { node: address.name }];
  await apply({
    targets: [{ ...address, title: 'Blog' }],
    status_page: { groups: [{ name: 'Web', services }] },
  });
  expect((await apply({ targets: [address] })).text).toContain('customers would see the address');
  expect((await agent.request('DELETE', `/v1/apply?kind=targets&name=${address.name}`)).status).toBe(400);
  expect((await apply({ targets: [address], status_page: { groups } })).status).toBe(200);
  const affected = async () => (await agent.request('GET', '/v1/status/affected/web-1')).json();
  await expect.poll(affected, { timeout: 60_000 }).toEqual({ Entries: ['Shop'] });
});
