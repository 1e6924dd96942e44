/**
 * The leader's monitor and the real state machine in virtual time, with agents whose reports the test writes.
 */
import { expect, onTestFinished, test } from 'vitest';
import type { TargetResult } from '../../../../proto/schema/rpc/applied.ts';
import type { GossipView } from '../../../../server/gossip-view.ts';
import { TargetMonitor } from '../../../../server/leader/targets/monitor.ts';
import { VirtualClock } from '../../../sim/machine/clock.ts';
import { FsmHarness } from '../../fsm-harness.ts';

/**
 * What an agent does in a second: it reports a status or no row at all, only asks for its work, or is away.
 */
type Act = TargetResult['status'] | 'unconfirmed' | 'no row' | 'asks for work' | 'away';
type Behavior = Act | ((second: number) => Act);

/** A target whose agents all see it passing. */
function started(agents: number, check: object = { interval: '1s' }, ...others: object[]) {
  return startedWith(new FsmHarness(), agents, check, others);
}

async function startedWith(harness: FsmHarness, agents: number, check: object, others: object[]) {
  const clock = new VirtualClock();
  const { state } = harness.fsm;
  const names = Array.from({ length: agents }, (_, at) => `probe-${at}`);
  for (const name of names) {
    harness.alive(name);
    harness.journal(name, []);
    state.catalog.putNode({ ...state.catalog.node(name)!, journalId: `journal-${name}` });
  }
  const checks = [{ id: 'port', tcp: 'printer:9100', timeout: '1s', ...check }, ...others];
  harness.define({ targets: [{ name: 'printer', from: { agents, select: { node: names } }, checks }] });
  const { revision } = state.applied.targets.get('printer')!;
  const term = new AbortController();
  onTestFinished(() => term.abort());
  const gossip = { member: () => undefined } as unknown as GossipView;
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
  let runs = 0;
  const reason = { text: (_second: number) => '' };
  /**
   * Each report comes from a restarted agent. Returns the status of the check, and whether the target has a
   * warning.
   */
  async function run(seconds: number, ...behaviors: Behavior[]): Promise<string> {
    for (let second = 0; second < seconds; second++) {
      for (const [at, behavior] of behaviors.entries()) {
        const node = names[at]!;
        const act = typeof behavior === 'string' ? behavior : behavior(second);
        if (act === 'asks for work') monitor.heardOf(node);
        if (act === 'away' || act === 'asks for work') continue;
        const row = {
          target: 'printer',
          check: 'port',
          revision,
          output: reason.text(second),
          isConfirmed: act !== 'unconfirmed',
        };
        const results =
          act === 'no row' ? [] : [{ ...row, status: act === 'unconfirmed' ? 'critical' : act }];
        monitor.receive({
          node,
          nodeId: `id-${node}`,
          runId: `${runs++}`,
          sequence: 1,
          uptimeMs: 3_600_000,
          isComplete: true,
          results,
        });
      }
      await clock.settleFor(1_000);
    }
    const hasWarning = state.catalog.check('printer', '_agent_disagreement') !== undefined;
    return `${state.catalog.check('printer', 'port')!.status}${hasWarning ? ' with a warning' : ''}`;
  }
  expect(await run(2, ...names.map(() => 'passing' as const))).toBe('passing');
  return { run, harness, reason };
}

const withholding: Array<[string, Behavior]> = [
  ['reports "no result yet" for ever', 'pending'],
  ['never reports the check', 'no row'],
  ['only asks for its work', 'asks for work'],
  ['removes and adds its row', (second) => (second % 2 === 0 ? 'pending' : 'no row')],
  ['leaves and returns', (second) => (second % 25 < 20 ? 'away' : 'pending')],
  ['never confirms its result', 'unconfirmed'],
];

test.each(withholding)('an agent that %s cannot keep a target passing', async (_, withhold) => {
  const two = await started(2);
  expect(await two.run(5, 'critical', withhold)).toBe('passing with a warning');
  expect(await two.run(70, 'critical', withhold)).toBe('critical');
  const three = await started(3);
  expect(await three.run(70, 'critical', 'passing', withhold)).not.toBe('passing');
  const four = await started(4);
  expect(await four.run(70, 'critical', 'critical', withhold, withhold)).toBe('critical');
  const alone = await started(1);
  expect(await alone.run(80, withhold)).toMatch(/^(stale|critical)$/);
});

test('a remote agent that only asks for its work cannot keep a target passing', async () => {
  const { run, harness } = await started(1);
  const { catalog } = harness.fsm.state;
  catalog.putNode({
    ...catalog.node('probe-0')!,
    remote: { site: '', failedAfterMs: 60_000, sleeps: false },
  });
  // After 99 s, the last result no longer counts. The agent then gets as long again for its first report.
  expect(await run(190, 'asks for work')).toBe('passing');
  expect(await run(40, 'asks for work')).toBe('stale');
});

test('an agent that alternates between passing and no result causes one lasting warning', async () => {
  const { run, harness } = await started(2);
  expect(await run(60, 'critical', (second) => (second % 2 === 0 ? 'passing' : 'pending'))).toBe(
    'passing with a warning',
  );
  expect(harness.events.filter(({ Check }) => Check === '_agent_disagreement')).toHaveLength(1);
});

test('the only agent cannot start its time again by refusing or by staying away', async () => {
  for (const other of ['refused', 'away'] as const) {
    const { run } = await started(1, { interval: '20s' });
    expect(await run(150, (second) => (second % 50 < 5 ? 'pending' : other))).toBe('stale');
  }
});

test('a tie ends a failure, and its warning follows what the agents see', async () => {
  const { run, harness } = await started(2);
  const warning = () => harness.fsm.state.catalog.check('printer', '_agent_disagreement')!.output;
  expect(await run(5, 'critical', 'critical')).toBe('critical');
  expect(await run(2, 'passing', 'critical')).toBe('passing');
  expect(await run(5, 'passing', 'critical')).toBe('passing with a warning');
  expect(warning()).toContain('probe-1 critical');
  await run(2, 'critical', 'passing');
  expect(warning()).toContain('probe-0 critical');
});

test.each(['away', 'stale', 'refused', 'pending'] as const)(
  'a tie does not end a failure because an agent that saw it is %s',
  async (act) => {
    const { run } = await started(3);
    expect(await run(5, 'critical', 'critical', 'passing')).toBe('critical');
    expect(await run(120, act, 'critical', 'passing')).toBe('critical with a warning');
    expect(await run(5, act, 'passing', 'passing')).toBe('passing');
  },
);

test('a repair ends a failure with a tie, although a third agent has gone', async () => {
  const { run } = await started(3);
  await run(5, 'critical', 'critical', 'critical');
  expect(await run(120, 'away', 'critical', 'critical')).toBe('critical');
  expect(await run(5, 'away', 'critical', 'passing')).toBe('passing with a warning');
});

test('an agent without a result does not keep a target critical after it has recovered', async () => {
  const { run } = await started(2);
  await run(2, 'critical', 'critical');
  expect(await run(35, 'passing', 'pending')).toBe('passing');
});

test.each([
  ['a short interval', { interval: '1s' }, 25],
  ['a long timeout', { interval: '1m', timeout: '1m' }, 220],
  ['a long interval', { interval: '1h' }, 600],
  ['a daily schedule', { cron: '0 3 * * *' }, 600],
  ['a high threshold', { interval: '10s', failures_before_critical: 10 }, 95],
])(
  'with %s, one of three agents does not decide while the others have just started',
  async (_, check, seconds) => {
    const { run } = await started(3, check);
    expect(await run(seconds, 'critical', 'pending', 'unconfirmed')).toBe('passing');
    expect(await run(2, 'critical', 'passing', 'passing')).toBe('passing');
    expect(await run(25, 'critical', 'pending', 'pending')).toBe('passing');
  },
);

test('an agent that restarts gets its own time, although another one has had no result for long', async () => {
  const { run } = await started(4);
  expect(await run(60, 'critical', 'passing', 'passing', 'pending')).toBe('passing');
  expect(await run(25, 'critical', 'pending', 'pending', 'pending')).toBe('passing');
});

test('the warning ends when the tied check is decided, although a daily check has no result yet', async () => {
  const { run } = await started(2, { interval: '1s' }, { id: 'daily', tcp: 'printer:80', cron: '0 3 * * *' });
  expect(await run(5, 'critical', 'passing')).toBe('passing with a warning');
  expect(await run(2, 'passing', 'pending')).toBe('passing with a warning');
  expect(await run(2, 'passing', 'passing')).toBe('passing');
});

test.each([
  ['critical', 'critical'],
  ['warning', 'warning'],
  ['refused', 'stale'],
] as const)(
  'a target whose agents report %s shows their current reason, without an event',
  async (act, status) => {
    const { run, harness, reason } = await started(3);
    reason.text = () => 'HTTP 500';
    expect(await run(20, act, act, act)).toBe(status);
    const events = harness.events.length;
    reason.text = () => 'HTTP 503';
    await run(2, act, act, act);
    const { catalog, problems } = harness.fsm.state;
    expect(catalog.check('printer', 'port')!.output).toContain('HTTP 503');
    expect(problems.get('printer')!.get('port')!.output).toContain('HTTP 503');
    expect(harness.events).toHaveLength(events);
  },
);

test('a reason that differs in every run is written every 10 s', async () => {
  const { run, harness, reason } = await started(3);
  await run(2, 'critical', 'critical', 'critical');
  const { index } = harness.fsm.state;
  reason.text = (second) => `request ${second} failed`;
  await run(55, 'critical', 'critical', 'critical');
  expect(harness.fsm.state.index - index).toBe(6);
});

test('a target whose agent has failed with its link says so, and not that the agent has no result yet', async () => {
  const { run, harness } = await started(1);
  const { catalog } = harness.fsm.state;
  catalog.putNode({ ...catalog.node('probe-0')!, state: 'failed', failedWith: 'servers' });
  expect(await run(90, 'away')).toBe('stale');
  expect(catalog.check('printer', 'port')!.output).toContain('probe-0 has failed');
});

test('stored votes lead to the same results as the outputs from which level 8 reads them', async () => {
  const acts: Act[] = ['passing', 'warning', 'critical', 'pending', 'refused', 'away'];
  const history = async (level: number) => {
    const { run, harness, reason } = await startedWith(new FsmHarness(level), 2, { interval: '1s' }, []);
    const seen = [];
    for (const [first, second] of acts.flatMap((one) => acts.map((other) => [one, other] as const))) {
      reason.text = (at) => (at < 5 ? 'refused' : `timeout of ${first}`);
      await run(20, first, second);
      seen.push(...harness.fsm.state.catalog.checksOf('printer'));
    }
    return seen;
  };
  const [before, today] = [await history(8), await history(9)];
  expect(before).toStrictEqual(today.map(({ votes: _, resultCause: __, ...row }) => row));
  expect(new Set(today.flatMap(({ status, votes }) => (votes ? status : [])))).toEqual(
    new Set(['warning', 'critical', 'stale']),
  );
  expect(today.some(({ resultCause }) => resultCause?.kind === 'tie')).toBe(true);
});

test('a new wording of the stored outputs causes no write', async () => {
  const { run, harness } = await started(2);
  expect(await run(10, 'critical', 'passing')).toBe('passing with a warning');
  const { catalog } = harness.fsm.state;
  catalog.putCheck({ ...catalog.check('printer', '_agent_disagreement')!, output: 'Reworded' });
  await run(10, 'critical', 'passing');
  expect(catalog.check('printer', '_agent_disagreement')!.output).toBe('Reworded');
});
