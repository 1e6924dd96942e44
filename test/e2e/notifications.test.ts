/**
 * Three real servers notify a webhook while they are killed. `ROLLCALL_NOTIFY_ROUNDS` is the number of kills.
 */
import { randomInt } from 'node:crypto';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { type TestAgent, TestFleet } from './agents.ts';
import { CountingWebhook } from './counting-webhook.ts';

const rounds = Number(process.env.ROLLCALL_NOTIFY_ROUNDS ?? 2);
const checksPerRound = 10;

test('a webhook gets each failure and recovery under one key while servers are killed', async () => {
  const fleet = await TestFleet.create();
  const webhook = new CountingWebhook();
  onTestFinished(async () => {
    await fleet.stop();
    webhook.stop();
  });
  const config = join(fleet.folder, 'notify.json');
  const receivers = [{ name: 'ops', type: 'webhook', url: await webhook.start() }];
  const routes = [{ receiver: 'ops', match: { node: 'printer' }, delay: '0s' }, { receiver: 'nobody' }];
  await writeFile(config, JSON.stringify({ notify: { receivers, routes } }));
  const servers = await fleet.startServers(3, ['--config', config]);
  const anyServer = () => servers[randomInt(servers.length)]!;
  const set = (CheckID: string, Status: string) =>
    fleet.until(`${CheckID} is ${Status}`, async () => {
      const body = { Node: 'printer', Address: '127.0.0.9', Check: { CheckID, Name: CheckID, Status } };
      const answer = await anyServer()
        .fetch('PUT', '/v1/catalog/register', body)
        .catch(() => null);
      return answer?.status === 200;
    });
  const received = (check: string, history: string) =>
    fleet.until(`${check}: ${history}`, async () => webhook.histories('ops').get(check)?.includes(history));

  // This problem is open during all kills.
  const checks = ['lasting'];
  // A check that has passed has no start period.
  await set('lasting', 'passing');
  await set('lasting', 'critical');
  await received('lasting', 'firing');
  for (let round = 0; round < rounds; round++) {
    const leader = await leaderOf(fleet, servers);
    const victim = round % 2 === 0 ? leader : anyServer();
    const names = Array.from({ length: checksPerRound }, (_, n) => `check-${round}-${n}`);
    // The kill comes between a request and its answer.
    let left = randomInt(2 * checksPerRound);
    webhook.onAccepted = async () => {
      if (left-- === 0) await victim.process.kill();
    };
    for (const status of ['passing', 'critical', 'passing'])
      await Promise.all(names.map((name) => set(name, status)));
    for (const name of names) await received(name, 'resolved');
    await victim.process.ended;
    victim.restart();
    checks.push(...names);
  }
  await set('lasting', 'passing');
  await received('lasting', 'resolved');
  await fleet.until(
    'a notification without an answer is sent again',
    async () => webhook.repeated.length > 0,
  );

  expect(webhook.histories('ops')).toEqual(new Map(checks.map((check) => [check, 'firing resolved'])));
  for (const again of webhook.repeated) expect(again).toEqual(webhook.accepted.get(again.Key));
});

/** Waits until all servers vote, so that one can be killed. */
function leaderOf(fleet: TestFleet, servers: readonly TestAgent[]): Promise<TestAgent> {
  return fleet.until('all servers vote and know the leader', async () => {
    const [first, ...others] = await Promise.all(
      servers.map((server) => server.get<string>('/v1/status/leader')),
    );
    const leader = servers.find(({ ports }) => first?.endsWith(`:${ports.server}`));
    const raft = await leader?.get<{ Servers: Array<{ Voter: boolean }> }>('/v1/operator/raft/configuration');
    const voters = raft?.Servers.filter(({ Voter }) => Voter).length;
    return voters === servers.length && others.every((other) => other === first) && leader;
  });
}
