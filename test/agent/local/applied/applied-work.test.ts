import { once } from 'node:events';
import { expect, test } from 'vitest';
import { AppliedWork } from '../../../../agent/local/applied/applied-work.ts';
import { hostRandom } from '../../../../proto/runtime/host-random.ts';
import { VirtualClock } from '../../../sim/machine/clock.ts';

test.each([
  { isMove: true, nextIndex: 7, fetches: 1 },
  { isMove: true, nextIndex: 8, fetches: 2 },
  { isMove: false, nextIndex: 7, fetches: 2 },
])(
  'only a move without a new index saves the call to the leader: %o',
  async ({ isMove, nextIndex, fetches }) => {
    const clock = new VirtualClock();
    const calls: string[] = [];
    let index = 7;
    const rpc = {
      async call(method: string) {
        calls.push(method);
        return { index, digest: '', work: null };
      },
      async *stream(_method: string, _params: unknown, { signal }: { signal: AbortSignal }) {
        yield { index };
        await once(signal, 'abort');
      },
    };
    const fleet = await AppliedWork.open({
      clock,
      random: hostRandom(),
      identity: { node: 'web-1', nodeId: 'id' },
      policy: { allow: [] },
      stored: { read: () => undefined },
      rpc: () => rpc,
      outputLimits: () => ({ bytesMax: 4_096, discard: false }),
    } as never);
    fleet.start();
    await clock.settleFor(1_000);
    index = nextIndex;
    fleet.onConnected(isMove);
    await clock.settleFor(1_000);
    await fleet.stop();
    expect(calls).toEqual(Array(fetches).fill('fleet.work'));
  },
);
