/** A plugin's UNKNOWN on its way from the script to the catalog, in virtual time. */
import { setMaxListeners } from 'node:events';
import { expect, onTestFinished, test } from 'vitest';
import { TargetChecks } from '../../../../agent/local/applied/target-checks.ts';
import { scriptCheck } from '../../../../checks/types/script.ts';
import type { ParamsOf } from '../../../../proto/rpc/rpc.ts';
import { TargetMonitor } from '../../../../server/leader/targets/monitor.ts';
import { define } from '../../../checks/fakes.ts';
import { VirtualClock } from '../../../sim/machine/clock.ts';
import { FsmHarness } from '../../fsm-harness.ts';

type Answer = readonly [exitCode: number, output: string];
// Recorded from check_ntp_time 2.4.0 of Debian 13. The other answers in this file are written by hand.
const ok: Answer = [0, 'NTP OK: Offset 2.62260437e-06 secs|offset=0.000003s;60.000000;120.000000;\n'];
const unknown: Answer = [3, 'NTP UNKNOWN: Offset unknown|\n'];

async function passingTarget(agentCount: number) {
  const [clock, harness, term] = [new VirtualClock(), new FsmHarness(), new AbortController()];
  setMaxListeners(0, term.signal);
  onTestFinished(() => term.abort());
  const { state } = harness.fsm;
  const keys = { id: 'time', tcp: 'ntp:123', interval: '2s', failures_before_critical: 3 };
  harness.define({ targets: [{ name: 'ntp', checks: [keys] }] });
  const definition = define({ ...keys, tcp: undefined, args: ['check_ntp_time'] });
  const work = { target: 'ntp', revision: state.appliedRevision, definition };
  const gossip = { member: () => undefined } as never;
  const monitor = new TargetMonitor(
    {
      clock,
      gossip,
      state: () => state,
      onChange: harness.onChange,
      propose: async (body) => harness.commit(body),
    },
    term.signal,
  );
  const call = async (_: string, report: ParamsOf<'targets.report'>) => ({
    wantsAll: !monitor.receive(report),
    index: 1,
  });
  let answerOf = (_node: string) => ok;
  const agents = Array.from({ length: agentCount }, (_, at) => {
    const node = `probe-${at}`;
    harness.alive(node);
    harness.journal(node, []);
    state.catalog.putNode({ ...state.catalog.node(node)!, journalId: node });
    const run = async () => {
      const [exitCode, text] = answerOf(node);
      return {
        ok: true,
        advice: '',
        result: { exitCode, output: Buffer.from(text), outputBytes: text.length },
      };
    };
    const checkTypes = { classOf: () => 'process', load: async () => scriptCheck({ run } as never) } as never;
    const ports = { node, nodeId: node, runId: 'r', clock, checkTypes, onRun() {}, onIndex() {} };
    const checks = new TargetChecks({ ...ports, rpc: () => ({ call }) as never });
    void checks.report(term.signal);
    return { node, checks };
  });
  /** Returns the changes of the status in this time. */
  async function run(seconds: number, answers: typeof answerOf): Promise<string[]> {
    answerOf = answers;
    const known = harness.events.length;
    for (let second = 0; second < seconds; second++) {
      for (const { node, checks } of agents)
        checks.set(state.agentTargets.has(node) ? [work] : [], { bytesMax: 4_096, discard: false });
      await clock.settleFor(1_000);
    }
    return harness.events.slice(known).map(({ To }) => To);
  }
  expect(await run(8, () => ok)).toEqual(['passing']);
  return { run, state };
}

test.each([1, 3, 5, 20])(
  'a target is critical when all of %i agents say UNKNOWN, and recovers',
  async (agents) => {
    const { run, state } = await passingTarget(agents);
    expect(await run(3, () => unknown)).toEqual([]);
    expect(await run(40, () => unknown)).toEqual(['critical']);
    expect(state.catalog.check('ntp', 'time')!.output).toContain(unknown[1]);
    expect(await run(10, () => ok)).toEqual(['passing']);
  },
);

test('a target keeps passing when another agent can run the plugin', async () => {
  const { run, state } = await passingTarget(4);
  const first = state.targetAgents.get('ntp')!;
  expect(await run(40, (node) => (first.includes(node) ? unknown : ok))).toEqual([]);
});

test('a privilege that all agents lack is not a failure of the target', async () => {
  const { run } = await passingTarget(3);
  expect(await run(30, () => [3, 'UNKNOWN: Operation not permitted'])).toEqual(['stale']);
});

test.each([
  [4, 30],
  [6, 2],
  [20, 30],
])(
  'the leader tries %i agents again that said UNKNOWN in an earlier outage of %i s',
  async (agents, seconds) => {
    const { run, state } = await passingTarget(agents);
    await run(seconds, () => unknown);
    await run(10, () => ok);
    const assigned = state.targetAgents.get('ntp')!;
    expect(await run(30, (node) => (assigned.includes(node) ? unknown : ok))).toEqual([]);
    expect(await run(40, () => unknown)).toEqual(['critical']);
  },
);
