import { expect, test } from 'vitest';
import { callLeader } from '../../../sim/system/applying.ts';
import { startSystem } from './system.ts';

test('a use near the limit is one problem and one notification, and both end by themselves', async () => {
  const { system, leader, wait, told, received } = await startSystem(1);
  const { rpc } = leader.api!;
  const problems = async () =>
    (await callLeader(system, 'problems.list', {})).problems.map(({ check }) => check);
  let count = 0;
  for (const wanted of [800, 790, 810, 690]) {
    for (; count < wanted; count++) {
      const silence = {
        id: `${count}`,
        by: 'deploy',
        reason: '',
        startWallMs: null,
        durationMs: 3_600_000,
        recurring: null,
      };
      void rpc.call('silence.put', {
        silence: { ...silence, match: { node: 'other', service: '', check: '', tag: '', labels: {} } },
      });
    }
    for (; count > wanted; count--) void rpc.call('silence.remove', { id: `${count - 1}` });
    await wait(10);
    expect(await problems()).toEqual(wanted < 700 ? [] : ['_server_silences']);
  }
  expect(told()).toEqual(['firing _server_silences', 'resolved _server_silences']);
  expect(received()[0]!.text).toContain('the author "deploy" with 800. Remove unused ones');
});
