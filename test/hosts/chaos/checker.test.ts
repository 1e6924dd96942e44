/**
 * The checker of `npm run test:chaos` accepts a truthful run, and finds each kind of wrong report. Times are
 * in seconds.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { check } from './checker.ts';
import {
  type Delivery,
  type Fault,
  type JobReport,
  type LogEvent,
  type Received,
  readRun,
  type SavedRun,
  save,
} from './saved-run.ts';

/**
 * What rollcall says about a host or a check, from a time until a time. Without an end, the report stays
 * open.
 */
type Told = readonly [nodeAndCheck: string, from: number, until?: number];

const shop = 'web-1/service:shop-web-1';

function fault(kind: Fault['kind'], names: string[], from: number, until: number): Fault {
  const [beganMs, repairedMs] = [from * 1000, until * 1000];
  return { kind, names, note: '', beganMs, doneMs: beganMs, repairBeganMs: repairedMs, repairedMs };
}

/** Returns a run in which state events, problem events and the webhook all say the same. */
function runWith(faults: Fault[], told: Told[], jobReports: JobReport[] = []): SavedRun {
  const changes = told
    .flatMap(([name, from, until], id) =>
      [from, until ?? []].flat().map((at, step) => ({ name, at, id, isEnd: step === 1 })),
    )
    .sort((a, b) => a.at - b.at);
  const received: Array<Received & { record: LogEvent }> = [];
  const deliveries: Delivery[] = [];
  const openedOffsets = new Map<number, number>();
  const states = new Map<string, string>();
  for (const { name, at, id, isEnd } of changes) {
    const [Node = '', Check = ''] = name.split('/');
    const names = { Node, Check, ServiceName: '' };
    const atMs = at * 1000;
    const emit = (Kind: string, From: string, To: string, Ref = 0) =>
      received.push({
        atMs,
        record: { Offset: received.length + 1, Kind, ...names, From, To, Ref, Output: '' },
      });
    const [kind, state] =
      Check === ''
        ? isEnd
          ? ['node.recovered', 'alive']
          : ['node.failed', 'failed']
        : ['check.changed', isEnd ? 'passing' : 'critical'];
    emit(kind, states.get(name) ?? '', state);
    states.set(name, state);
    if (isEnd) emit('problem.resolved', 'critical', 'passing', openedOffsets.get(id));
    else openedOffsets.set(id, emit('problem.opened', '', 'critical'));
    const [Kind, number] = isEnd ? ['resolved', 2] : ['firing', 1];
    const Alerts = [{ ...names, Resolved: isEnd ? 'a time' : '' }];
    deliveries.push({
      atMs,
      body: { Key: `${id}/${number}`, Incident: `${id}`, Number: number, Kind, Title: name, Alerts },
    });
  }
  return {
    setup: { seed: 1, startedMs: 0, servers: ['s1', 's2', 's3'], clients: ['web-1'], jobLateAfterMs: 40_000 },
    faults,
    jobReports,
    deliveries,
    subscribers: { 'web-1': received },
    logs: { s1: received.map(({ record }) => record) },
    endedMs: 1_000_000,
    lastOffset: received.length,
  };
}

const rulesOf = (run: SavedRun) => check(run).violations.map(({ rule }) => rule);
const inEachChannel = (rule: string) => [rule, rule, rule];
const powerCut = fault('power cut', ['web-1'], 100, 200);
const truthful = runWith([powerCut], [['web-1', 106, 201]]);

test('a truthful run has no violation', () => {
  const { summary, violations } = check(truthful);
  expect(violations).toEqual([]);
  expect(summary).toContain(
    'webhook: 1 of 1 lasting failures told (delay of the 1 due before the repair: median 6 s',
  );
});

describe('reports are compared with the faults', () => {
  test.each<[string, string, Told[]]>([
    ['a failure that is not told', 'lost', []],
    ['a failure that is told after 46 s', 'lost', [['web-1', 146, 201]]],
    [
      'a failure that is told twice',
      'doubled',
      [
        ['web-1', 106, 201],
        ['web-1', 205, 210],
      ],
    ],
    [
      'a report of a healthy host',
      'false',
      [
        ['web-1', 106, 201],
        ['s1', 106, 201],
      ],
    ],
    [
      'a report of a healthy check on the failed host',
      'false',
      [
        ['web-1', 106, 201],
        [shop, 106, 201],
      ],
    ],
    [
      'a report before the fault',
      'false',
      [
        ['web-1', 50, 60],
        ['web-1', 106, 201],
      ],
    ],
    ['a recovery before the repair', 'ended early', [['web-1', 106, 190]]],
    ['a recovery 46 s after the repair', 'not resolved', [['web-1', 106, 246]]],
    ['a report that never ends', 'not resolved', [['web-1', 106]]],
  ])('%s is "%s"', (_, rule, told) => {
    expect(rulesOf(runWith([powerCut], told))).toEqual(inEachChannel(rule));
  });

  test.each(['upgrade', 'clock step'] as const)('no report is excused by: %s', (kind) => {
    expect(rulesOf(runWith([fault(kind, ['web-1'], 100, 200)], [['web-1', 106, 201]]))).toEqual(
      inEachChannel('false'),
    );
  });

  test('a failure of 44 s may be told or not', () => {
    const faults = [fault('service failure', ['web-1'], 100, 144)];
    expect(rulesOf(runWith(faults, []))).toEqual([]);
    expect(rulesOf(runWith(faults, [[shop, 102, 146]]))).toEqual([]);
  });

  test('a failure without a quorum may be told late, but must be told', () => {
    const faults = [
      fault('power cut', ['s1', 's2'], 100, 160),
      fault('service failure', ['web-1'], 105, 155),
    ];
    const servers: Told[] = [
      ['s1', 175, 175],
      ['s2', 175, 175],
    ];
    expect(rulesOf(runWith(faults, [...servers, [shop, 170, 170]]))).toEqual([]);
    expect(rulesOf(runWith(faults, servers))).toEqual(inEachChannel('lost'));
  });

  test('after a power cut of all hosts, only a host that is back may be told two minutes later', () => {
    const hosts = ['s1', 's2', 's3', 'web-1'];
    const late = hosts.map((host): Told => [host, 350, 350]);
    const cut = fault('power cut', hosts, 100, 220);
    expect(rulesOf(runWith([cut], late))).toEqual([]);
    const killed = runWith([cut, fault('kill', ['web-1'], 230, 500)], [...late, ['web-1', 360, 501]]);
    expect(rulesOf(killed)).toEqual(['lost', 'lost']);
  });

  test('a cron job has failed only if its own reports have paused', () => {
    const reportsAt = (...times: number[]) =>
      times.map((at) => ({
        job: 'backup',
        host: 's1',
        sentMs: at * 1000,
        answeredMs: at * 1000,
        status: 200,
      }));
    const told: Told[] = [['backup/run', 51, 120]];
    const rulesFor = (reports: Told[], ...times: number[]) => {
      const punctual = Array.from({ length: 88 }, (_, index) => 120 + 10 * index);
      return rulesOf(runWith([], reports, reportsAt(...times, ...punctual)));
    };
    expect(rulesFor(told, 0, 10)).toEqual([]);
    expect(rulesFor([], 0, 10)).toEqual(inEachChannel('lost'));
    expect(rulesFor(told, 0, 10, 45, 80, 115)).toEqual(inEachChannel('false'));
  });
});

describe('each subscriber must get each event once', () => {
  const [first, second, ...rest] = truthful.subscribers['web-1'] as [Received, Received, ...Received[]];
  test.each<[string, string, Received[]]>([
    ['a missing event', 'lost', [first, ...rest]],
    ['a missing end', 'lost', [first, second]],
    ['a gap', 'lost', [first, second, ...rest, { atMs: 0, record: { Gap: {} } }]],
    ['a repeated event', 'doubled', [first, second, second, ...rest]],
    [
      'another event',
      'inconsistent',
      [first, { ...second, record: { ...second.record, Output: 'x' } }, ...rest],
    ],
    [
      'other evidence',
      'inconsistent',
      [first, { ...second, record: { ...second.record, Evidence: { Term: 2 } } }, ...rest],
    ],
  ])('%s is "%s"', (_, rule, lines) => {
    expect(rulesOf({ ...truthful, subscribers: { ...truthful.subscribers, 'web-2': lines } })).toEqual([
      rule,
    ]);
  });
});

describe('the events must fit together', () => {
  const events = truthful.logs.s1!;
  const rulesAfter = (change: Partial<LogEvent>) => {
    const record = { ...events[0]!, Offset: events.length + 1, ...change };
    const lines = [...truthful.subscribers['web-1']!, { atMs: 300_000, record }];
    return rulesOf({ ...truthful, subscribers: { 'web-1': lines } });
  };
  test.each<[string, string, Partial<LogEvent>]>([
    [
      'a change from a state that the node did not have',
      'inconsistent',
      { Kind: 'node.recovered', From: 'failed', To: 'alive' },
    ],
    ['a second end of a problem', 'inconsistent', { Kind: 'problem.resolved', Ref: 2 }],
    ['an event about a fault that the driver never causes', 'false', { Kind: 'journal.lost' }],
  ])('%s is "%s"', (_, rule, change) => {
    expect(rulesAfter(change)).toEqual([rule]);
  });

  test('a server whose log is too short has lost events', () => {
    expect(rulesOf({ ...truthful, logs: { s1: events.slice(0, -1) } })).toEqual(['lost']);
  });
});

describe('a run that ends in the middle of a power cut', () => {
  function checkSavedUntil(end: number, told: Told[]) {
    const folder = mkdtempSync(join(tmpdir(), 'rollcall-chaos-'));
    onTestFinished(() => rmSync(folder, { recursive: true }));
    const { setup, deliveries, subscribers } = runWith([], told);
    const began = { kind: 'power cut', names: ['web-1'], note: '', beganMs: 100_000 } as const;
    save(folder, 'setup', setup);
    save(folder, 'faults', began);
    save(folder, 'faults', { ...began, doneMs: 101_000 });
    for (const delivery of deliveries) save(folder, 'webhook', delivery);
    for (const line of subscribers['web-1']!) save(folder, 'subscriber-web-1', line);
    save(folder, 'progress', { endedMs: end * 1000, lastOffset: null });
    return check(readRun(folder));
  }

  test('may have an open report, and the result says that the run has ended early', () => {
    const { summary, violations } = checkSavedUntil(160, [['web-1', 106]]);
    expect(violations).toEqual([]);
    expect(summary).toMatch(/has ended early.*\nFaults: 1 power cut/);
  });

  test('needs the report only if it was due', () => {
    expect(checkSavedUntil(140, []).violations).toEqual([]);
    expect(checkSavedUntil(160, []).violations.map(({ rule }) => rule)).toEqual(inEachChannel('lost'));
  });
});

describe('the webhook', () => {
  const [firing, resolved] = truthful.deliveries as [Delivery, Delivery];
  const changed = (delivery: Delivery, fields: Partial<Delivery['body']>) => ({
    ...delivery,
    body: { ...delivery.body, ...fields },
  });

  test('a repetition with the same key is counted, and is no violation', () => {
    const { summary, violations } = check({ ...truthful, deliveries: [firing, firing, resolved] });
    expect(violations).toEqual([]);
    expect(summary).toContain('2 notifications, and 1 repetitions');
  });

  test('a repetition with a new key is doubled', () => {
    const deliveries = [firing, changed(firing, { Key: 'new', Number: 2 }), changed(resolved, { Number: 3 })];
    expect(rulesOf({ ...truthful, deliveries })).toEqual(['doubled']);
  });

  test('a number that was used before is doubled', () => {
    expect(rulesOf({ ...truthful, deliveries: [firing, changed(resolved, { Number: 1 })] })).toEqual([
      'doubled',
    ]);
  });

  test('another message with the key of an earlier one is lost, because the receiver drops it', () => {
    const deliveries = [firing, changed(resolved, { Key: firing.body.Key }), resolved];
    expect(rulesOf({ ...truthful, deliveries })).toEqual(['lost']);
  });

  test('a quorum that is lost for two minutes must be told', () => {
    const told: Told[] = [
      ['s1', 225, 225],
      ['s2', 225, 225],
    ];
    const { violations } = check(runWith([fault('power cut', ['s1', 's2'], 100, 220)], told));
    expect(violations).toMatchObject([{ rule: 'lost', text: expect.stringContaining('the quorum') }]);
  });

  test('a missing number is a lost notification', () => {
    expect(rulesOf({ ...truthful, deliveries: [firing, changed(resolved, { Number: 3 })] })).toEqual([
      'lost',
    ]);
  });

  test('quorum_lost is false while two of three servers work', () => {
    const faults = [fault('power cut', ['s1'], 100, 200)];
    const run = runWith(faults, [['s1', 106, 201]]);
    const lost = changed({ ...firing, atMs: 170_000 }, { Key: 'q/1', Incident: 'q', Kind: 'quorum_lost' });
    const back = changed(resolved, { Key: 'q/2', Incident: 'q', Kind: 'quorum_back' });
    expect(rulesOf({ ...run, deliveries: [...run.deliveries, lost, back] })).toEqual(['false']);
  });
});
