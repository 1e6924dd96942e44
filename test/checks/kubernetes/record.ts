/**
 * Records what a real API server answers during `story.ts`, every 15 s for 12 minutes. Start a new test
 * cluster, boot node-3 and node-4, and run as root:
 *
 *     node test/checks/kubernetes/record.ts test/kubernetes/cluster
 */
import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { brotliCompressSync, constants } from 'node:zlib';
import { story } from './story.ts';

const cluster = (command: string, input = '') =>
  execFileSync(process.argv[2]!, command.split(' '), { input, encoding: 'utf8', maxBuffer: 2 ** 28 });
const kinds = 'deployments,statefulsets,daemonsets,cronjobs,jobs,pods,nodes,events';
/** Large fields that say nothing about health. */
const omitted =
  /^(annotations|containerID|imageID|images|nodeInfo|resourceVersion|f:(status|metadata|template|jobTemplate|containers))$/;

/** Each version of an object is stored once, and a frame lists the numbers of its objects. */
const numbers = new Map<string, number>();
const frames: Array<{ wallMs: number; objects: number[] }> = [];
cluster('run kubectl create namespace shop');
const startMs = Date.now();
for (let seconds = 0; seconds <= 735; seconds += 15) {
  await sleep(Math.max(0, startMs + seconds * 1_000 - Date.now()));
  for (const [, step] of story.filter(([atSeconds]) => atSeconds === seconds)) {
    if (typeof step === 'string') cluster(step);
    else
      cluster(
        'run kubectl -n shop apply -f -',
        JSON.stringify({ apiVersion: 'v1', kind: 'List', items: step }),
      );
  }
  const objects = [];
  for (const item of JSON.parse(cluster(`run kubectl -n shop get ${kinds} -o json --show-managed-fields`))
    .items) {
    if (item.type === 'Normal' || (item.kind === 'Node' && !item.metadata.labels.story)) continue;
    if (item.kind !== 'CronJob') item.metadata.managedFields = undefined;
    const json = JSON.stringify(item, (key, value) => (omitted.test(key) ? undefined : value));
    if (!numbers.has(json)) numbers.set(json, numbers.size);
    objects.push(numbers.get(json)!);
  }
  frames.push({ wallMs: Date.now(), objects });
  const recording = `{"frames":${JSON.stringify(frames)},"objects":[${[...numbers.keys()]}]}`;
  const params = { [constants.BROTLI_PARAM_QUALITY]: 7 };
  writeFileSync('test/fixtures/kubernetes/story.json.br', brotliCompressSync(recording, { params }));
}
