/** A host with the only instance of a service reboots, and its program needs time to start. */
import { expect, test } from 'vitest';
import { callLeader } from './applying.ts';
import { checkOf, started } from './planned-work.ts';

const check = checkOf('db', { interval: '1m', failures_before_critical: 3, start_period: '1m' });

test.each(['is shut down', 'loses power'])(
  'a host that %s is in DNS only when its program works',
  async (how) => {
    const { system, clock, devices, host, told } = await started({
      a1: { services: [{ name: 'db', checks: [check] }] },
      a2: {},
    });
    const isInDns = async () => {
      const read = (of: 'node' | 'nodeChecks') =>
        callLeader(system, 'catalog.query', { query: { of, node: 'a1' }, mode: 'default', maxStaleMs: null });
      const { services } = (await read('node')).rows;
      const { checks } = (await read('nodeChecks')).rows;
      return services.length > 0 && checks.every(({ status }) => status === 'passing');
    };
    // The agent saves the counts of its checks every 15 s.
    await clock.settleFor(20_000);
    if (how === 'loses power') host.end('power');
    else host.shutDown();
    devices.set('db', false);
    await clock.settleFor(20_000);
    const before = told();
    host.start();
    for (const pauseMs of [...Array(30).fill(100), 2_000, 70_000]) {
      await clock.settleFor(pauseMs);
      expect(await isInDns()).toBe(false);
    }
    devices.set('db', true);
    await clock.settleFor(10_000);
    expect([await isInDns(), told()]).toEqual([true, before]);
  },
);
