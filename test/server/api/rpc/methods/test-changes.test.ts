/** `fleet.test` with many hosts, in virtual time. */
import { expect, test } from 'vitest';
import type { ParamsOf, ResultOf, RpcPeer } from '../../../../../proto/rpc/rpc.ts';
import { sleep } from '../../../../../proto/runtime/tasks/notifier.ts';
import { makeHandlers } from '../../../../../server/api/rpc/dispatch.ts';
import type { MethodContext } from '../../../../../server/api/rpc/methods/context.ts';
import { VirtualClock } from '../../../../sim/machine/clock.ts';
import { FsmHarness } from '../../../fsm-harness.ts';
import { type Definitions, sourcesOf } from '../../../leader/applied/sources.ts';

const caller: RpcPeer = { nodeId: 'id-x', node: 'x', kind: 'agent', clusterId: '' };
const check = (id: string) => ({ id, tcp: 'db.example:5432', interval: '1m' });

/** The hosts are `h0`, `h1` and so on. Each call takes `callMs`. */
function cluster(count: number, { callMs = 10, status = 'passing' } = {}) {
  const harness = new FsmHarness();
  const { catalog } = harness.fsm.state;
  for (let at = 0; at < count; at++) {
    harness.alive(`h${at}`);
    catalog.putNode({ ...catalog.node(`h${at}`)!, journalId: `h${at}` });
  }
  const clock = new VirtualClock();
  const stopping = new AbortController().signal;
  const seen = { running: 0, runningMax: 0, calls: [] as Array<{ node: string; checks: number }> };
  const call = async (method: string, { node, checks }: ParamsOf<'agent.test'>) => {
    if (method !== 'agent.test') return {};
    const given: unknown[] = JSON.parse(checks);
    seen.calls.push({ node, checks: given.length });
    seen.runningMax = Math.max(seen.runningMax, ++seen.running);
    await sleep(clock, callMs, stopping);
    seen.running--;
    return { results: given.map(() => ({ status, output: `output of ${node}`, durationMs: 1 })) };
  };
  const context = {
    tokens: null,
    clock,
    stopping,
    logger: { info() {} },
    notify: { timezone: () => 'UTC' },
    consensus: () => ({ fsm: harness.fsm, raftNode: { softState: { leader: 'a' } } }),
    agents: (nodeId: string) => [{ node: nodeId.slice('id-'.length), call }],
  } as unknown as MethodContext;
  async function run(definitions: Definitions, { signal } = new AbortController()) {
    const params = { definitions: sourcesOf(definitions), prune: false, isForPage: false, by: '' };
    const answer = makeHandlers(context)
      .streams['fleet.test'](params, caller, signal)
      [Symbol.asyncIterator]()
      .next();
    await clock.settleFor(10 * 60_000);
    return ((await answer).value as ResultOf<'fleet.test'>).checks.map(({ answers }) => answers);
  }
  return { clock, harness, seen, run };
}

test('passing hosts share an answer, and hosts that have failed are named without a call', async () => {
  const { harness, seen, run } = cluster(99);
  harness.failed('h2');
  const [answers] = await run({ fleet_checks: [check('db')] });
  expect(answers).toMatchObject([
    { status: 'untested', names: ['h2'], output: 'the host has failed' },
    { status: 'passing', count: 98 },
  ]);
  expect(seen.calls).toHaveLength(98);
  expect(seen.runningMax).toBe(32);
});

test('after four minutes no host is asked, and different outputs are limited', async () => {
  const { run } = cluster(300, { callMs: 30_000, status: 'critical' });
  const [answers] = await run({ fleet_checks: [check('db')] });
  expect(answers!.slice(20)).toMatchObject([
    { status: 'critical', count: 8 * 32 - 20 },
    { status: 'untested', count: 300 - 8 * 32 },
  ]);
});

test('no further host is asked after the caller has gone', async () => {
  const { clock, seen, run } = cluster(100, { callMs: 5_000 });
  const caller = new AbortController();
  clock.after(1_000, () => caller.abort());
  await run({ fleet_checks: [check('db')] }, caller);
  expect(seen.calls).toHaveLength(32);
});

test('three agents try a target, and its checks stay in one call', async () => {
  const { seen, run } = cluster(3);
  const checks = ['a', 'b', 'c', 'd'].map(check);
  const answers = await run({ targets: ['x', 'y', 'z'].map((name) => ({ name, checks })) });
  expect(answers).toMatchObject(Array(12).fill([{ status: 'passing', count: 3 }]));
  expect(seen.calls.filter(({ node }) => node === 'h0').map((each) => each.checks)).toEqual([8, 4]);
});
