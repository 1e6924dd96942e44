/** What a receiver knows after it has rejected messages, got another destination, or was removed. */
import { describe, expect, test } from 'vitest';
import type { NotifySettings } from '../../../../proto/schema/notify/settings.ts';
import { placesOf } from '../../../../server/notify/deliver/places.ts';
import { missedBy } from '../../../../server/notify/records/missed-alerts.ts';
import { hasGoneReceiver } from '../../../../server/notify/records/receivers.ts';
import { membershipOf } from '../../fsm-harness.ts';
import { Scenario } from '../scenario.ts';

const delivered = () => ({ kind: 'delivered', detail: '' }) as const;
const rejected = () => ({ kind: 'rejected', reason: 'HTTP 400' }) as const;
const unreachable = () => ({ kind: 'retry', reason: 'HTTP 503' }) as const;

const hook = (name: string, path = name) => ({
  type: 'webhook' as const,
  name,
  url: `https://example.com/${path}`,
});
const only = (path: string): NotifySettings => ({ receivers: [hook('ops', path)] });
const tablesOf = (run: Scenario) => run.fsm.fsm.state.notify;

function started(settings: NotifySettings, traits: Scenario['traits'] = {}): Scenario {
  const run = new Scenario();
  run.traits = traits;
  run.restart(settings);
  run.seconds(5);
  return run;
}

describe('a rejected message about an open problem', () => {
  test('outlasts more than 1,000 further rejections', () => {
    const others = Array.from({ length: 30 }, (_, n) => `other-${n}`);
    const settings = (path: string): NotifySettings => ({
      receivers: [hook('team', path), ...others.map((name) => hook(name))],
      routes: [{ receiver: ['team', ...others] }],
    });
    const run = started(settings('typo'));
    run.answer = rejected;
    run.disk('critical', 10);
    for (let n = 0; n < 20; n++) {
      run.check(`c${n}`, { status: 'passing' });
      for (const status of ['critical', 'passing'] as const) {
        run.check(`c${n}`, { status });
        run.seconds(30);
      }
    }
    // Each receiver keeps the message about the disk.
    expect(tablesOf(run).failed.size).toBe(1_000 + 31);
    expect(run.listed('disk')).toMatchObject({
      notified: [],
      withheld: { text: expect.stringMatching(/^rejected by .*team/) },
    });
    run.take();
    run.answer = delivered;
    run.restart(settings('right'));
    run.seconds(60);
    expect(run.titles().filter((title) => title.startsWith('team disk'))).toEqual([
      'team disk on web is critical',
    ]);
    expect(run.listed('disk')).toMatchObject({ notified: expect.arrayContaining(['team']), withheld: null });
  });

  test('is not replaced by its acknowledgement', () => {
    const run = started(only('a'));
    run.answer = ({ kind }) => (kind === 'firing' ? rejected() : delivered());
    run.disk('critical', 10);
    run.write({ kind: 'notify.acknowledge', incident: '', node: 'web', check: 'disk', by: 'ann' });
    run.seconds(10);
    expect(run.listed('disk').notified).toEqual([]);
    run.take();
    run.answer = delivered;
    run.restart();
    run.seconds(10);
    expect(run.take()).toEqual(['ops firing 1: web (1)', 'ops acknowledged 2: web (1)']);
  });

  test('is shown only for the problem that it adds to a group', () => {
    const run = started({ ...only('a'), routes: [{ receiver: 'ops', group: 'node' }] });
    run.disk('critical', 60);
    run.answer = rejected;
    run.check('load', { status: 'critical' });
    run.seconds(600);
    expect(['disk', 'load'].map((id) => run.listed(id).notified)).toEqual([['ops'], []]);
  });

  /** The receiver has accepted `disk`, and rejected the message that adds `load` to its group. */
  function withRejectedAddition(): Scenario {
    const run = started({ ...only('a'), routes: [{ receiver: 'ops', group: 'node' }] });
    run.disk('critical', 60);
    run.answer = rejected;
    run.check('load', { status: 'critical' });
    run.seconds(600);
    run.take();
    return run;
  }

  const followUps: Array<[string, (run: Scenario) => void]> = [
    ['partly_resolved', (run) => run.disk('passing')],
    [
      'acknowledged',
      (run) => {
        for (const check of ['disk', 'load'])
          run.write({ kind: 'notify.acknowledge', incident: '', node: 'web', check, by: 'ann' });
      },
    ],
  ];

  test.each(followUps)('in a group is sent again ahead of the message %s', (kind, cause) => {
    const run = withRejectedAddition();
    run.answer = delivered;
    cause(run);
    run.seconds(600);
    expect(run.sent.map((each) => each.kind)).toEqual(['firing', kind]);
    expect(run.listed('load').notified).toEqual(['ops']);
  });

  test.each(followUps)('in a group outlasts the accepted message %s', (kind, cause) => {
    const run = withRejectedAddition();
    run.answer = (queued) => (queued.kind === 'firing' ? rejected() : delivered());
    cause(run);
    run.seconds(600);
    expect(run.sent.splice(0).at(-1)!.kind).toBe(kind);
    expect(run.listed('load')).toMatchObject({ notified: [], withheld: { text: 'rejected by ops' } });
    run.answer = delivered;
    run.restart();
    run.seconds(10);
    const failing = kind === 'acknowledged' ? ['disk', 'load'] : ['load'];
    expect(run.sent.map(({ alerts }) => alerts.map(({ check }) => check).sort())).toEqual([failing]);
    expect(run.listed('load').notified).toEqual(['ops']);
  });

  test('in a group is dropped when its own problem has ended', () => {
    const run = withRejectedAddition();
    run.answer = (queued) => (queued.kind === 'firing' ? rejected() : delivered());
    run.check('load', { status: 'passing' });
    run.seconds(600);
    expect(tablesOf(run).failed.size).toBe(0);
  });

  test('in a mass failure outlasts the recovery of a part', () => {
    const run = started(only('a'));
    const hosts = Array.from({ length: 50 }, (_, n) => `host-${n}`);
    run.answer = ({ kind }) => (kind === 'partly_resolved' ? delivered() : rejected());
    for (const host of hosts) run.set(host, 'critical');
    run.seconds(600);
    for (const host of hosts.slice(0, 30)) run.set(host, 'passing');
    run.seconds(600);
    expect(run.sent.splice(0).map(({ kind }) => kind)).toContain('partly_resolved');
    expect(run.listed('up')).toMatchObject({ notified: [], withheld: { text: 'rejected by ops' } });
    run.answer = delivered;
    run.restart();
    run.seconds(60);
    expect(run.sent.map(({ total }) => total)).toContain(20);
    expect(run.listed('up').notified).toEqual(['ops']);
  });

  test('is sent after days to a receiver that is renamed', () => {
    const run = started(only('a'));
    run.answer = rejected;
    run.disk('critical', 10);
    run.take();
    run.withoutLeader(3 * 86_400);
    run.answer = delivered;
    run.restart({ receivers: [hook('new', 'a')] });
    run.seconds(10);
    expect(run.take()).toEqual(['new firing 1: web (1)']);
  });

  test('in a summary is sent again after days, and counts as sent only then', () => {
    const run = started(only('a'), { isForPeople: true, waitingMax: 50 });
    const ids = Array.from({ length: 22 }, (_, n) => `c${n}`);
    const notified = () => ids.filter((id) => run.listed(id).notified.length > 0).length;
    run.answer = unreachable;
    for (const id of ids) {
      run.check(id, { status: 'critical' });
      run.seconds(60);
    }
    run.answer = rejected;
    run.seconds(300);
    expect(run.sent.some(({ kind }) => kind === 'summary')).toBe(true);
    expect(notified()).toBe(0);
    run.withoutLeader(3 * 86_400);
    run.answer = delivered;
    run.restart();
    run.seconds(300);
    expect(notified()).toBe(22);
  });
});

describe('a receiver with another destination', () => {
  test('gets the open problem there once, and its end under the same id', () => {
    const run = started(only('typo'));
    run.disk('critical', 10);
    run.restart(only('right'));
    run.seconds(1);
    expect(run.listed('disk').notified).toEqual([]);
    for (let leaders = 0; leaders < 3; leaders++) {
      run.restart();
      run.seconds(10);
    }
    expect(run.listed('disk').notified).toEqual(['ops']);
    run.disk('passing', 10);
    expect(new Set(run.sent.map(({ incident }) => incident)).size).toBe(1);
    expect(run.take()).toEqual(['ops firing 1: web (1)', 'ops firing 2: web (1)', 'ops resolved 3: web (1)']);
  });

  test('gets one message about a mass failure', () => {
    const run = started(only('typo'));
    for (let n = 0; n < 100; n++) run.check(`c${n}`, { status: 'critical' });
    run.seconds(600);
    const incidents = new Set(run.sent.splice(0).map(({ incident }) => incident));
    run.restart(only('right'));
    run.seconds(600);
    expect(run.sent.map(({ incident }) => incident).sort()).toEqual([...incidents].sort());
    expect(run.sent.reduce((sum, { total }) => sum + total, 0)).toBe(100);
  });

  test.each([unreachable, rejected])('gets a message that the old one did not take only once', (answer) => {
    const run = started(only('typo'));
    run.answer = answer;
    run.disk('critical', 10);
    run.take();
    run.answer = delivered;
    run.restart(only('right'));
    run.seconds(60);
    expect(run.take()).toEqual(['ops firing 1: web (1)']);
  });

  test.each([
    ['is changed back at once', [only('b'), only('a')]],
    ['only has a new password', [{ receivers: [{ ...hook('ops'), url: 'https://ann:new@example.com/a' }] }]],
    [
      'is renamed with a new password',
      [{ receivers: [{ ...hook('new'), url: 'https://ann:new@example.com/a' }] }],
    ],
  ])('gets no repeat if it %s', (_, changes) => {
    const run = started(only('a'));
    run.disk('critical', 10);
    run.take();
    for (const settings of changes) {
      run.restart(settings);
      run.seconds(1);
    }
    run.seconds(60);
    expect(run.take()).toEqual([]);
    expect(run.listed('disk').notified).toHaveLength(1);
  });

  test('that is changed back gets what has begun in between', () => {
    const run = started(only('a'));
    run.restart(only('b'));
    run.disk('critical', 10);
    run.restart(only('a'));
    run.seconds(10);
    expect(run.take()).toEqual(['ops firing 1: web (1)', 'ops firing 2: web (1)']);
  });

  test('gets an acknowledged problem when it is released', () => {
    const run = started(only('a'));
    run.disk('critical', 10);
    run.write({ kind: 'notify.acknowledge', incident: '', node: 'web', check: 'disk', by: 'ann' });
    run.seconds(10);
    run.take();
    run.restart(only('b'));
    run.seconds(60);
    expect(run.take()).toEqual([]);
    expect(run.listed('disk')).toMatchObject({ notified: [], withheld: { reason: 'acknowledged' } });
  });

  /** `ops` has been told that the disk is flapping. The disk then fails for good, after `change`. */
  function flapsAndStaysDown(change: NotifySettings): string[] {
    const run = started(only('a'));
    for (let n = 0; n < 3; n++) {
      run.disk('critical', 10);
      run.disk('passing', 70);
    }
    expect(run.sent.splice(0).at(-1)!.kind).toBe('flapping');
    run.restart(change);
    run.disk('critical', 300);
    return run.sent.flatMap(({ receiver, kind }) => (receiver === 'ops' ? kind : []));
  }

  test('reads there that a problem is flapping', () => {
    expect(flapsAndStaysDown(only('b'))).toEqual(['flapping', 'firing']);
  });

  test.each([
    ['a', ['firing']],
    ['b', []],
  ])(
    'and no route reads that a flapping check keeps failing only where it knows of it: %s',
    (path, kinds) => {
      const receivers = [{ ...hook('ops', path), default: false }, hook('relief')];
      expect(flapsAndStaysDown({ receivers })).toEqual(kinds);
    },
  );

  const mail = (...to: string[]) => ({
    type: 'email' as const,
    name: 'ops',
    server: 'smtp:25',
    from: 'a@b.c',
    to,
  });

  test('gets a mail that was given up for a mistyped one of its recipients', () => {
    const run = started({ receivers: [mail('ann@b.c', 'bob@typo')] });
    run.answer = () => ({ kind: 'retry', reason: '450 domain not found', accepted: ['ann@b.c'] });
    run.disk('critical', 10);
    run.answer = rejected;
    run.seconds(120);
    run.take();
    run.answer = delivered;
    run.restart();
    run.seconds(10);
    expect(run.take()).toEqual([]);
    run.restart({ receivers: [mail('ann@b.c', 'bob@b.c')] });
    run.seconds(10);
    expect(run.take()).toEqual(['ops firing 1: web (1)']);
    expect(run.listed('disk').notified).toEqual(['ops']);
  });

  test.each([
    [['ann@b.c', 'bob@b.c'], ['ops']],
    [['cy@b.c', 'bob@b.c'], []],
  ])('counts as notified only if a recipient of the mail has stayed: %j', (to, notified) => {
    const run = started({ receivers: [mail('ann@b.c', 'bob@typo')] });
    run.disk('critical', 10);
    run.write({ kind: 'notify.acknowledge', incident: '', node: 'web', check: 'disk', by: 'ann' });
    run.seconds(10);
    run.restart({ receivers: [mail(...to)] });
    run.seconds(10);
    expect(run.listed('disk').notified).toEqual(notified);
  });

  test('gets a problem that was sent after its file could not be read for a time', () => {
    const run = started(only('a'), { places: ['first'] });
    run.traits = { places: [] };
    run.restart();
    run.disk('critical', 10);
    run.traits = { places: ['second'] };
    run.restart();
    run.seconds(10);
    expect(run.take()).toEqual(['ops firing 1: web (1)', 'ops firing 2: web (1)']);
  });

  test('sends the open problem only to the added recipient of a mail', () => {
    const run = started({ receivers: [mail('ann@b.c')] });
    run.disk('critical', 10);
    run.restart({ receivers: [mail('ann@b.c', 'bob@b.c')] });
    run.seconds(10);
    run.restart({ receivers: [mail('bob@b.c')] });
    run.seconds(10);
    run.disk('passing', 10);
    expect(run.sent.map(({ kind, informedPlaces }) => [kind, informedPlaces])).toEqual([
      ['firing', undefined],
      ['firing', placesOf(mail('ann@b.c'))],
      ['resolved', undefined],
    ]);
  });
});

describe('a problem counts as waiting for a broken receiver', () => {
  const settingsOf = (paths: Record<string, string>, ...routed: string[]): NotifySettings => ({
    receivers: ['ops', 'team'].map((name) => hook(name, paths[name])),
    routes: [{ receiver: routed }],
  });
  const missed = (run: Scenario) => missedBy(run.fsm.fsm.state, 'team', ['team'], run.fsm.clusterMs).length;

  test.each([
    ['not if another one has got it', settingsOf({}, 'team'), 0],
    ['not if that one gets it at its new destination', settingsOf({ ops: 'new' }, 'ops', 'team'), 0],
    ['if that one has a new destination and no route', settingsOf({ ops: 'new' }, 'team'), 1],
  ])('%s', (_, settings, count) => {
    const run = started(settingsOf({}, 'ops', 'team'));
    run.answer = ({ receiver }) => (receiver === 'team' ? unreachable() : delivered());
    run.disk('critical', 10);
    run.restart(settings);
    run.seconds(1);
    expect(missed(run)).toBe(0);
    run.seconds(20);
    expect(missed(run)).toBe(count);
  });

  test('not if it went to its former destination, and is not due at the new one', () => {
    const run = started(settingsOf({}, 'team'));
    run.disk('critical', 10);
    run.write({ kind: 'notify.acknowledge', incident: '', node: 'web', check: 'disk', by: 'ann' });
    run.seconds(10);
    run.answer = unreachable;
    run.restart(settingsOf({ team: 'new' }, 'team'));
    run.seconds(20);
    expect(missed(run)).toBe(0);
  });
});

describe('a removed receiver', () => {
  const both: NotifySettings = {
    receivers: [hook('ops'), hook('old')],
    routes: [{ receiver: ['ops', 'old'] }],
  };
  const rowsOfOld = (run: Scenario) =>
    Object.values(tablesOf(run)).flatMap((rows) =>
      [...rows].filter((row) => JSON.stringify(row).includes('"old"')),
    );

  test.each([delivered, unreachable, rejected])('leaves no row behind', (answer) => {
    const run = started(both);
    run.answer = (queued) => (queued.receiver === 'old' ? answer() : delivered());
    run.disk('critical', 10);
    expect(rowsOfOld(run)).not.toEqual([]);
    run.restart(only('ops'));
    run.seconds(5);
    expect(rowsOfOld(run)).toEqual([]);
    expect(run.listed('disk')).toMatchObject({ notified: ['ops'], withheld: null });
  });

  test('differs from a renamed one, which takes all its rows along', () => {
    const run = started(both);
    run.disk('critical', 10);
    run.restart({ receivers: [hook('ops'), hook('new', 'old')], routes: [{ receiver: ['ops', 'new'] }] });
    run.seconds(5);
    expect(rowsOfOld(run)).toEqual([]);
    expect([...tablesOf(run).recent.values()].map(({ receiver }) => receiver).sort()).toEqual(['new', 'ops']);
  });

  test('that is added again gets the open problems', () => {
    const run = started(both);
    run.disk('critical', 10);
    run.take();
    for (const settings of [only('ops'), both]) {
      run.restart(settings);
      run.seconds(10);
    }
    expect(run.take()).toEqual(['old firing 1: web (1)']);
  });

  function missingInLeadersFiles(): Scenario {
    const run = started(both);
    run.fsm.commitMembership(membershipOf(['id-s1', 'id-s2', 'id-s3']));
    run.answer = (queued) => (queued.receiver === 'old' ? unreachable() : delivered());
    run.disk('critical', 10);
    run.answer = delivered;
    run.restart(only('ops'));
    run.seconds(10);
    run.take();
    return run;
  }

  test('keeps its messages for as long as the files of the servers differ', () => {
    const run = missingInLeadersFiles();
    run.write({
      kind: 'warning.begin',
      warning: { kind: 'config', subject: 'id-s1', node: 's1', output: 'differs', receivers: [] },
    });
    run.disk('passing', 3_600);
    expect(hasGoneReceiver(run.fsm.fsm.state, run.fsm)).toBe(false);
    run.restart();
    run.seconds(5);
    run.take();
    run.restart(both);
    run.seconds(5);
    expect(run.take()).toEqual(['old firing 1: web (1)', 'old resolved 2: web (1)']);
  });

  test('leaves no row behind once the files of all servers lack it', () => {
    const run = missingInLeadersFiles();
    expect(hasGoneReceiver(run.fsm.fsm.state, run.fsm)).toBe(false);
    run.seconds(30);
    expect(hasGoneReceiver(run.fsm.fsm.state, run.fsm)).toBe(true);
    run.restart();
    run.seconds(5);
    expect(rowsOfOld(run)).toEqual([]);
  });
});
