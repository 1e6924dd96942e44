/** The workloads and faults that `record.ts` causes on a real cluster, in the namespace `shop`. */

const always = 'trap exit TERM; sleep 9999 & wait';
const box = (script = always, more = {}) => ({
  name: 'app',
  image: 'box:1',
  command: ['sh', '-c', script],
  ...more,
});
const runs = (script: string, more = {}) => ({ containers: [box(script, more)] });
const probe = (command: string, initialDelaySeconds = 0) => ({
  exec: { command: [command] },
  initialDelaySeconds,
  periodSeconds: 20,
});
const noImage = runs(always, { image: 'registry.example/shop:9' });
const slowStart = (seconds: number) => ({ initContainers: [box(`sleep ${seconds}`, { name: 'init' })] });
const changed = runs(always, { image: 'box:2' });
const onNode4 = { nodeSelector: { 'kubernetes.io/hostname': 'node-4' } };
const onBothNodes = { nodeSelector: { story: 'shop' } };
const overQuota = { priorityClassName: 'system-cluster-critical' };
const volume = (script: string, source: object) => ({
  ...runs(script, { volumeMounts: [{ name: 'data', mountPath: '/data' }] }),
  volumes: [{ name: 'data', ...source }],
});
const evicted = volume(`head -c 99999 /dev/zero >/data/a; ${always}`, { emptyDir: { sizeLimit: '10Ki' } });

const template = (name: string, pod: object) => ({
  metadata: { labels: { name } },
  spec: {
    nodeSelector: { 'kubernetes.io/hostname': 'node-3' },
    automountServiceAccountToken: false,
    terminationGracePeriodSeconds: 2,
    ...runs(always),
    ...pod,
  },
});
const object = (apiVersion: string, kind: string, name: string, spec: object) => ({
  apiVersion,
  kind,
  metadata: { name },
  spec,
});
const workload =
  (kind: string) =>
  (name: string, pod = {}, spec = {}) =>
    object('apps/v1', kind, name, {
      selector: { matchLabels: { name } },
      template: template(name, pod),
      ...spec,
    });
const deployment = workload('Deployment');
const statefulSet = workload('StatefulSet');
const daemonSet = workload('DaemonSet');
const cronJob = (name: string, pod: object, spec = {}, job = {}) =>
  object('batch/v1', 'CronJob', name, {
    schedule: '*/2 * * * *',
    jobTemplate: {
      spec: { backoffLimit: 0, template: template(name, { restartPolicy: 'Never', ...pod }), ...job },
    },
    ...spec,
  });

/** The workloads that begin healthy, each with the change of its pod that is rolled out later. */
const rollouts = (change: (pod: object) => object) => [
  deployment('bad-image', change(noImage)),
  deployment('bad-probe', change(runs(always, { readinessProbe: probe('false') }))),
  deployment('bad-release', change(runs('sleep 10; exit 4')), { minReadySeconds: 30 }),
  deployment('rolled-back', change(runs('exit 5')), { minReadySeconds: 30 }),
  deployment('quota-rollout', change(overQuota)),
  deployment('recreate', change(slowStart(60)), { strategy: { type: 'Recreate' } }),
  deployment('paused', change(changed), change({ paused: true })),
  deployment('from-zero', slowStart(40), { replicas: 0, ...change({ replicas: 1 }) }),
  deployment('scale-down', {}, { replicas: 2, ...change({ replicas: 0 }) }),
  statefulSet('long-rollout', change(slowStart(240)), { replicas: 3 }),
  statefulSet('bad-image', change(noImage), { replicas: 2 }),
  statefulSet('partition', change(changed), {
    replicas: 2,
    updateStrategy: { rollingUpdate: { partition: 1 } },
  }),
  statefulSet('on-delete', change(changed), { updateStrategy: { type: 'OnDelete' } }),
];

/** A list of objects is applied, and a text is a command of `test/kubernetes/cluster`. */
export const story: Array<readonly [atSeconds: number, step: object[] | string]> = [
  [0, 'run kubectl label node node-3 node-4 story=shop'],
  [
    0,
    [
      object('v1', 'ResourceQuota', 'none', {
        hard: { pods: 0 },
        scopeSelector: {
          matchExpressions: [
            { scopeName: 'PriorityClass', operator: 'In', values: [overQuota.priorityClassName] },
          ],
        },
      }),
      object('v1', 'PersistentVolumeClaim', 'data', {
        accessModes: ['ReadWriteOnce'],
        resources: { requests: { storage: '1Gi' } },
      }),
      ...rollouts(() => ({})),
      statefulSet('terminating', {}, { replicas: 2 }),
      deployment('on-dead-node', onNode4),
      statefulSet('on-dead-node', onNode4),
      daemonSet('plain', onBothNodes),
      daemonSet('tolerant', { ...onBothNodes, tolerations: [{ operator: 'Exists' }] }),
      deployment('crash', runs('echo no database >/dev/termination-log; exit 3')),
      deployment('exit-zero', runs('sleep 70')),
      deployment('no-program', runs('', { command: ['/missing'] })),
      deployment(
        'memory',
        runs('sleep 2; exec tail /dev/zero', { resources: { limits: { memory: '20Mi' } } }),
      ),
      deployment('init', { initContainers: [box('exit 6', { name: 'migrate' })] }),
      deployment('sidecar', {
        initContainers: [box('sleep 20; exit 7', { name: 'proxy', restartPolicy: 'Always' })],
      }),
      deployment(
        'stumbles',
        volume(`echo >>/data/n; [ $(wc -l </data/n) -gt 4 ] || exit 1; ${always}`, { emptyDir: {} }),
      ),
      deployment('no-secret', volume(always, { secret: { secretName: 'keys' } })),
      deployment('no-config', runs(always, { envFrom: [{ configMapRef: { name: 'settings' } }] })),
      deployment('no-volume', volume(always, { persistentVolumeClaim: { claimName: 'data' } })),
      deployment('too-large', runs(always, { resources: { requests: { cpu: 500 } } })),
      deployment('one-port', runs(always, { ports: [{ containerPort: 80, hostPort: 18080 }] }), {
        replicas: 2,
      }),
      deployment('quota', overQuota),
      statefulSet('quota', overQuota),
      deployment('evicted', evicted),
      statefulSet('evicted', evicted),
      cronJob('succeeds', runs('true'), { timeZone: 'Asia/Tokyo' }),
      cronJob('succeeds-unseen', runs('true'), {}, { ttlSecondsAfterFinished: 0 }),
      cronJob(
        'retries',
        { ...volume('[ -e /data/n ] || ! touch /data/n', { emptyDir: {} }), restartPolicy: 'OnFailure' },
        {},
        { backoffLimit: 3 },
      ),
      cronJob('fails', runs('exit 8'), {}, { ttlSecondsAfterFinished: 40 }),
      cronJob('fails-unseen', runs('exit 8'), {}, { ttlSecondsAfterFinished: 0 }),
      cronJob('repaired', runs('exit 9')),
      cronJob('hangs', {}, { concurrencyPolicy: 'Forbid' }),
      cronJob('no-image', noImage, { schedule: '* * * * *', concurrencyPolicy: 'Replace' }),
      cronJob('quota', overQuota, { schedule: '* * * * *', concurrencyPolicy: 'Forbid' }),
      cronJob('resumed', runs('sleep 30'), { suspend: true }),
    ],
  ],
  [60, rollouts((pod) => pod)],
  [60, 'run kubectl -n shop patch pod terminating-1 -p {"metadata":{"finalizers":["example.com/keep"]}}'],
  [60, 'run kubectl -n shop delete pod terminating-1 --wait=false'],
  [75, 'power-off node-4'],
  [300, [cronJob('repaired', runs('true'))]],
  [540, 'run kubectl -n shop rollout undo deployment/rolled-back'],
  [570, 'boot node-4'],
  [600, [cronJob('resumed', runs('sleep 30'), { suspend: false })]],
];
