import { expect, test } from 'vitest';
import type { AbsenceEvidence } from '../../../../../proto/schema/event-fields.ts';
import { shortOutput } from '../../../../../server/notify/alert-list.ts';
import { alertLines } from '../../../../../server/notify/word/message-text.ts';
import { declaredBy } from '../../../../proto/failures.ts';
import { identityOf } from '../../../fsm-harness.ts';
import { acknowledge, silenceNodes } from '../../commands.ts';
import { Scenario, settingsOf } from '../../scenario.ts';

const critical = 'ops disk on web is critical';
const reminder = 'ops disk on web is still critical';
const escalated = 'boss disk on web is critical';
const disk = { node: 'web', check: 'disk' };

test.each(['check', 'incident'])(
  'the acknowledgement of a warning (by %s) ends when it becomes critical',
  (by) => {
    const run = new Scenario({ receiver: 'ops', repeat: '1m', escalate_after: '15s', escalate_to: 'boss' });
    run.disk('warning', 5);
    run.write(acknowledge(by === 'check' ? disk : { incident: run.sent[0]!.incident }));
    run.seconds(120);
    expect(run.take()).toEqual(['ops firing 1: web (1)', 'ops acknowledged 2: web (1)']);
    run.disk('critical', 70);
    expect(run.titles()).toEqual(expect.arrayContaining([critical, reminder, escalated]));
  },
);

test('the acknowledgement of an incident does not cover a problem that joins it later', () => {
  const run = new Scenario({ receiver: 'ops', group: 'datacenter', repeat: '2m' });
  run.disk('critical', 10);
  run.set('db', 'critical');
  run.write(acknowledge({ incident: run.sent[0]!.incident }));
  run.seconds(200);
  expect(run.sent.map(({ kind }) => kind)).toEqual(['firing', 'acknowledged', 'firing', 'repeat']);
});

test('changes that a receiver has not seen are no flapping for it', () => {
  const run = new Scenario({ receiver: 'ops', match: { severity: 'critical' }, repeat: '1m' });
  for (const status of ['warning', 'passing', 'warning', 'passing'] as const) run.disk(status, 5);
  run.disk('critical', 70);
  expect(run.titles()).toEqual([critical, reminder]);
});

test('a lasting failure after flapping is notified as critical, and its recovery at once', () => {
  const run = new Scenario();
  for (const status of ['critical', 'passing', 'critical', 'passing'] as const) run.disk(status, 5);
  run.titles();
  run.disk('critical', 600);
  run.disk('passing');
  expect(run.sent[0]!.context).toMatch(/^Further short failures and recoveries are not notified until/);
  expect(run.titles()).toEqual([
    'ops disk on web is critical (flapping)',
    critical,
    'ops disk on web has recovered after 10 min',
  ]);
});

test.each([0, 20])('a third failure, %i s after a reboot, is ordinary, and ends at once', (seconds) => {
  const run = new Scenario();
  for (const status of ['critical', 'passing', 'critical', 'passing'] as const) run.disk(status, 70);
  run.titles();
  run.shutDown();
  run.fleet.start('web');
  run.disk('pending', seconds);
  run.disk('critical', 120);
  run.disk('passing', 1);
  expect(run.titles()).toEqual([critical, 'ops disk on web has recovered after 2 min']);
});

test('failures that outlast a long `delay` are one alert from the third on, which says that it waits', () => {
  const run = new Scenario({ receiver: 'ops', delay: '70s' });
  for (let n = 0; n < 6; n++) {
    run.disk('critical', 80);
    run.disk('passing', 70);
  }
  const ordinary = [critical, 'ops disk on web has recovered after 1 min'];
  expect(run.sent[4]!.context).toMatch(/^Further short failures and recoveries are not notified until/);
  run.seconds(230);
  expect(run.titles()).toEqual([
    ...ordinary,
    ...ordinary,
    critical,
    expect.stringContaining('has recovered'),
  ]);
});

test.each([2, 90])(
  'a check that flaps with recoveries of %i s is repeated and escalates until it is acknowledged',
  (seconds) => {
    const run = new Scenario({ receiver: 'ops', repeat: '1m', escalate_after: '1m', escalate_to: 'boss' });
    const flap = () => {
      for (let n = 0; n < 8; n++) {
        run.disk('passing', seconds);
        run.disk('critical', 45);
      }
    };
    flap();
    const titles = run.titles().map((title) => title.replace(' (flapping)', ''));
    expect(titles).toEqual(expect.arrayContaining([reminder, escalated]));
    run.write(acknowledge(disk));
    run.settle();
    flap();
    expect(run.sent.map(({ kind }) => kind)).toEqual(['acknowledged', 'acknowledged']);
  },
);

test.each([40, 90])('a flapping check can be acknowledged while it passes for %i s', (seconds) => {
  const run = new Scenario({ receiver: 'ops', repeat: '5m' });
  const flap = (times: number) => {
    for (let n = 0; n < times; n++) {
      run.disk('critical', 40);
      run.disk('passing', seconds);
    }
  };
  flap(3);
  run.titles();
  run.write(acknowledge(disk));
  flap(10);
  expect(run.titles()).toEqual([expect.stringContaining('(acknowledged by ann)')]);
  run.disk('critical', 65);
  expect(run.titles()).toEqual([critical]);
});

test('the acknowledgement of a flapping check does not cover a later failure that lasts', () => {
  const run = new Scenario();
  for (let n = 0; n < 4; n++) for (const status of ['passing', 'critical'] as const) run.disk(status, 10);
  run.write(acknowledge(disk));
  run.settle();
  run.titles();
  run.disk('passing', 100);
  run.disk('critical', 55);
  expect(run.titles()).toEqual([]);
  run.seconds(10);
  expect(run.titles()).toEqual([critical]);
});

test('the incident of a flapping check ends as soon as its passing instance is deregistered', () => {
  const run = new Scenario();
  run.instance('a', 'passing');
  for (let n = 0; n < 4; n++) {
    for (const status of ['critical', 'passing'] as const) {
      run.instance('a', status);
      run.seconds(10);
    }
  }
  expect(run.sent.splice(0).at(-1)).toMatchObject({ kind: 'flapping' });
  run.record({ kind: 'service.remove', service: 'a' });
  run.seconds(1);
  expect(run.sent).toMatchObject([{ kind: 'steady' }]);
});

test('a critical problem that stays a warning is notified as one, and again when it gets worse', () => {
  const run = new Scenario({ receiver: 'ops' });
  for (const status of ['critical', 'warning', 'critical'] as const) run.disk(status, 40);
  expect(run.titles()).toEqual([critical, 'ops disk on web has a warning', critical]);
});

test.each([
  [{ http: 'https://blog/' }, /^(ops|boss) blog is up again with a warning after 2 min: 2 days are left$/],
  [{ snmp: 'blog', snmp_community: 'public' }, /^(ops|boss) blog \(home\) (now )?has a warning/],
])('the titles when the critical check %j of a target becomes a warning', (keys, title) => {
  const run = new Scenario({ receiver: 'ops' }, { receiver: 'boss', match: { severity: 'critical' } });
  const checks = [{ id: 'home', interval: '30s', ...keys }];
  run.fsm.define({ targets: [{ name: 'blog', checks }] });
  const revision = run.fsm.fsm.state.appliedRevision;
  const titlesAfter = (status: string) => {
    const update = {
      target: 'blog',
      revision,
      check: 'home',
      status,
      output: '2 days are left',
      evidence: null,
    };
    run.write({ kind: 'targets.results', updates: [update] });
    run.seconds(120);
    for (const queued of run.sent) expect(run.render(queued).text).not.toContain('This result is up to');
    return run.titles();
  };
  titlesAfter('passing');
  expect(titlesAfter('warning')).toEqual([expect.stringMatching(/^ops blog (\(home\) )?has a warning/)]);
  expect(titlesAfter('critical')).toHaveLength(2);
  expect(titlesAfter('warning')).toEqual(Array(2).fill(expect.stringMatching(title)));
});

test("the error at the end of a job's log reaches the message about that job, and the one about a group", () => {
  const log = `The job failed with exit code 2.\n${'copying a file\n'.repeat(300)}FATAL: no space left`;
  const run = new Scenario({ receiver: 'ops' });
  run.disk('critical', 40, log);
  const { title, text, alerts } = run.render(run.sent[0]!);
  expect(`${title}\n${text}`).toMatch(
    /The job failed with exit code 2.*\n… (copying a file\n){11}FATAL: no space left$/s,
  );
  const output = shortOutput(alerts[0]!.output, 'group');
  const job = { ...alerts[0]!, nodeKind: 'job' as const, check: 'run', output };
  expect(alertLines({ ...run.render(run.sent[0]!), alerts: [job, job], total: 2 }, 0)).toContain(
    'The job failed with exit code 2. … FATAL: no space left',
  );
});

test('a first message does not call its output old, however late it is sent', () => {
  const run = new Scenario({ receiver: 'ops', delay: '2m' });
  run.disk('critical', 130, '91 % used');
  expect(run.render(run.sent[0]!).text).toMatch(/^Since .* \(2 min\)$/);
});

test('a reminder says how old its output may be, and marks a cut', () => {
  const run = new Scenario({ receiver: 'ops', repeat: '1m' });
  run.disk('critical', 70, `91 % used ${'x'.repeat(3_000)}`);
  expect(run.render(run.sent[1]!).text).toMatch(
    /^91 % used x+ … \(truncated\) … x+\nSince .*\nThis result is up to 1 min old$/,
  );
});

test.each([
  ['another check of the group fails', (run: Scenario) => run.set('db', 'critical')],
  ['the warning becomes critical', (run: Scenario) => run.disk('critical')],
])('PagerDuty gets a new incident after an acknowledgement when %s, and both are resolved', (_, act) => {
  const run = new Scenario({ receiver: 'ops', group: 'datacenter' });
  run.traits = { staysAcknowledged: true };
  run.restart();
  run.disk('warning', 10);
  run.write(acknowledge(disk));
  run.settle();
  act(run);
  run.seconds(10);
  run.disk('passing');
  run.set('db', 'passing');
  const ids = (wanted: string) =>
    new Set(run.sent.filter(({ kind }) => kind === wanted).map(({ incident }) => incident));
  expect(ids('firing').size).toBe(2);
  expect(ids('resolved')).toEqual(ids('firing'));
});

function groupOfTwoNodes(): Scenario {
  const run = new Scenario({ receiver: 'ops', group: 'datacenter' });
  run.fsm.alive('db');
  for (const node of ['web', 'db']) run.fsm.failed(node);
  run.seconds(10);
  run.fsm.alive('web');
  return run;
}

test('a group is only partly recovered while a host is down, and says what is open', () => {
  const run = groupOfTwoNodes();
  run.seconds(70);
  expect(run.render(run.sent[1]!)).toMatchObject({
    title: expect.stringMatching(/^web has recovered after .* \(others are still failing\)$/),
    open: { title: 'db has failed', severity: 'critical' },
  });
});

test('a group with a retired host is not called recovered', () => {
  const run = groupOfTwoNodes();
  run.write({ kind: 'node.left', node: 'db', life: 1, cause: 'operator' });
  run.settle();
  const { title, text } = run.render(run.sent[1]!);
  expect(title).toMatch(/^db and web: 2 problems have ended after/);
  expect(text).toMatch(/db was retired.*\n.*web has recovered/);
});

test('reminders do not keep a new problem out of its group', () => {
  const run = new Scenario({ receiver: 'ops', group: 'datacenter', group_interval: '2m', repeat: '1m' });
  run.disk('critical', 10);
  run.set('db', 'critical');
  run.seconds(130);
  expect(run.sent.filter(({ kind }) => kind === 'firing')).toMatchObject([{ total: 1 }, { total: 2 }]);
});

test('a reminder waits while a critical problem has just become a warning', () => {
  const run = new Scenario({ receiver: 'ops', repeat: '1m', group: 'check', group_wait: '0s' });
  run.disk('critical', 60);
  run.disk('warning', 10);
  run.disk('critical', 10);
  expect(run.sent.map(({ kind, severity }) => `${kind} ${severity}`)).toEqual([
    'firing critical',
    'repeat critical',
  ]);
});

test('the acknowledgement of a warning ends although the check was flapping as critical before', () => {
  const run = new Scenario({ receiver: 'ops', match: { severity: 'critical' }, repeat: '1m' });
  for (let n = 0; n < 4; n++) for (const status of ['critical', 'warning'] as const) run.disk(status, 10);
  run.write(acknowledge(disk));
  run.seconds(10);
  run.disk('critical', 200);
  expect(run.titles()).toContain(reminder);
});

test('a receiver that has lost its route learns that a flapping check keeps failing', () => {
  const run = new Scenario({ receiver: 'ops' });
  for (let n = 0; n < 4; n++) for (const status of ['critical', 'passing'] as const) run.disk(status, 10);
  run.restart(settingsOf({ receiver: 'boss' }));
  run.take();
  run.disk('critical', 200);
  expect(run.titles()).toContain(critical);
});

test('a recovery without output does not repeat that of the failure', () => {
  const run = new Scenario();
  run.disk('critical', 10, 'full');
  run.disk('passing', 10);
  expect(run.sent.map(({ alerts }) => alerts[0]!.output)).toEqual(['full', '']);
});

test('the notification of a check of a node names the services that fail because of it', () => {
  const run = new Scenario();
  run.instance('a', 'passing');
  run.disk('critical', 10);
  expect(run.sent.map(({ context }) => context)).toEqual(['Services that fail because of it: shop']);
});

test('the notification of an instance says so if it was the last healthy one of several', () => {
  const run = new Scenario();
  run.instance('a', 'passing');
  run.instance('b', 'passing');
  for (const id of ['a', 'b']) {
    run.instance(id, 'critical');
    run.seconds(60);
  }
  expect(run.sent.map(({ context }) => context)).toEqual([undefined, 'Healthy instances: 0 of 2']);
});

test('the recovery of a host says why it was gone, alone and in a group, and claims nothing without a reason', () => {
  const recoveryText = (reasons: Record<string, AbsenceEvidence>) => {
    const run = new Scenario({ receiver: 'ops', group: 'datacenter' });
    const nodes = Object.keys(reasons);
    for (const node of nodes) run.check('up', {}, node);
    for (const node of nodes) run.write({ kind: 'node.failed', node, life: 1, evidence: declaredBy('s1') });
    run.seconds(120);
    for (const node of nodes)
      run.write({
        kind: 'node.alive',
        identity: identityOf(node),
        incarnation: 2,
        evidence: { ...reasons[node] },
      });
    run.seconds(120);
    return run.render(run.sent.findLast(({ kind }) => kind === 'resolved')!).text;
  };
  const crashed = { Absence: 'host_crashed', AbsentMs: 185_000 } as const;
  const sentence = 'Gone for 3 min: the host lost power or crashed, and has booted again.';
  expect(recoveryText({ a: crashed })).toContain(`${sentence}\nFrom `);
  expect(recoveryText({ a: { AbsentMs: 185_000 } })).toMatch(/^Before: a did not answer.*\n.*UTC.*$/);
  expect(recoveryText({ a: crashed, b: crashed })).toContain(`- b has recovered after 3 min. ${sentence}`);
});

test.each([2, 3])(
  'a host that is missing after %i crashes is not flapping, and its return is told at once',
  (crashes) => {
    const run = new Scenario();
    for (let n = 0; n < crashes; n++) {
      run.write({
        kind: 'node.failed',
        node: 'web',
        life: run.fsm.fsm.state.catalog.node('web')!.life,
        evidence: {},
      });
      run.seconds(20);
      run.fsm.alive('web');
      run.seconds(20);
    }
    run.shutDown();
    run.seconds(500);
    run.titles();
    run.seconds(240);
    run.fsm.alive('web');
    run.settle();
    expect(run.titles()).toEqual(['ops web is missing', expect.stringMatching(/^ops web has recovered/)]);
  },
);

test('a flapping check that has failed throughout a silence is told as failing, and its recovery at once', () => {
  const run = new Scenario();
  for (const status of ['critical', 'passing', 'critical', 'passing'] as const) run.disk(status, 5);
  run.titles();
  run.write(silenceNodes('web'));
  run.disk('critical', 240);
  run.write({ kind: 'silence.remove', id: 'web' });
  run.seconds(120);
  run.disk('passing');
  expect(run.titles()).toEqual([critical, 'ops disk on web has recovered after 6 min']);
});
