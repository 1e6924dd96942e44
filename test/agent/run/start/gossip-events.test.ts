import { expect, onTestFinished, test } from 'vitest';
import { type GossipMembership, startGossip } from '../../../../agent/gossip/runtime/gossip-client.ts';
import { LocalState } from '../../../../agent/local/local-state.ts';
import { GossipEvents } from '../../../../agent/run/start/gossip-events.ts';
import { realClock } from '../../api/http/real-clock.ts';

/** An agent's gossip with its events, and the rows of its checks. */
async function agent(node: string) {
  const membership = await startGossip({ name: node, bind: { host: '127.0.0.1', port: 0 } });
  onTestFinished(() => membership.stop());
  const state = new LocalState({ wallMs: () => 0, record: () => {} });
  const events = new GossipEvents({ clock: realClock, node, membership, state, hasAccessControl: false });
  onTestFinished(() => events.stop());
  return { membership, state, events };
}

const addressOf = ({ local }: GossipMembership) => `${local.host}:${local.port}`;

const http = {
  id: 'http',
  name: 'http',
  notes: '',
  status: 'passing' as const,
  output: '',
  serviceId: '',
  type: 'http',
  definition: {},
};

test('without a server, both agents have the event for a failed check of one of them', async () => {
  const [one, two] = [await agent('one'), await agent('two')];
  await two.membership.join([addressOf(one.membership)]);
  one.state.putCheck(http);
  one.state.changeStatus('http', 'critical', 'HTTP 503', 'check');
  for (const { events } of [one, two]) {
    await expect
      .poll(() => events.localEvents.list().filter(({ Kind }) => Kind === 'check.changed'))
      .toMatchObject([{ Node: 'one', Check: 'http', From: 'passing', To: 'critical', Output: 'HTTP 503' }]);
  }
  expect(two.events.localEvents.list()).toMatchObject([{ Kind: 'node.joined', Node: 'one' }, {}]);
  expect(one.events.checkEvents.counts()).toEqual({ sent: 1, omitted: 0, waiting: 0 });
  expect(two.events.userEvents.list('')).toEqual([]);
});

test('a user event is listed, and the agent answers the health query', async () => {
  const one = await agent('one');
  one.state.putCheck(http);
  await one.membership.fireEvent({ name: 'deploy', payload: Buffer.from('v1'), coalesce: false });
  await expect.poll(() => one.events.userEvents.list('')).toMatchObject([{ Name: 'deploy' }]);
  expect(one.events.localEvents.list()).toEqual([]);
  const request = { payload: new Uint8Array(0), nodes: [], tags: {}, ack: false, relayFactor: 0 };
  const query = (name: string) => one.membership.query({ ...request, name, timeoutMs: 300 });
  const [known, unknown] = await Promise.all([query('rollcall:health'), query('something else')]);
  expect(JSON.parse(Buffer.from(known.answers[0]!.payload).toString())).toMatchObject({
    Node: 'one',
    Checks: { passing: 1 },
  });
  expect(unknown.answers).toEqual([]);
});
