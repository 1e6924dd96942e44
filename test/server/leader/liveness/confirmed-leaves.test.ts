import { expect, test } from 'vitest';
import type { PingResult } from '../../../../proto/schema/member-report.ts';
import { ConfirmedLeaves } from '../../../../server/leader/liveness/confirmed-leaves.ts';
import { VirtualClock } from '../../../sim/machine/clock.ts';
import { SimDisk } from '../../../sim/machine/disk.ts';
import { SeededRandom } from '../../../sim/machine/random.ts';
import { FakeGossip } from '../../fakes.ts';
import { FsmHarness } from '../../fsm-harness.ts';
import { addEnrolled, contextOf } from './fixtures.ts';

test.each([
  [true, 15],
  [false, 200],
])(
  '200 leaves are confirmed and saved until the agents return (with a leader: %s, %i pings at once)',
  async (hasLeader, atOnce) => {
    const [clock, harness, gossip] = [new VirtualClock(), new FsmHarness(), new FakeGossip()];
    const disk = new SimDisk({ random: new SeededRandom(1) });
    const ports = { ...contextOf(clock, harness, gossip), disk, folder: 'data', hasLeader: () => hasLeader };
    const names = Array.from({ length: 200 }, (_, n) => `web-${n}`);
    let result: PingResult = 'left';
    let pings = 0;
    gossip.ping = () => {
      pings += 1;
      return new Promise((resolve) => clock.after(20, () => resolve(result)));
    };
    for (const name of names) addEnrolled(harness, name);
    const firstRun = new AbortController();
    void new ConfirmedLeaves(ports).run(firstRun.signal);
    for (const name of names) gossip.setMember(name, { state: 'left' });
    expect(pings).toBe(atOnce);
    await clock.settleFor(1_000);
    firstRun.abort();
    result = 'timeout';
    const leaves = new ConfirmedLeaves(ports);
    void leaves.run(new AbortController().signal);
    await clock.settleFor(5_000);
    expect(names.filter((name) => !leaves.has(name))).toEqual([]);
    result = 'answered';
    await clock.settleFor(15_000);
    expect(await disk.list('data')).toEqual([]);
  },
);
