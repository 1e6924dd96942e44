import { expect, test } from 'vitest';
import type { ServerConnection } from '../../../../agent/link/servers/server-source.ts';
import { StandbyConnections } from '../../../../agent/link/servers/standby-connections.ts';
import { sleep } from '../../../../proto/runtime/tasks/notifier.ts';
import { VirtualClock } from '../../../sim/machine/clock.ts';

function standbyOf(connectMs: number) {
  const clock = new VirtualClock();
  const made: Array<{ nodeId: string; usable: boolean }> = [];
  const standby = new StandbyConnections({
    clock,
    others: () => [{ nodeId: 's2' }, { nodeId: 's3' }],
    connect: async ({ nodeId }) => {
      await sleep(clock, connectMs, new AbortController().signal);
      const connection = {
        nodeId,
        usable: true,
        close: async () => Object.assign(connection, { usable: false }),
      };
      made.push(connection);
      return connection as unknown as ServerConnection;
    },
  });
  const open = () => made.filter(({ usable }) => usable).map(({ nodeId }) => nodeId);
  return { clock, standby, made, open };
}

test('each server has one connection, a lost one is replaced, and all end two minutes after the last ping', async () => {
  const { clock, standby, made, open } = standbyOf(3_000);
  for (let ping = 0; ping < 10; ping++) {
    standby.keep();
    await clock.settleFor(2_000);
  }
  expect(open()).toEqual(['s2', 's3']);
  made[0]!.usable = false;
  standby.keep();
  await clock.settleFor(119_000);
  expect(open()).toEqual(['s3', 's2']);
  await clock.settleFor(2_000);
  expect(open()).toEqual([]);
});

test('a connection that opens after the stop is closed', async () => {
  const { clock, standby, made, open } = standbyOf(100);
  standby.keep();
  await standby.stop();
  await clock.settleFor(200);
  expect(made).toHaveLength(2);
  expect(open()).toEqual([]);
});
