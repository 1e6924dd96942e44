import { expect, test } from 'vitest';
import { observedAt } from '../../../../../proto/schema/event-time.ts';
import { identityOf } from '../../../fsm-harness.ts';
import { Scenario } from '../../scenario.ts';

type Report = readonly [node: string, status: 'passing' | 'critical', agoS: number];

/**
 * Lets the instances on `a` and `b` fail, and stops the servers for ten minutes. Then the agents report, four
 * seconds apart. Returns the later events of the service's problem with their ages, and the notifications.
 */
function play(minPassing: number, reports: readonly Report[]) {
  const run = new Scenario({ receiver: 'ops', match: { kind: 'service' } });
  const nodes = minPassing === 1 ? ['a', 'b'] : ['a', 'b', 'c'];
  for (const node of nodes) run.instance('shop', 'passing', node, { minPassing });
  run.seconds(600);
  for (const node of ['a', 'b']) run.instance('shop', 'critical', node, { minPassing });
  run.seconds(60);
  expect(run.titles()).toHaveLength(1);
  run.withoutLeader(600);
  run.restart();
  run.fsm.log.length = 0;
  const returnedWallMs = run.fsm.wallMs;
  for (const [node, status, agoS] of reports) {
    const observedAtWallMs = returnedWallMs - agoS * 1_000;
    const revision = run.fsm.fsm.state.catalog.node(node)!.revision + 1;
    const times = { revision, observedAtWallMs, ageMs: run.fsm.wallMs - observedAtWallMs };
    const record = { kind: 'check.status', check: 'check-shop', status, output: '', cause: 'check' } as const;
    run.write({
      kind: 'journal',
      identity: identityOf(node),
      journalId: node,
      records: [{ ...record, ...times }],
    });
    run.seconds(4);
  }
  run.seconds(120);
  const events = run.fsm.log
    .filter(({ Kind, Node }) => Kind.startsWith('problem.') && Node === '')
    .map((event) => `${event.Kind} ${(returnedWallMs - Date.parse(observedAt(event))) / 1_000}`);
  return { events, titles: run.titles() };
}

const recoveries: Report[] = [
  ['a', 'passing', 480],
  ['b', 'passing', 120],
];

test.each([[recoveries], [recoveries.toReversed()]])(
  'a service recovers with its first instance, whichever agent reports first: %j',
  (reports) => {
    expect(play(1, reports)).toEqual({
      events: ['problem.resolved 480'],
      titles: [expect.stringContaining('after 3 min')],
    });
  },
);

test('a recovery does not count on an instance that had failed by then', () => {
  const reports: Report[] = [
    ['a', 'passing', 480],
    ['b', 'passing', 120],
    ['c', 'critical', 540],
  ];
  expect(play(2, reports).events).toEqual(['problem.resolved 120']);
});

test('a service does not recover if another agent then reports an earlier failure', () => {
  const reports: Report[] = [
    ['a', 'passing', 120],
    ['c', 'critical', 480],
  ];
  expect(play(2, reports)).toEqual({ events: [], titles: [] });
});
