import { expect, test } from 'vitest';
import { outageDefaults, surveyOutages } from '../../../../../server/notify/decide/incidents/outage-guard.ts';
import { silenceNodes } from '../../commands.ts';
import { type Route, Scenario } from '../../scenario.ts';

function detectOutages(run: Scenario): void {
  const steps = surveyOutages(run.fsm.fsm.state, outageDefaults, run.fsm.wallMs);
  let step = steps.next();
  while (!step.done) step = steps.next();
  for (const { scope, total, members } of step.value.begun) {
    run.write({
      kind: 'outage.begin',
      scope,
      total,
      members: [],
      failing: members.length,
      withinMs: 60_000,
    });
  }
}

function fleetOf(names: readonly string[], kind: string, ...routes: Route[]) {
  const run = new Scenario(...routes);
  for (const node of names) run.check('up', {}, node);
  const fail = (node: string) => {
    if (kind === 'checks') run.check('up', { status: 'critical' }, node);
    else run.write({ kind: 'node.failed', node, life: 1, evidence: {} });
  };
  return { run, fail };
}

/** The agent reports that it was gone until now. The servers had not noticed that. */
function reportAbsence(run: Scenario, node: string, goneWallMs: number): void {
  const nodeId = run.fsm.fsm.state.catalog.node(node)!.id;
  const times = { goneWallMs, returnedWallMs: run.fsm.wallMs };
  run.write({ kind: 'node.absence', node, nodeId, state: 'failed', ...times, evidence: null });
}

const namesOf = (prefix: string, length: number) => Array.from({ length }, (_, n) => `${prefix}-${n}`);

test.each(['nodes', 'checks'])(
  '200 of 400 %s fail in 20 s: at most six messages, and further failures of that kind wait at most a minute',
  (kind) => {
    const [room, others] = [namesOf('room', 200), namesOf('other', 200)];
    const { run, fail } = fleetOf([...room, ...others], kind);
    const isKnown = (node: string) =>
      [...run.fsm.fsm.state.notify.incidents.values()].some((value) =>
        JSON.stringify(value).includes(`"${node}"`),
      );
    // Ten steps per second.
    for (let step = 0; step < 1_200; step++) {
      if (step % 30 === 0) fail(others[step / 30]!);
      // The messages so far are about the other hosts.
      if (step === 505) run.sent.length = 0;
      if (step >= 505 && step < 705) fail(room[step - 505]!);
      if (step % 10 === 0) detectOutages(run);
      run.seconds(0.1);
      if (step >= 610 && step % 30 === 10)
        expect(isKnown(others[(step - 610) / 30]!), `step ${step}`).toBe(true);
    }
    // The last failures are in the next update of the outage.
    run.seconds(60);
    const messages = run.sent;
    expect(messages.length).toBeLessThanOrEqual(6);
    expect(messages.at(-1)).toMatchObject({ kind: 'outage' });
    expect(messages.at(-1)!.total).toBeGreaterThanOrEqual(200);
  },
);

test('an outage that is detected over a minute is at most six messages, and an unrelated check has its own', () => {
  const names = namesOf('room', 400);
  const { run, fail } = fleetOf(names, 'nodes');
  for (let n = 0; n < 200; n++) {
    fail(names[n]!);
    if (n === 50) run.disk('critical');
    if (n % 3 === 0) detectOutages(run);
    run.seconds(0.3);
  }
  run.seconds(60);
  expect(run.sent.length - 1, `${run.sent.map(({ total }) => total)}`).toBeLessThanOrEqual(6);
  expect(run.titles()).toContain('ops disk on web is critical');
});

test('an outage is notified once when its nodes have failed too slowly to be combined', () => {
  const names = namesOf('room', 5);
  const { run, fail } = fleetOf(names, 'nodes');
  for (const node of names) {
    fail(node);
    detectOutages(run);
    run.seconds(10);
  }
  expect(run.sent.filter(({ kind }) => kind === 'outage')).toMatchObject([{ total: 5 }]);
});

test('an outage does not list a notified check that has failed again during a silence', () => {
  const names = namesOf('room', 8);
  const { run, fail } = fleetOf(names, 'checks', { receiver: 'ops', group: 'datacenter' });
  // room-1 keeps the incident of the group open while room-0 passes.
  for (const node of names.slice(0, 2)) fail(node);
  run.seconds(10);
  expect(run.sent).toMatchObject([{ kind: 'firing', total: 2 }]);
  run.check('up', { status: 'passing' }, 'room-0');
  run.seconds(5);
  run.write(silenceNodes('room-0'));
  for (const node of names) fail(node);
  detectOutages(run);
  run.seconds(20);
  const { alerts } = run.sent.find(({ kind }) => kind === 'outage')!;
  expect(alerts.map(({ node }) => node).sort()).toEqual(names.slice(1));
});

test('a later node joins the open outage within a minute, and a full disk does not wait for that', () => {
  const names = namesOf('room', 12);
  const { run, fail } = fleetOf(names, 'nodes');
  for (const node of names.slice(1)) fail(node);
  detectOutages(run);
  run.seconds(20);
  const [outage] = run.sent.splice(0);
  fail(names[0]!);
  run.disk('critical', 13);
  expect(run.sent.splice(0)).toMatchObject([{ kind: 'firing', alerts: [{ check: 'disk' }] }]);
  run.seconds(47);
  expect(run.sent).toMatchObject([{ kind: 'outage', incident: outage!.incident, total: 12 }]);
});

test.each([
  { needsStart: false, kinds: ['resolved'] },
  { needsStart: true, kinds: ['firing', 'resolved'] },
])('nodes that are back already are $kinds if needsStart is $needsStart', ({ needsStart, kinds }) => {
  const names = namesOf('room', 3);
  const { run } = fleetOf(names, 'nodes');
  run.traits = { needsStart };
  run.restart();
  for (const node of names) reportAbsence(run, node, run.fsm.wallMs - 20_000);
  run.seconds(35);
  expect(run.sent).toMatchObject(kinds.map((kind) => ({ kind, total: 3 })));
});

test('a node that waits to join an outage is in the next update, also if other failures cause that update', () => {
  const [room, others] = [namesOf('room', 12), namesOf('other', 5)];
  const { run, fail } = fleetOf([...room, ...others], 'nodes');
  for (const node of room.slice(1)) fail(node);
  detectOutages(run);
  run.seconds(20);
  fail(room[0]!);
  run.seconds(20);
  for (const node of others) run.check('up', { status: 'critical' }, node);
  run.seconds(15);
  expect(run.sent).toMatchObject([{ total: 11 }, { kind: 'outage', total: 17 }]);
});

test('the failures that start an outage do not wait for the group_interval of an open group', () => {
  const names = namesOf('room', 12);
  const { run, fail } = fleetOf(names, 'nodes', {
    receiver: 'ops',
    group: ['severity'],
    group_interval: '1h',
  });
  fail(names[0]!);
  run.seconds(20);
  for (const node of names.slice(1, 8)) fail(node);
  detectOutages(run);
  run.seconds(20);
  expect(run.sent).toMatchObject([{ total: 1 }, { kind: 'outage', total: 8 }]);
});

test('hosts that boot slowly after a power cut are not reported as failed when they are back', () => {
  const names = namesOf('room', 6);
  const { run } = fleetOf(names, 'nodes');
  const goneWallMs = run.fsm.wallMs;
  run.seconds(60);
  for (const node of names.slice(0, 3)) reportAbsence(run, node, goneWallMs);
  run.seconds(40);
  for (const node of names.slice(3, 5)) {
    reportAbsence(run, node, goneWallMs);
    run.seconds(12);
  }
  run.seconds(30);
  reportAbsence(run, names[5]!, goneWallMs);
  run.seconds(35);
  expect(run.sent).toMatchObject([3, 2, 1].map((total) => ({ kind: 'resolved', total })));
  expect(run.sent[2]!.context).toBe('This node was down, and was back before that could be notified');
});

test('the second of two hosts that went down together is not reported as failed when it is back', () => {
  const { run } = fleetOf(namesOf('room', 6), 'nodes');
  const goneWallMs = run.fsm.wallMs;
  run.seconds(60);
  reportAbsence(run, 'room-0', goneWallMs);
  run.seconds(15);
  reportAbsence(run, 'room-1', goneWallMs);
  run.seconds(35);
  expect(run.sent.filter(({ alerts }) => alerts[0]!.node === 'room-1')).toMatchObject([{ kind: 'resolved' }]);
});
