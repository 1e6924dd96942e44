/**
 * An outage of 200 hosts with whole servers in virtual time, with the default settings: the messages that a
 * person gets.
 */
import { expect, test } from 'vitest';
import type { CommandBody } from '../../../../server/state/fsm/command.ts';
import { TestCluster, until } from '../../cluster.ts';
import { setCheck, silenceNodes } from '../commands.ts';
import { TestReceivers, webhook } from '../receivers.ts';

const hosts = Array.from({ length: 200 }, (_, n) => `web-${n + 1}`);

/** `meta` is that of the 200 hosts. */
async function start(meta: Record<string, string>, { healthyCount = 100, servers = 1 } = {}) {
  const cluster = new TestCluster('outage');
  const receivers = new TestReceivers({ receivers: [{ ...webhook('chat'), type: 'slack' }] });
  cluster.notify = () => receivers;
  await cluster.grow(servers);
  await cluster.settle(3_000);
  const write = async (...bodies: CommandBody[]) => {
    const { raftNode } = (await cluster.leader()).consensus;
    await until(cluster, Promise.all(bodies.map((body) => raftNode.propose(body))));
  };
  const healthy = ['switch', ...Array.from({ length: healthyCount }, (_, n) => `db-${n}`)];
  await write(
    ...healthy.map((node) => setCheck(node, 'passing', { meta: { env: 'prod' } })),
    ...hosts.map((node) => setCheck(node, 'passing', { meta })),
  );
  /** Ten hosts per second. */
  const set = async (nodes: readonly string[], status: string) => {
    for (const node of nodes) {
      await write(setCheck(node, status, { meta }));
      await cluster.settle(100);
    }
  };
  const messagesAfter = async (ms: number) => {
    await cluster.settle(ms);
    return receivers.received.splice(0);
  };
  return { cluster, write, set, messagesAfter };
}

test('a power failure is three messages, and hosts that stay down do not hide the recovery of the others', async () => {
  const { cluster, set, messagesAfter } = await start({ env: 'prod', room: 'b' }, { servers: 3 });
  await set(hosts.slice(0, 30), 'critical');
  (await cluster.leader()).crash();
  await set(hosts.slice(30), 'critical');
  const failures = await messagesAfter(90_000);
  // The former leader stays down, which is another problem.
  expect(failures.pop()!.alerts).toMatchObject([{ check: '_server_voter' }]);
  expect(failures).toHaveLength(3);
  expect(failures[2]!.title).toBe('up is critical on 200 hosts');
  expect(failures[2]!.text).toContain('The nodes have in common: room=b\n');

  await set(hosts.slice(0, 198), 'passing');
  const recoveries = await messagesAfter(90_000);
  expect(recoveries.map(({ kind, total }) => `${kind} ${total}`)).toEqual(['partly_resolved 198']);
  expect(recoveries[0]!.text).toContain('Still failing: web-199 (up), web-200 (up)');

  await set(hosts.slice(198), 'passing');
  expect(await messagesAfter(10_000)).toMatchObject([{ kind: 'resolved', total: 2 }]);
});

test('with `depends_on`, a failed switch is one message, and one outage that names it, also when it is detected after its hosts', async () => {
  const { write, set, messagesAfter } = await start({ depends_on: 'switch' });
  await set(hosts.slice(0, 50), 'critical');
  await write(setCheck('switch', 'critical'));
  await set(hosts.slice(50), 'critical');
  expect(await messagesAfter(90_000)).toMatchObject([
    { kind: 'firing', alerts: [{ node: 'switch' }] },
    { kind: 'outage', total: 201, text: expect.stringContaining('Cause: check up on switch') },
  ]);
  await write(setCheck('switch', 'passing'));
  await set(hosts, 'passing');
  expect(await messagesAfter(10_000)).toMatchObject([
    { kind: 'resolved', total: 1 },
    { kind: 'resolved', total: 201 },
  ]);
});

test('the hosts behind a silenced switch cause no message', async () => {
  const { write, set, messagesAfter } = await start({ depends_on: 'switch' });
  await write(silenceNodes('switch'), setCheck('switch', 'critical'));
  await set(hosts, 'critical');
  expect(await messagesAfter(60_000)).toEqual([]);
});

test('200 of 1,000 hosts are below the share of an outage, and are four messages', async () => {
  const { set, messagesAfter } = await start({ room: 'b' }, { healthyCount: 800 });
  await set(hosts, 'critical');
  const messages = await messagesAfter(90_000);
  expect(messages.map(({ total }) => total)).toEqual([65, 129, 193, 200]);
  expect(messages[3]!.text).toContain('room=b');
});
