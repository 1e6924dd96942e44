/**
 * How many notifications whole agents send with the default routes when many hosts lose power, and whether
 * they are true.
 */
import { expect, test } from 'vitest';
import { start } from './power-cuts.ts';

test.each([
  { hosts: 9, seconds: 20, duration: /after (up to )?(about )?2\d s/ },
  { hosts: 5, seconds: 5, duration: /after (up to )?(about )?1?\d s/ },
  { hosts: 5, seconds: 600, duration: /after (up to )?(about )?10 min/ },
])('a power cut of $seconds s for all $hosts hosts is one message', async ({ hosts, seconds, duration }) => {
  const { system, sent, cutPower, runFor } = await start(hosts);
  for (const host of system.hosts) cutPower(host, seconds * 1_000);
  // After a long stop, the servers first give NTP two minutes to set their clocks.
  await runFor(seconds * 1_000 + (seconds > 120 ? 140_000 : 20_000));
  expect(sent).toMatchObject([{ kind: 'resolved', total: hosts, title: expect.stringMatching(duration) }]);
  await runFor(60_000);
  expect(sent).toHaveLength(1);
});

test('31 of 39 hosts that go silent are at most six messages, and cause no warning about the network', async () => {
  const { system, sent, cutPower, runFor } = await start(39);
  for (const host of system.clients.slice(0, 31)) cutPower(host);
  await runFor(160_000);
  expect(sent.length).toBeLessThanOrEqual(6);
  const fromOutage = sent.slice(sent.findIndex(({ kind }) => kind === 'outage'));
  expect(new Set(fromOutage.map(({ incident }) => incident)).size).toBe(1);
  expect(sent.at(-1)).toMatchObject({ kind: 'outage', total: 31 });
});

test('an outage that includes the leader is not resolved while one host stays off', async () => {
  const { system, sent, cutPower, runFor } = await start(12);
  for (const host of [system.leader!, ...system.clients.slice(1, 7)]) cutPower(host, 120_000);
  cutPower(system.clients[0]!);
  await runFor(120_000);
  expect(sent.length).toBeLessThanOrEqual(6);
  const outage = sent.findLast(({ kind }) => kind === 'outage')!;
  expect(outage.total).toBe(8);
  await runFor(90_000);
  expect(sent.findLast(({ incident }) => incident === outage.incident)).toMatchObject({
    kind: 'partly_resolved',
    open: { alerts: [{ node: 'a1' }] },
  });
});

test('the time that the servers need to notice a second failure of a host counts as down', async () => {
  const { system, sent, cutPower, runFor } = await start(5);
  for (const _ of ['first', 'second']) {
    cutPower(system.clients[0]!, 20_000);
    await runFor(45_000);
  }
  const [first, second] = sent
    .filter(({ kind }) => kind === 'resolved')
    .map(({ title }) => Number(/after (\d+) s/.exec(title)![1]));
  // The last contact dates each power cut up to 10 s too early.
  expect(Math.min(first!, second!)).toBeGreaterThanOrEqual(20);
  expect(Math.max(first!, second!)).toBeLessThanOrEqual(30);
});

test('hosts that boot at different times after a power cut are one message, and one that stays off has its own', async () => {
  const { system, sent, cutPower, runFor } = await start(9, 1);
  for (const [n, host] of system.hosts.entries()) cutPower(host, n === 8 ? undefined : 20_000 + n * 5_000);
  await runFor(150_000);
  expect(sent.map(({ kind, total }) => `${kind} ${total}`).sort()).toEqual(['firing 1', 'resolved 8']);
  expect(sent.find(({ kind }) => kind === 'firing')!.alerts).toMatchObject([{ node: 'a8' }]);
});
