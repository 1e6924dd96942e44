/** The rules of the `kubernetes` check with their default times, on the recording of `story.ts`. */
import { beforeAll, describe, expect, test } from 'vitest';
import { ApiError } from '../../../checks/kubernetes/api.ts';
import { parseSchedule } from '../../../checks/kubernetes/cron-job.ts';
import type { CheckResult } from '../../../checks/types/check-type.ts';
import { type Frame, frameAt, frames, type Json, newCheck, specOf } from './recording.ts';

const minuteMs = 60_000;
const itemOf = ({ items }: CheckResult, name: string) =>
  items!.find((item) => item.name.replace('/shop', '') === name)!;
const stateOf = (result: CheckResult) =>
  result.status === 'passing' && result.isInconclusive ? 'unchanged' : result.status;
const later = (frame: Frame, minutes: number) => ({ ...frame, wallMs: frame.wallMs + minutes * minuteMs });
const ago = (frame: Frame, minutes: number) => new Date(later(frame, -minutes).wallMs).toISOString();
const find = (frame: Frame, kind: string, name: string): Json =>
  frame.objects.find(
    (each) => each.kind === kind && (kind === 'Pod' ? each.metadata.labels : each.metadata).name === name,
  );
const readyOf = (object: Json): Json => object.status.conditions.find(({ type }: Json) => type === 'Ready');
const judge = async (frame: Frame, name: string, run = newCheck()) => stateOf(itemOf(await run(frame), name));

describe('during the whole story', () => {
  const results: CheckResult[] = [];
  beforeAll(async () => {
    const run = newCheck();
    for (const frame of frames) results.push(await run(frame));
  });

  // biome-ignore format: a table
  const problems: Array<[name: string, statuses: string, fromMinute: number, toMinute: number, text: string]> = [
    ['node/node-4', 'critical passing', 3.75, 4.5, 'The node has pods of shop/on-dead-node'],
    ['deployment/on-dead-node', 'critical passing', 7, 7.5, 'has no working pod'],
    ['statefulset/on-dead-node', 'critical passing', 7, 7.5, 'the node node-4, which is not ready'],
    ['deployment/bad-image', 'critical', 11, 11.5, 'the image registry.example/shop:9 cannot be pulled'],
    ['statefulset/bad-image', 'critical', 11, 11.5, 'has a stuck rollout, with 1 of 2 pods working'],
    ['deployment/bad-probe', 'critical', 11, 11.5, 'Readiness probe failed'],
    ['deployment/quota-rollout', 'critical', 11, 11.5, 'exceeded quota'],
    ['deployment/bad-release', 'critical', 6, 9, 'crash loop: container app ended with exit code 4'],
    ['deployment/rolled-back', 'critical passing', 6, 8, 'crash loop'],
    ['deployment/crash', 'critical', 5, 6.5, 'crash loop: container app ended with exit code 3: no database'],
    ['deployment/exit-zero', 'critical', 6, 8.5, 'crash loop: container app ended with exit code 0'],
    ['deployment/no-program', 'critical', 5, 6.5, '/missing: no such file'],
    ['deployment/memory', 'critical', 5, 7, 'OOMKilled'],
    ['deployment/init', 'critical', 5, 6.5, 'crash loop: container migrate'],
    ['deployment/sidecar', 'critical', 5, 9, 'crash loop: container proxy'],
    ['deployment/no-secret', 'critical', 5, 5.5, 'secret "keys" not found'],
    ['deployment/no-config', 'critical', 5, 5.5, 'configmap "settings" not found'],
    ['deployment/no-volume', 'critical', 5, 5.5, 'unbound immediate PersistentVolumeClaims'],
    ['deployment/too-large', 'critical', 5, 5.5, 'Insufficient cpu'],
    ['deployment/quota', 'critical', 5, 5.5, 'exceeded quota'],
    ['statefulset/quota', 'critical', 5, 5.5, 'exceeded quota'],
    ['deployment/evicted', 'critical', 5, 9, 'exceeds the limit'],
    ['statefulset/evicted', 'critical', 5, 9, 'exceeds the limit'],
    ['deployment/one-port', 'warning', 10, 10.5, 'has 1 of 2 pods working'],
    ['statefulset/terminating', 'warning', 11, 11.5, 'terminating-1 is stuck in Terminating'],
    ['cronjob/fails', 'critical', 0, 2.5, 'exit code 8'],
    ['cronjob/fails-unseen', 'critical', 0, 2.5, 'exit code 8'],
    ['cronjob/repaired', 'critical passing', 0, 2.5, 'exit code 9'],
    ['cronjob/no-image', 'critical', 10, 11.5, 'cannot be pulled'],
    ['cronjob/quota', 'critical', 10, 11.5, 'exceeded quota'],
  ];

  test.each(problems)('%s is %s, from between minute %d and %d', (name, statuses, from, to, text) => {
    const items = results.map((result) => itemOf(result, name));
    const first = items.findIndex(({ status }) => status !== 'passing');
    const states = items
      .slice(first)
      .map(stateOf)
      .filter((state) => state !== 'unchanged');
    expect(states.filter((state, at) => state !== states[at - 1]).join(' ')).toBe(statuses);
    expect(first / 4).toBeGreaterThanOrEqual(from);
    expect(first / 4).toBeLessThanOrEqual(to);
    const last = items.findLast(({ status }) => status !== 'passing')!;
    expect(last.output).toContain(text);
    expect(last.failedNodes?.map((node) => node.name) ?? []).toEqual(name.includes('node') ? ['node-4'] : []);
  });

  test('nothing else is ever a problem', () => {
    const failing = results.flatMap(({ items }) => items!.filter(({ status }) => status !== 'passing'));
    expect(new Set(failing.map(({ name }) => name.replace('/shop', '')))).toEqual(
      new Set(problems.map(([name]) => name)),
    );
  });

  test.each(['deployment/bad-image', 'deployment/crash', 'deployment/sidecar', 'cronjob/quota'])(
    'the output of %s stays the same',
    (name) => {
      expect(new Set(results.slice(-4).map((result) => itemOf(result, name).output)).size).toBe(1);
    },
  );

  test('an agent without memory opens no false problem, and ends no problem that the API shows', async () => {
    const wrong = new Set<string>();
    for (const [at, frame] of frames.entries()) {
      for (const item of (await newCheck()(frame)).items!) {
        const name = item.name.replace('/shop', '');
        if (item.status !== 'passing' && !problems.some(([each]) => each === name))
          wrong.add(`opens ${name}`);
        if (stateOf(item) === 'passing' && itemOf(results[at]!, name).status !== 'passing')
          wrong.add(`ends ${name}`);
      }
    }
    // A StatefulSet deletes its evicted pods.
    expect([...wrong].sort()).toEqual(['ends statefulset/evicted']);
  });
});

describe('a node that is not ready', () => {
  test.each<[string, (node: Json) => unknown, string, string]>([
    ['cordoned', (node) => Object.assign(node.spec, { unschedulable: true }), 'unchanged', 'critical'],
    [
      'joining',
      (node) => Object.assign(node.metadata, { creationTimestamp: readyOf(node).lastTransitionTime }),
      'unchanged',
      'critical',
    ],
    [
      'being removed',
      (node) => node.spec.taints.push({ key: 'ToBeDeletedByClusterAutoscaler' }),
      'unchanged',
      'unchanged',
    ],
  ])('and is %s gets more time', async (_, change, after14, after16) => {
    const frame = frameAt(5);
    change(find(frame, 'Node', 'node-4'));
    expect(await judge(later(frame, 11), 'node/node-4')).toBe(after14);
    expect(await judge(later(frame, 13), 'node/node-4')).toBe(after16);
    expect(await judge(later(frame, 13), 'daemonset/tolerant')).toBe('passing');
  });

  test('has no working pods, even if they are Ready, and gives them time when it returns', async () => {
    const frame = later(frameAt(12), 60);
    const node = readyOf(find(frame, 'Node', 'node-3'));
    Object.assign(node, { status: 'False', lastTransitionTime: ago(frame, 20) });
    const run = newCheck();
    expect(await judge(frame, 'deployment/paused', run)).toBe('critical');
    Object.assign(node, { status: 'True', lastTransitionTime: ago(frame, 1) });
    readyOf(find(frame, 'Pod', 'paused')).status = 'False';
    expect(await judge(frame, 'deployment/paused', run)).toBe('unchanged');
  });
});

describe('a drain', () => {
  const name = 'deployment/too-large';
  /** The only pod of the Deployment has found no node since minute 0. */
  function drained(minute: number, node: string, cordonedMinute = 0): Frame {
    const frame = frameAt(5);
    const taints = [{ key: 'node.kubernetes.io/unschedulable', timeAdded: ago(frame, 5 - cordonedMinute) }];
    Object.assign(find(frame, 'Node', node).spec, { unschedulable: true, taints });
    return later(frame, minute - 5);
  }

  test('gives 15 minutes to a pod that fits nowhere else, but not to one that waited before', async () => {
    const run = newCheck();
    expect(await judge(drained(6, 'node-3'), name, run)).toBe('unchanged');
    expect(await judge(drained(14, 'node-3'), name, run)).toBe('unchanged');
    expect(await judge(drained(16, 'node-3'), name, run)).toBe('critical');
    expect(await judge(drained(6, 'node-3', 3), name)).toBe('critical');
    expect(await judge(drained(6, 'node-3'), 'deployment/no-secret')).toBe('critical');
  });

  test.each([name, 'statefulset/on-dead-node'])('whose node does not return explains %s', async (name) => {
    const run = newCheck();
    expect(await judge(drained(16, 'node-4'), name, run)).toBe('unchanged');
    expect(itemOf(await run(drained(18, 'node-4')), name)).toMatchObject({
      status: 'critical',
      failedNodes: [{ name: 'node-4' }],
    });
  });

  test.each([
    [14, 'unchanged'],
    [16, 'critical'],
  ])('of %d minutes leaves a waiting CronJob %s', async (minute, state) => {
    const frame = drained(minute, 'node-3');
    find(frame, 'Pod', 'hangs').status = find(frame, 'Pod', 'too-large').status;
    expect(await judge(frame, 'cronjob/hangs')).toBe(state);
  });
});

describe('a dead node', () => {
  test('does not explain a workload that was down before, also when it returns', async () => {
    const frame = later(frameAt(12), 60);
    const run = newCheck();
    Object.assign(readyOf(find(frame, 'Pod', 'paused')), {
      status: 'False',
      lastTransitionTime: ago(frame, 7),
    });
    expect(await judge(frame, 'deployment/paused', run)).toBe('critical');
    for (const status of ['Unknown', 'True']) {
      Object.assign(readyOf(find(frame, 'Node', 'node-3')), { status, lastTransitionTime: ago(frame, 1) });
      expect(itemOf(await run(frame), 'deployment/paused')).toMatchObject({
        status: 'critical',
        failedNodes: [],
      });
    }
  });

  test('does not explain a later rollout whose pod cannot start', async () => {
    const frame = later(frameAt(9), 10);
    const { metadata } = frame.objects.find(
      ({ kind, metadata, spec }) =>
        kind === 'Pod' && metadata.labels.name === 'on-dead-node' && !spec.nodeName,
    )!;
    metadata.labels['pod-template-hash'] = 'next';
    metadata.ownerReferences[0].name = 'on-dead-node-next';
    expect(itemOf(await newCheck()(frame), 'deployment/on-dead-node')).toMatchObject({
      status: 'critical',
      failedNodes: [],
    });
  });

  test('with 110 workloads leaves the check passing, and room for other problems', async () => {
    const frame = later(frameAt(6), 3);
    const own = JSON.stringify(
      frame.objects.filter(({ metadata }) => metadata.name?.startsWith('on-dead-node')),
    );
    for (let copy = 0; copy < 54; copy++)
      frame.objects.unshift(...JSON.parse(own.replaceAll('on-dead-node', `copy-${copy}`)));
    const result = await newCheck()(frame);
    expect(result.status).toBe('passing');
    expect(result.items!.filter(({ status }) => status !== 'passing')).toHaveLength(100);
    expect(itemOf(result, 'cronjob/fails').status).toBe('critical');
  });
});

test('a DaemonSet says why a node refuses its pod', async () => {
  const frame = frameAt(1);
  find(frame, 'Pod', 'plain').status = { phase: 'Failed', reason: 'Evicted', message: '[DiskPressure]' };
  expect(itemOf(await newCheck()(frame), 'daemonset/plain').output).toMatch(/node-\d.*DiskPressure/);
});

test('a node under pressure is a warning', async () => {
  const frame = frameAt(1);
  find(frame, 'Node', 'node-3').status.conditions.find(({ type }: Json) => type === 'DiskPressure').status =
    'True';
  expect(await judge(frame, 'node/node-3')).toBe('warning');
});

describe('restarts', () => {
  /** The pod is a month old, and its container has just been restarted. */
  function restarted(minute: number, restartCount: number, runMinutes: number): Frame {
    const frame = later(frameAt(12), 43_200 + minute);
    const terminated = { exitCode: 1, startedAt: ago(frame, runMinutes), finishedAt: ago(frame, 0) };
    const state = { running: { startedAt: ago(frame, 0) } };
    Object.assign(find(frame, 'Pod', 'stumbles').status.containerStatuses[0], {
      restartCount,
      state,
      lastState: { terminated },
    });
    return frame;
  }
  const name = 'deployment/stumbles';

  test.each([
    [6, 9, 10],
    [12, 14, 15],
  ])('every %d minutes are a loop, but an old count is not', async (period, still, over) => {
    const run = newCheck();
    expect(await judge(restarted(0, 50, period), name, run)).toBe('unchanged');
    const frame = restarted(period, 51, period);
    expect(await judge(frame, name, run)).toBe('critical');
    expect(await judge(later(frame, still), name, run)).toBe('critical');
    expect(await judge(later(frame, over), name, run)).toBe('passing');
  });

  test.each([
    [0, 'passing'],
    [9_000, 'critical'],
  ])('by reboots of the node leave a pod with %d crashes %s', async (crashes, status) => {
    const run = newCheck();
    await run(restarted(0, crashes, 1));
    for (const reboot of [1, 2, 3]) {
      const frame = restarted(6 * reboot, crashes + reboot, 6);
      find(frame, 'Pod', 'stumbles').status.containerStatuses[0].lastState.terminated.reason = 'Unknown';
      expect(await judge(frame, name, run)).toBe(status);
    }
  });

  test('stay a problem until the replacement of the pod has run for 10 minutes', async () => {
    const run = newCheck();
    expect(await judge(restarted(0, 9_000, 1), name, run)).toBe('critical');
    const frame = restarted(0, 0, 0);
    Object.assign(find(frame, 'Pod', 'stumbles').metadata, { uid: 'new', creationTimestamp: ago(frame, 0) });
    expect(await judge(later(frame, 9), name, run)).toBe('critical');
    expect(await judge(later(frame, 10), name, run)).toBe('passing');
  });
});

test.each([
  ['nothing', 'critical', 'StatefulSet', 'on-delete'],
  ['a drain', 'passing', 'StatefulSet', 'on-delete'],
  ['scaling', 'passing', 'StatefulSet', 'on-delete'],
  ['kubectl delete', 'passing', 'Deployment', 'paused'],
])('repeated replacements that %s explains are %s', async (cause, status, kind, name) => {
  const run = newCheck();
  const frame = frameAt(12);
  find(frame, 'Node', 'node-3').spec.unschedulable = cause === 'a drain';
  const workload = find(frame, kind, name);
  for (let round = 0; round < 5; round++) {
    frame.wallMs += 3 * minuteMs;
    if (cause === 'scaling') workload.status.observedGeneration = ++workload.metadata.generation;
    Object.assign(find(frame, 'Pod', name).metadata, {
      uid: `pod-${round}`,
      creationTimestamp: ago(frame, 0),
    });
    await run(frame);
  }
  expect(await judge(frame, `${kind.toLowerCase()}/${name}`, run)).toBe(status);
});

test('kubernetes_grace gives workloads more time, but not a failed node', async () => {
  const run = newCheck({ kubernetes_grace: '30m' });
  expect(await judge(frameAt(6), 'node/node-4', run)).toBe('critical');
  expect(await judge(frameAt(12), 'deployment/no-secret', run)).toBe('unchanged');
  expect(await judge(later(frameAt(12), 4), 'deployment/no-secret', run)).toBe('critical');
});

describe('a CronJob', () => {
  test('whose Job hangs is critical, unless its Jobs always take that long', async () => {
    const frame = later(frameAt(12), 6);
    expect(await judge(frame, 'cronjob/hangs')).toBe('critical');
    const job = structuredClone(find(frame, 'Job', find(frame, 'CronJob', 'hangs').status.active[0].name));
    job.metadata.name = 'earlier';
    job.status = {
      startTime: ago(frame, 38),
      conditions: [{ type: 'Complete', status: 'True', lastTransitionTime: ago(frame, 18) }],
    };
    frame.objects.push(job);
    expect(await judge(frame, 'cronjob/hangs')).toBe('unchanged');
    expect(await judge(later(frame, 30), 'cronjob/hangs')).toBe('critical');
  });

  test('whose failed Job was removed between two runs is critical', async () => {
    expect(await judge(frameAt(3), 'cronjob/fails-unseen')).toBe('critical');
  });

  test('names the exit code of a pod that its failed Job has deleted', async () => {
    const run = newCheck();
    const frame = frameAt(5);
    const pod = find(frame, 'Pod', 'hangs');
    pod.status.containerStatuses[0].state = { terminated: { exitCode: 9 } };
    await run(frame);
    frame.objects.splice(frame.objects.indexOf(pod), 1);
    find(frame, 'Job', pod.metadata.ownerReferences[0].name).status.conditions = [
      { type: 'Failed', status: 'True', lastTransitionTime: ago(frame, 0) },
    ];
    expect(itemOf(await run(frame), 'cronjob/hangs').output).toContain('exit code 9');
  });

  test('that cannot start is critical, also beside a waiting Job from before its last success', async () => {
    const frame = frameAt(12);
    const { status } = find(frame, 'CronJob', 'quota');
    const job = structuredClone(find(frame, 'Job', status.active[0].name));
    job.status.startTime = ago(frame, 60);
    status.lastSuccessfulTime = ago(frame, 13);
    frame.objects.push(job);
    expect(await judge(frame, 'cronjob/quota')).toBe('critical');
  });

  test('is not late for the time in which it was suspended', async () => {
    expect(await judge(later(frameAt(10.25), 14), 'cronjob/resumed')).toBe('unchanged');
    expect(await judge(later(frameAt(10.25), 18), 'cronjob/resumed')).toBe('critical');
  });

  test.each([
    ['@hourly', '01T11:00'],
    ['@midnight', '02T00:00'],
    ['@every 1h30m', '01T11:40'],
    ['5/20 * ? * *', '01T10:25'],
    ['0-30/15 * * * SAT', '02T00:00'],
    ['TZ=Asia/Tokyo 0 3 * * *', '01T18:00'],
    ['CRON_TZ=Etc/GMT-1 @daily', '01T23:00'],
  ])('with the schedule %s is due at %s', (schedule, due) => {
    expect(parseSchedule(schedule)?.(Date.parse('2027-01-01T10:10Z'))).toBe(Date.parse(`2027-01-${due}Z`));
  });
});

test.each([
  [
    { kubernetes: 'shop/quota' },
    'passing',
    ['deployment/shop/quota', 'statefulset/shop/quota', 'cronjob/shop/quota'],
  ],
  [
    { kubernetes: '*/quota', exclude: ['cronjob/*', 'deployment/shop/quota'] },
    'passing',
    ['statefulset/shop/quota'],
  ],
  [{ exclude: ['shop/*', 'node/node-3'] }, 'passing', ['node/node-4']],
  [{ kubernetes: 'd*' }, 'warning', []],
  [{ kubernetes: 'shop/qouta' }, 'critical', []],
])('the selection %j is %s', async (keys, status, names) => {
  const result = await newCheck(keys)(frames[0]!);
  expect([result.status, result.items?.map(({ name }) => name)]).toEqual([status, names]);
});

test.each([
  [{ kubernetes: 'shop' }, 'NAMESPACE/NAME'],
  [{ exclude: ['kube-system'] }, 'NAMESPACE/NAME'],
  [{ exclude: ['deploy/data/api'] }, 'the kind deployment'],
  [{ kubernetes: '*/shop/*' }, 'the kind deployment'],
  [{ kubeconfig: '~/.kube/config' }, 'absolute path'],
  [{ kubernetes_grace: 600 }, 'at least 5s'],
])('%j is refused', (keys, text) => {
  expect(() => specOf(keys)).toThrow(text);
});

test('rights in one namespace are enough for a pattern in that namespace, even without events', async () => {
  const errorFor = (path: string) =>
    /namespaces\/shop\/(?!events)/.test(path) ? undefined : new ApiError(403, 'forbidden');
  const frame = { ...frameAt(12), errorFor };
  expect(await judge(frame, 'deployment/crash', newCheck({ kubernetes: 'shop/*' }))).toBe('critical');
  expect(await newCheck()(frame)).toEqual({
    status: 'critical',
    output: expect.stringContaining('"NAMESPACE/*"'),
  });
});

test('an API that cannot be read is critical after 90 s, and changes no item', async () => {
  const run = newCheck();
  const down = { ...frames[0]!, errorFor: () => new Error('connection refused') };
  const states = [];
  for (const frame of [
    frames[0]!,
    down,
    later(down, 1),
    later(down, 1.5),
    later(frames[0]!, 2),
    later(down, 3),
  ]) {
    const result = await run(frame);
    expect('items' in result).toBe(frame.errorFor === undefined);
    states.push(stateOf(result));
  }
  expect(states).toEqual(['passing', 'unchanged', 'unchanged', 'critical', 'passing', 'unchanged']);
});
