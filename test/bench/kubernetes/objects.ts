/** The objects of a healthy cluster: 50 pods on each node, and 5 in each Deployment, with two containers each. */
import { randomBytes, randomUUID } from 'node:crypto';

const time = new Date().toISOString();
const hex = (bytes: number) => randomBytes(bytes).toString('hex');
const conditions = (...types: string[]) =>
  types.map((type) => ({ type, status: 'True', lastTransitionTime: time }));
const probe = { httpGet: { path: '/health', port: 8080 } };

export function* objectsFor(pods: number) {
  for (let node = 0; node < pods / 50; node++) {
    const images = Array.from({ length: 50 }, () => ({ names: [`registry.example/app@sha256:${hex(32)}`] }));
    yield {
      path: '/api/v1/nodes',
      metadata: { name: `node-${node}` },
      status: { conditions: conditions('Ready'), images },
    };
  }
  for (let app = 0; app < pods / 5; app++) yield* deployment(`app-${app}`, `node-${Math.floor(app / 10)}`);
}

function* deployment(name: string, nodeName: string) {
  const labels = { 'app.kubernetes.io/name': name, 'app.kubernetes.io/managed-by': 'Helm' };
  const containers = ['app', 'proxy'].map((container) => ({
    name: container,
    image: `registry.example/${name}/${container}:1.2.3`,
    env: Array.from({ length: 12 }, (_, at) => ({ name: `SETTING_NUMBER_${at}`, value: hex(12) })),
    resources: { requests: { cpu: '100m', memory: '128Mi' }, limits: { memory: '256Mi' } },
    volumeMounts: [{ name: 'settings', mountPath: '/etc/app' }],
    livenessProbe: probe,
    readinessProbe: probe,
  }));
  const spec = { containers, volumes: [{ name: 'settings', configMap: { name } }] };
  yield {
    path: '/apis/apps/v1/namespaces/default/deployments',
    metadata: { name, labels },
    spec: { replicas: 5, selector: { matchLabels: labels }, template: { metadata: { labels }, spec } },
    status: {
      observedGeneration: 1,
      replicas: 5,
      updatedReplicas: 5,
      conditions: conditions('Available', 'Progressing'),
    },
  };
  const hash = hex(5);
  const owner = {
    apiVersion: 'apps/v1',
    kind: 'ReplicaSet',
    name: `${name}-${hash}`,
    uid: randomUUID(),
    controller: true,
  };
  for (let pod = 0; pod < 5; pod++) {
    yield {
      path: '/api/v1/namespaces/default/pods',
      metadata: {
        name: `${owner.name}-${pod}`,
        labels: { ...labels, 'pod-template-hash': hash },
        ownerReferences: [owner],
      },
      spec: { ...spec, nodeName },
      status: {
        phase: 'Running',
        conditions: conditions(
          'PodReadyToStartContainers',
          'Initialized',
          'Ready',
          'ContainersReady',
          'PodScheduled',
        ),
        containerStatuses: containers.map(({ name, image }) => ({
          name,
          image,
          imageID: `${image}@sha256:${hex(32)}`,
          containerID: `containerd://${hex(32)}`,
          ready: true,
          restartCount: 0,
          state: { running: { startedAt: time } },
        })),
      },
    };
  }
}
