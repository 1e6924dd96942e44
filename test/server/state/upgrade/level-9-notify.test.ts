/** The notifier before, during and after the finalization of an upgrade from release 2.0. */
import { expect, test } from 'vitest';
import { decode, encode } from '../../../../proto/encoding/codec.ts';
import { encodeCommand } from '../../../../server/state/fsm/command.ts';
import type { StateRecord } from '../../../../server/state/fsm/core-state.ts';
import { stateOf, viewState } from '../../../../server/state/fsm/snapshot.ts';
import { FsmHarness } from '../../fsm-harness.ts';
import { CoreHarness } from '../../notify/decide/decider-harness.ts';

const hook = (name: string, path = name) => ({
  type: 'webhook' as const,
  name,
  url: `https://example.com/${path}`,
});
const names = ['works', 'down', 'refuses'];
const settings = { receivers: names.map((name) => hook(name)), routes: [{ receiver: names }] };
const raise = { kind: 'level.raise', level: 9 } as const;

/** Another server continues from a snapshot. */
function changeLeader(run: CoreHarness): void {
  const { fsm } = run.fsm;
  fsm.replace(stateOf(decode(encode(viewState(fsm.state).records)) as StateRecord[]));
  run.restart();
}

/** Returns what the receivers have accepted, and what the list of problems has said after each step. */
function play(level: number, isForPeople: boolean, raisesAt = -1) {
  const run = new CoreHarness(settings, level);
  run.traits = { isForPeople, waitingMax: 50 };
  const accepted: string[] = [];
  const listed: unknown[] = [];
  let isBroken = true;
  run.answer = ({ receiver, kind, number, alerts }) => {
    if (isBroken && receiver === 'down') return { kind: 'retry', reason: 'HTTP 503' };
    if (isBroken && receiver === 'refuses') return { kind: 'rejected', reason: 'HTTP 400' };
    accepted.push(`${receiver} ${kind} ${number} ${alerts.map(({ node }) => node)}`);
    return { kind: 'delivered', detail: '' };
  };
  const steps = [
    () => run.set('a', 'critical'),
    () => run.set('b', 'critical'),
    () => run.set('c', 'critical'),
    () => run.set('b', 'passing'),
    () => {
      isBroken = false;
    },
    () => run.set('c', 'passing'),
  ];
  for (const [at, step] of steps.entries()) {
    if (at === raisesAt) run.write(raise);
    changeLeader(run);
    step();
    run.pass(300_000);
    const { notified, withheld } = run.listed('up');
    listed.push([notified, withheld?.text.split('; ').sort()]);
  }
  return { accepted: accepted.sort(), listed };
}

test.each([false, true])(
  'the time of the finalization changes no message (for people: %s)',
  (isForPeople) => {
    const expected = play(9, isForPeople);
    expect(expected.listed[3]).toEqual([['works'], ['not yet delivered to down', 'rejected by refuses']]);
    expect(expected.listed[5]).toEqual([names.toSorted(), undefined]);
    for (let at = 0; at <= 6; at++) expect(play(8, isForPeople, at), `step ${at}`).toEqual(expected);
  },
);

test('before the finalization, a snapshot has the keys and fields of release 2.0', () => {
  const run = new CoreHarness(settings, 8);
  run.answer = () => ({ kind: 'rejected', reason: 'HTTP 400' });
  run.set('a', 'critical');
  run.pass(10_000);
  const { records } = viewState(run.fsm.fsm.state);
  const rows = records.flatMap(([kind, row]) => (kind === 'notify' ? [row as [string, object]] : []));
  const fieldsOf = (prefix: string) => Object.keys(rows.findLast(([key]) => key.startsWith(prefix))![1]);
  expect(fieldsOf('incident/').at(-1)).toBe('members');
  expect(fieldsOf('failed/')).toEqual(['notice', 'result']);
  expect(JSON.stringify(records)).not.toMatch(/receipt|places|problemRecord/);
});

test.each([8, 9])(
  'a receiver that is corrected at level %i gets a problem from before the upgrade',
  (level) => {
    const run = new CoreHarness({ receivers: [hook('ops', 'typo')] }, 8);
    run.set('a', 'critical');
    run.pass(10_000);
    if (level === 9) run.write(raise);
    run.restart({ receivers: [hook('ops', 'right')] });
    run.pass(10_000);
    changeLeader(run);
    run.pass(10_000);
    expect(run.take()).toEqual(['ops firing 1: a (1)', 'ops firing 2: a (1)']);
  },
);

test('a new password repeats no problem from before the upgrade', () => {
  const run = new CoreHarness({ receivers: [hook('ops')] }, 8);
  run.set('a', 'critical');
  run.pass(10_000);
  run.write(raise);
  for (const password of ['old', 'new', 'new']) {
    const url = password === 'old' ? hook('ops').url : `https://ann:${password}@example.com/ops`;
    run.restart({ receivers: [{ ...hook('ops'), url }] });
    run.pass(10_000);
  }
  expect(run.take()).toEqual(['ops firing 1: a (1)']);
});

test('a write that the finalization has overtaken is refused, because it has lost its receipts', () => {
  const { fsm } = new FsmHarness();
  const rows = [['position', '', { offset: 1, sequence: 1 }]] as const;
  const body = { kind: 'notify.store', rows, receipts: [], updates: [] } as const;
  const data = encodeCommand({ wallMs: 1, clusterMs: 1, idempotencyKey: null, body }, 8);
  expect(fsm.apply({ index: 1, term: 1, kind: 'command', data }).result?.error?.code).toBe('BUSY');
});
