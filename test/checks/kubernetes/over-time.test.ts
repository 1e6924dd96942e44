/** The rules of the `kubernetes` check that need many runs, on small clusters that change with the time. */
import { describe, expect, test } from 'vitest';
import { type Json, newCheck } from './recording.ts';

// In this file, each time is in seconds after the first run.
const wallMs = (second: number) => Date.parse('2027-01-01T12:00Z') + second * 1_000;
const at = (second: number) => new Date(wallMs(second)).toISOString();
const longAgo = -30 * 86_400;

interface Readiness {
  isReady: boolean;
  since: number;
}
const steady: Readiness = { isReady: true, since: longAgo + 60 };
const conditions = ({ isReady, since }: Readiness) => [
  { type: 'Ready', status: isReady ? 'True' : 'False', lastTransitionTime: at(since) },
];

/** Bad for `bad` seconds and good for `good` seconds, from the second 10 until the round that begins at `end`. */
function cycle(second: number, bad: number, good: number, end = Infinity): Readiness {
  if (second < 10) return steady;
  const start = 10 + Math.floor((Math.min(second, end) - 10) / (bad + good)) * (bad + good);
  return second < start + bad ? { isReady: false, since: start } : { isReady: true, since: start + bad };
}

const metadata = (name: string, created = longAgo, owner?: string) => ({
  name,
  uid: name,
  namespace: 'shop',
  creationTimestamp: at(created),
  ownerReferences: owner ? [{ kind: owner.split('/')[0], name: owner.split('/')[1], controller: true }] : [],
});
const node = (readiness = steady, spec = {}) => ({
  kind: 'Node',
  metadata: metadata('one'),
  spec,
  status: { conditions: conditions(readiness) },
});
const deployment = (replicas = 1) => ({
  kind: 'Deployment',
  metadata: metadata('web'),
  spec: { replicas },
  status: {},
});
const running = (since: number) => ({ running: { startedAt: at(since) } });

function pod(readiness: Readiness, { name = 'a', created = longAgo, owner = 'ReplicaSet/web-1' } = {}): Json {
  const labels = { 'pod-template-hash': '1', 'rollouts-pod-template-hash': '2' };
  return {
    kind: 'Pod',
    metadata: { ...metadata(name, created, owner), labels },
    spec: { nodeName: 'one' },
    status: {
      phase: 'Running',
      conditions: conditions(readiness),
      containerStatuses: [{ name: 'app', restartCount: 0, state: running(created) }],
    },
  };
}

/** A ready pod whose container crashes every 2 minutes, for the last time at `end`. */
function crashing(second: number, owner?: string, end = Infinity): Json {
  const count = Math.floor(Math.min(second, end) / 120);
  const terminated = { exitCode: 1, startedAt: at(count * 120 - 120), finishedAt: at(count * 120) };
  const object = pod(steady, { created: 0, ...(owner !== undefined && { owner }) });
  object.status.containerStatuses = [
    { name: 'app', restartCount: count, state: running(count * 120), lastState: count ? { terminated } : {} },
  ];
  return object;
}

/** Runs the check every 30 s, and returns each change of an item, as in `deployment/web critical 7`, in minutes. */
async function changes(minutes: number, objectsAt: (second: number) => Json[], keys = {}) {
  const run = newCheck(keys);
  const statuses = new Map<string, string>();
  const found: string[] = [];
  for (let second = 0; second <= minutes * 60; second += 30) {
    const { items, output } = await run({ wallMs: wallMs(second), objects: objectsAt(second) });
    expect(items, output).toBeDefined();
    for (const name of new Set([...statuses.keys(), ...items!.map((item) => item.name)])) {
      const item = items!.find((each) => each.name === name);
      const status = item?.status ?? 'passing';
      if (item?.isInconclusive || status === (statuses.get(name) ?? 'passing')) continue;
      statuses.set(name, status);
      found.push(`${name.replace('/shop', '')} ${status} ${Math.floor(second / 60)}`);
    }
  }
  return found;
}
const minuteOf = (change = '') => Number(change.split(' ')[2]);
const withoutMinutes = (found: string[]) => found.map((change) => change.replace(/ \d+$/, ''));

describe.each([
  [195, 45, 8],
  [48, 12, 9],
  [100, 20, 8],
  [40, 35, 19],
  [240, 180, 11],
  [480, 60, 6],
])('bad for %d s and good for %d s', (bad, good, latest) => {
  const flapping = (second: number) => cycle(second, bad, good, 2_400);
  test.each<[string, (second: number) => Json[]]>([
    ['deployment/web', (second) => [node(), deployment(), pod(flapping(second))]],
    ['node/one', (second) => [node(flapping(second))]],
  ])(`is one problem of %s, within ${latest} minutes`, async (name, objectsAt) => {
    const found = await changes(60, objectsAt);
    // The first good moment of a node can be long enough for a recovery.
    const rounds = name === 'node/one' && good > 120 ? 2 : 1;
    expect(withoutMinutes(found)).toEqual(
      Array(rounds)
        .fill([`${name} critical`, `${name} passing`])
        .flat(),
    );
    expect(minuteOf(found[0])).toBeLessThanOrEqual(latest);
    expect(minuteOf(found.at(-1))).toBeGreaterThan(40);
  });

  test('is one warning if another pod works', async () => {
    const objectsAt = (second: number) => [
      node(),
      deployment(2),
      pod(flapping(second)),
      pod(steady, { name: 'b' }),
    ];
    expect(withoutMinutes(await changes(60, objectsAt))).toEqual([
      'deployment/web warning',
      'deployment/web passing',
    ]);
  });
});

test('the workload of a node that fails again and again is a problem of that node', async () => {
  const run = newCheck();
  let last: Json[] = [];
  for (let second = 0; second < 1_200; second += 30) {
    const readiness = cycle(second, 90, 30);
    const objects = [node(readiness), deployment(), pod(readiness)];
    const failing = (await run({ wallMs: wallMs(second), objects })).items!.filter(
      ({ status }) => status !== 'passing',
    );
    if (failing.length > 0) last = failing;
    for (const item of failing) expect([failing[0]!.name, item.failedNodes?.length]).toEqual(['node/one', 1]);
  }
  expect(last).toHaveLength(2);
});

test.each<[string, (second: number) => Json[]]>([
  ['a short failure every hour', (second) => [node(), deployment(), pod(cycle(second, 240, 3_360))]],
  [
    'a quarter of the time',
    (second) => [node(cycle(second, 30, 90)), deployment(), pod(cycle(second, 30, 90))],
  ],
  [
    'slow starts that follow each other',
    (second) => {
      const created = second - (second % 300);
      const isReady = second >= created + 240;
      return [
        node(),
        deployment(),
        pod({ isReady, since: isReady ? created + 240 : created }, { name: `a${created}`, created }),
      ];
    },
  ],
  [
    'two reboots, each with a slow start',
    (second) => [node(cycle(second, 100, 260, 400)), deployment(), pod(cycle(second, 330, 30, 400))],
  ],
  [
    'the reboot of a cordoned node',
    (second) => {
      const own = [
        pod(cycle(second, 840, 9_000)),
        pod(cycle(second, 840, 9_000), { name: 'b', owner: 'Cluster/db' }),
      ];
      return [node(cycle(second, 780, 9_000), { unschedulable: true }), deployment(), ...own];
    },
  ],
  [
    'an owner whose pods are always new',
    (second) => [
      node(),
      pod({ isReady: false, since: second }, { name: `a${second}`, created: second, owner: 'Runners/ci' }),
    ],
  ],
  [
    'a long task that is not ready',
    () => [
      node(),
      {
        ...pod({ isReady: false, since: 0 }, { owner: 'Workflow/etl' }),
        spec: { nodeName: 'one', restartPolicy: 'Never' },
      },
    ],
  ],
])('%s is no problem', async (_, objectsAt) => {
  expect(await changes(130, objectsAt)).toEqual([]);
});

test.each<[string, (status: Json) => unknown]>([
  ['the last state', (status) => Object.assign(status.containerStatuses[0], { lastState: {} })],
  [
    'the time of the exit',
    (status) => Object.assign(status.containerStatuses[0], { lastState: { terminated: { exitCode: 137 } } }),
  ],
  ['both states', (status) => Object.assign(status.containerStatuses[0], { state: {}, lastState: {} })],
  ['the containers', (status) => Object.assign(status, { containerStatuses: undefined })],
  ['the conditions', (status) => Object.assign(status, { conditions: undefined })],
])('a crash loop goes on while a status lacks %s', async (_, remove) => {
  const found = await changes(40, (second) => {
    const object = crashing(second, undefined, 1_200);
    if (second >= 600 && second < 1_200 && second % 360 < 240) remove(object.status);
    return [node(), deployment(), object];
  });
  expect(found).toEqual(['deployment/web critical 8', 'deployment/web passing 30']);
});

test('a crash loop begins and ends even if no status has the last state', async () => {
  const found = await changes(40, (second) => {
    const object = crashing(second, undefined, 1_200);
    object.status.containerStatuses[0].lastState = {};
    return [node(), deployment(), object];
  });
  expect(found).toEqual(['deployment/web critical 10', 'deployment/web passing 30']);
});

describe('pods of other owners', () => {
  test.each([
    ['Cluster/db', 'cluster/db'],
    ['ReplicaSet/web-2', 'rollout/web'],
    ['ReplicaSet/bare', 'replicaset/bare'],
    ['Job/migrate', 'job/migrate'],
    ['Node/one', 'pod/a'],
    ['', 'pod/a'],
  ])('a crash loop under "%s" is the item %s', async (owner, name) => {
    const healing = (second: number) => [node(), crashing(second, owner, 600)];
    expect(await changes(25, healing)).toEqual([`${name} critical 8`, `${name} passing 20`]);
    const gone = await changes(15, (second) => (second < 600 ? healing(second) : [node()]));
    expect(gone).toEqual([`${name} critical 8`, expect.stringMatching(/passing 1[01]$/)]);
    const id = name.replace('/', '/shop/');
    for (const pattern of [id, id.replace(/\/.*/, '/*/*'), 'shop/*']) {
      expect(await changes(9, healing, { exclude: [pattern] })).toEqual([]);
      expect(await changes(9, healing, { kubernetes: pattern })).toHaveLength(1);
    }
  });

  test('a pod that has not worked for 10 minutes is critical, or a warning if another one works', async () => {
    const stuck = pod({ isReady: false, since: 0 }, { created: 0, owner: 'Cluster/db' });
    expect(await changes(12, () => [node(), stuck])).toEqual(['cluster/db critical 10']);
    const other = pod(steady, { name: 'b', owner: 'Cluster/db' });
    expect(await changes(12, () => [node(), stuck, other])).toEqual(['cluster/db warning 10']);
  });

  test.each([0, 2])('replacing the pod beside %d others is no recovery', async (count) => {
    const others = ['x', 'y'].slice(0, count).map((name) => pod(steady, { name, owner: 'Cluster/db' }));
    const next = pod({ isReady: true, since: 640 }, { name: 'b', created: 640, owner: 'Cluster/db' });
    const own = (second: number) =>
      second < 600 ? [crashing(second, 'Cluster/db')] : second < 640 ? [] : [next];
    const found = await changes(25, (second) => [node(), ...others, ...own(second)]);
    expect(found).toEqual(['cluster/db critical 8', 'cluster/db passing 21']);
  });

  test.each([
    [0, ['critical 19', 'passing 29', 'critical 33', 'passing 44']],
    [1, ['warning 19', 'passing 49']],
  ])(
    'a pod that fails for 9 minutes in every 15, beside %d others, is a problem',
    async (count, expected) => {
      const others = Array(count).fill(pod(steady, { name: 'b', owner: 'Cluster/db' }));
      const own = (second: number) => pod(cycle(second, 540, 360, 2_000), { owner: 'Cluster/db' });
      const found = await changes(55, (second) => [node(), own(second), ...others]);
      expect(found).toEqual(expected.map((change) => `cluster/db ${change}`));
    },
  );

  test('their problem ends with that of a node that has failed again and again', async () => {
    const found = await changes(45, (second) => {
      const readiness = cycle(second, 90, 30, 1_800);
      return [node(readiness), pod(readiness, { owner: 'Cluster/db' })];
    });
    expect(found.slice(2)).toEqual(['node/one passing 35', 'cluster/db passing 35']);
  });

  test('replacing a pod that never works does not start the 10 minutes again', async () => {
    const found = await changes(30, (second) => {
      const created = second - (second % 360);
      const names = { name: `a${created}`, created, owner: 'Cluster/db' };
      return [node(), pod({ isReady: false, since: created }, names)];
    });
    expect(found).toEqual(['cluster/db critical 10']);
  });

  test('a pod that is evicted from a dead node and not replaced is a problem of that node', async () => {
    const objectsAt = (second: number) => {
      const readiness = cycle(second, 9_000, 1);
      const own = pod(readiness, { owner: 'Cluster/db' });
      if (second > 310) own.metadata.deletionTimestamp = at(340);
      return [node(readiness), own];
    };
    expect(await changes(30, objectsAt)).toEqual(['node/one critical 2', 'cluster/db critical 10']);
    const run = newCheck();
    for (const second of [0, 60]) await run({ wallMs: wallMs(second), objects: objectsAt(second) });
    const { items } = await run({ wallMs: wallMs(900), objects: objectsAt(900) });
    expect(items!.at(-1)).toMatchObject({
      output: expect.stringContaining('is on the node one, which is not ready'),
      failedNodes: [{ name: 'one' }],
    });
    // The pod of a workload that was deleted looks the same, but the check has no record of such an owner.
    expect(await changes(15, (second) => objectsAt(second + 900))).toEqual(['node/one critical 2']);
  });

  test('a task that waits for a node is only a warning, and no problem while another one runs', async () => {
    const task = (name: string, status: object, restartPolicy = 'Never') => ({
      ...pod(steady, { name, created: 0, owner: 'Workflow/etl' }),
      spec: { restartPolicy },
      status,
    });
    const conditions = [{ type: 'PodScheduled', status: 'False', reason: 'Unschedulable' }];
    const queued = { phase: 'Pending', conditions };
    const found = (...pods: Json[]) => changes(12, () => [node(), ...pods]);
    expect(await found(task('a', queued))).toEqual(['workflow/etl warning 10']);
    expect(await found(task('a', queued), task('b', { phase: 'Running' }))).toEqual([]);
    expect(await found(task('a', { phase: 'Pending' }))).toEqual(['workflow/etl critical 10']);
    expect(await found(task('a', queued, 'Always'))).toEqual(['workflow/etl critical 10']);
  });
});

describe('a Job', () => {
  const nightly = {
    kind: 'CronJob',
    metadata: metadata('backup'),
    spec: { schedule: '0 12 * * *', jobTemplate: { spec: {} } },
    status: { active: [{}], lastScheduleTime: at(0), lastSuccessfulTime: at(-86_000) },
  };
  const job = (owner?: string, status = {}) => ({
    kind: 'Job',
    metadata: metadata('run', 0, owner),
    spec: {},
    status,
  });
  /** The pods that a Job with `restartPolicy: Never` and the default `backoffLimit` leaves. */
  const failedPods = (second: number) =>
    [0, 10, 30, 70, 150, 310, 630]
      .filter((created) => created <= second)
      .map((created) => ({
        ...pod(steady, { name: `a${created}`, created, owner: 'Job/run' }),
        status: {
          phase: 'Failed',
          containerStatuses: [{ name: 'app', state: { terminated: { exitCode: 1 } } }],
        },
      }));
  const failed = { conditions: [{ type: 'Failed', status: 'True', lastTransitionTime: at(640) }] };

  test('whose pods fail is critical, also after it has given up, until it is deleted', async () => {
    const objectsAt = (second: number) =>
      second < 1_200 ? [node(), job(undefined, second > 640 ? failed : {}), ...failedPods(second)] : [node()];
    expect(await changes(25, objectsAt)).toEqual(['job/run critical 5', 'job/run passing 20']);
  });

  test.each([
    ['with its pod', [job(undefined, failed), ...failedPods(0)], ['job/run warning 0', 'job/run passing 2']],
    ['without a pod', [job(undefined, failed)], ['job/run warning 0', 'job/run passing 2']],
    [
      'unless it has succeeded at last',
      [job(undefined, { conditions: [{ type: 'Complete', status: 'True' }] }), ...failedPods(0)],
      [],
    ],
  ])('that has failed at once is a warning until it is deleted, %s', async (_, objects, expected) => {
    expect(await changes(4, (second) => [node(), ...(second < 120 ? objects : [])])).toEqual(expected);
  });

  test.each([
    ['Failed', ['pod/a0 warning 0']],
    ['Succeeded', []],
  ])('is not needed to report a pod that has ended as %s', async (phase, expected) => {
    const { metadata, status, ...rest } = failedPods(0)[0] as Json;
    const alone = { ...rest, metadata: { ...metadata, ownerReferences: [] }, status: { ...status, phase } };
    expect(await changes(2, () => [node(), alone])).toEqual(expected);
  });

  test('that deletes its crashing pod when it gives up stays critical until it is deleted', async () => {
    const objectsAt = (second: number) => [
      node(),
      ...(second < 1_200 ? [job(undefined, second > 640 ? failed : {})] : []),
      ...(second < 570 ? [crashing(second, 'Job/run')] : []),
    ];
    expect(await changes(25, objectsAt)).toEqual(['job/run critical 8', 'job/run passing 20']);
  });

  test('that always takes 25 periods is late only the first time, also if no Job is kept', async () => {
    const found = await changes(42, (second) => {
      const started = second - (second % 1_500);
      const spec = { ...nightly.spec, schedule: '* * * * *' };
      const status = { active: [{}], lastScheduleTime: at(started), lastSuccessfulTime: at(started) };
      const active = job('CronJob/backup', { startTime: at(started) });
      return [node(), { ...nightly, spec, status }, active, pod(steady, { owner: 'Job/run' })];
    });
    expect(found).toEqual(['cronjob/backup critical 16', 'cronjob/backup passing 25']);
  });

  test('whose pods have run for long before they failed is no crash loop', async () => {
    const pods: Json[] = failedPods(900);
    for (const { status } of pods)
      Object.assign(status.containerStatuses[0].state.terminated, {
        startedAt: at(-3_600),
        finishedAt: at(0),
      });
    expect(await changes(1, () => [node(), job(), ...pods])).toEqual([]);
  });

  test('of a CronJob that is in a crash loop is a problem of the CronJob only', async () => {
    const objectsAt = (second: number) => [
      node(),
      nightly,
      job('CronJob/backup'),
      crashing(second, 'Job/run'),
    ];
    expect(await changes(10, objectsAt)).toEqual(['cronjob/backup critical 8']);
    expect(await changes(10, objectsAt, { exclude: ['cronjob/*'] })).toEqual([]);
  });

  test.each([
    [23, 'passing'],
    [25, 'critical'],
  ])('of a nightly CronJob that has hung for %d hours is %s', async (hours, status) => {
    const objects = [node(), nightly, job('CronJob/backup'), pod(steady, { owner: 'Job/run' })];
    const { items } = await newCheck()({ wallMs: wallMs(hours * 3_600), objects });
    expect(items!.at(-1)).toMatchObject({ name: 'cronjob/shop/backup', status });
  });
});
