import { expect, test } from 'vitest';
import { PendingCalls } from '../../../../../proto/rpc/pending-calls.ts';
import type { CallOptions, RpcPeer } from '../../../../../proto/rpc/rpc.ts';
import { makeHandlers } from '../../../../../server/api/rpc/dispatch.ts';
import type { MethodContext } from '../../../../../server/api/rpc/methods/context.ts';
import { VirtualClock } from '../../../../sim/machine/clock.ts';

const leader: RpcPeer = { kind: 'server', node: 's1', nodeId: 'id-s1', clusterId: '' };
const nextTurn = () => new Promise(setImmediate);

/**
 * A server whose remote agents never answer, and were last heard 30 s ago. Only `punctual` was heard 10 s
 * ago.
 */
function serverWith(nodes: readonly string[], msPerPing: number) {
  const clock = new VirtualClock();
  const pinged: string[] = [];
  let workedMs = 0;
  const agentOf = (node: string) => ({
    node,
    call(method: string, _: unknown, options: CallOptions) {
      workedMs += msPerPing;
      pinged.push(node);
      return new PendingCalls(clock).wait(1, method, options, () => {});
    },
  });
  const agents = new Map(nodes.map((node) => [node, [agentOf(node)]]));
  const { calls } = makeHandlers({
    clock: { nowMs: () => workedMs },
    name: 's2',
    tokens: null,
    consensus: () => null,
    leaderTasks: () => ({ startedMs: 0 }),
    contactAgoMs: (node: string) => (node === 'punctual' ? 10_000 : 30_000),
    agents: (nodeId: string) => agents.get(nodeId),
  } as unknown as MethodContext);
  const hosts = nodes.map((node) => ({ node, nodeId: node, ping: true }));
  return { clock, pinged, ask: () => calls['liveness.contacts']({ hosts }, leader) };
}

test('a server pings many remote agents over several turns, and a punctual agent does not wait behind the late ones', async () => {
  const nodes = [...Array.from({ length: 100 }, (_, at) => `till-${at}`), 'punctual'];
  const { pinged, ask } = serverWith(nodes, 1);
  expect((await ask()).contacts).toHaveLength(nodes.length);
  expect(pinged.length).toBeLessThan(10);
  await ask();
  for (const _ of nodes) await nextTurn();
  expect(pinged.toSorted()).toEqual(nodes.toSorted());
  expect(pinged.indexOf('punctual')).toBeLessThan(10);
});

test('a server repeats an unanswered ping only after a minute', async () => {
  const { clock, pinged, ask } = serverWith(['till'], 0);
  const pingsAfter = async (ms: number) => {
    clock.runFor(ms);
    await nextTurn();
    await ask();
    return pinged.length;
  };
  expect([await pingsAfter(0), await pingsAfter(59_000), await pingsAfter(2_000)]).toEqual([1, 1, 2]);
});
