import { expect, test } from 'vitest';
import { plannedForWarning } from '../../../../server/leader/self-monitoring/warning-events.ts';
import { callLeader } from '../../../sim/system/applying.ts';
import { FsmHarness } from '../../fsm-harness.ts';
import { silenceNodes } from '../../notify/commands.ts';
import { startSystem } from './system.ts';

test('a nearly full disk gives one warning while it stays near the limit, and changes no check', async () => {
  const { system, followers, wait, told, received } = await startSystem();
  const { length } = system.referenceLog.events;
  for (const freeMiB of [90, 110, 90, 110, 500]) {
    followers[0]!.host.disk.reportedSpace = { freeBytes: freeMiB * 2 ** 20, totalBytes: 1_000 * 2 ** 20 };
    await wait(15);
  }
  expect(told()).toEqual(['firing _server_disk', 'resolved _server_disk']);
  expect(received()[0]!.text).toContain('Only 90 of 1000 MiB are free');
  expect(system.referenceLog.events.slice(length).map(({ Kind }) => Kind)).toEqual([
    'server.warning',
    'problem.opened',
    'alert.opened',
    'server.warning_ended',
    'problem.resolved',
    'alert.resolved',
  ]);
});

test('a voter that stays down gives a warning, which waits for the end of its silence', async () => {
  const { system, followers, wait, told } = await startSystem();
  const match = { node: followers[0]!.name, service: '', check: '', tag: '', labels: {} };
  const times = { startWallMs: null, durationMs: 120_000, recurring: null };
  await callLeader(system, 'silence.put', {
    silence: { id: 's', by: 'ann', reason: 'upgrade', match, ...times },
  });
  followers[0]!.end('kill');
  await wait(115);
  expect(told()).toEqual([]);
  await wait(20);
  expect(told()).toContain('firing _server_voter');
});

test('a voter that is shut down has as long as its host to return', async () => {
  const { followers, wait, told } = await startSystem(3, {}, 120_000);
  followers[0]!.stop();
  await wait(110);
  followers[0]!.start();
  await wait(20);
  expect(told()).toEqual([]);
});

test.each([
  ['disk', true],
  ['delivery', false],
] as const)('a silence of a server holds back its warning about %s: %s', (kind, isHeldBack) => {
  const harness = new FsmHarness();
  harness.alive('s1');
  harness.commit(silenceNodes('s1'));
  const planned = plannedForWarning(
    harness.fsm.state,
    { kind, node: 's1', subject: 'id-s1' },
    harness.wallMs,
  );
  expect(planned !== null).toBe(isHeldBack);
});
