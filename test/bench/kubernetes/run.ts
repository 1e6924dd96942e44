/**
 * Measures one run of `kubernetes: "*"` with 5,000 pods, beside `kubectl get` for the same objects. It starts
 * a real API server without controllers, and writes the status of each object itself.
 *
 *     test/kubernetes/install && npm run build
 *     PATH=$PWD/.rollcall/kubernetes/bin:$PATH node test/bench/kubernetes/run.ts [PODS]
 */

import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { generateKeyPairSync, randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { Pool } from 'undici';
import { childrenCpuMs, cpuMs, machineLine, median, spread } from '../support/figures.ts';
import { withoutTypes } from '../support/without-types.ts';
import { objectsFor } from './objects.ts';

type Figures = Record<'wallMs' | 'cpuMs' | 'peakMiB', number>;

const pods = Number(process.argv[2] ?? 5_000);
const folder = mkdtempSync(join(tmpdir(), 'rollcall-bench-'));
const kubeconfig = join(folder, 'kubeconfig');
const host = '127.0.71.1';
const server = `https://${host}:16443`;
const token = randomUUID();
const pool = new Pool(server, { connect: { rejectUnauthorized: false } });
const children: ChildProcess[] = [];

async function send(method: string, path: string, value?: object): Promise<string> {
  const type = method === 'PATCH' ? 'application/merge-patch+json' : 'application/json';
  const headers = { authorization: `Bearer ${token}`, 'content-type': type };
  const { statusCode, body } = await pool.request({
    method,
    path,
    headers,
    body: value ? JSON.stringify(value) : null,
  });
  const text = await body.text();
  if (statusCode >= 300) throw new Error(`${method} ${path}: ${text}`);
  return text;
}

async function startApiServer(): Promise<void> {
  // Fail before anything runs if a program is missing.
  for (const program of ['etcd', 'kube-apiserver']) execFileSync(program, ['--version']);
  const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
  writeFileSync(join(folder, 'key'), privateKey.export({ type: 'sec1', format: 'pem' }));
  writeFileSync(join(folder, 'tokens'), `${token},admin,admin,system:masters\n`);
  writeFileSync(
    kubeconfig,
    `current-context: a
contexts: [{name: a, context: {cluster: a, user: a}}]
users: [{name: a, user: {token: "${token}"}}]
clusters: [{name: a, cluster: {server: "${server}", certificate-authority: apiserver.crt}}]`,
  );
  const etcd = `http://${host}:12379`;
  const start = (program: string, args: string) =>
    children.push(spawn(program, args.split(/\s+/), { cwd: folder, stdio: 'ignore' }));
  start(
    'etcd',
    `--unsafe-no-fsync --listen-client-urls ${etcd} --advertise-client-urls ${etcd} --listen-peer-urls http://${host}:12380`,
  );
  start(
    'kube-apiserver',
    `--etcd-servers ${etcd} --bind-address ${host} --secure-port 16443 --cert-dir . --token-auth-file tokens
    --advertise-address 192.0.2.1 --endpoint-reconciler-type none --disable-admission-plugins ServiceAccount
    --service-account-key-file key --service-account-signing-key-file key --service-account-issuer https://cluster`,
  );
  while (!(await send('GET', '/api/v1/namespaces/default').catch(() => ''))) {
    if (children.some(({ exitCode }) => exitCode !== null))
      throw new Error('etcd or kube-apiserver has ended');
    await sleep(250);
  }
}

async function createObjects(): Promise<void> {
  const objects = objectsFor(pods);
  let podBytes = 0;
  const writer = async () => {
    for (const { path, status, ...object } of objects) {
      await send('POST', path, object);
      const stored = await send('PATCH', `${path}/${object.metadata.name}/status`, { status });
      if (path.endsWith('/pods')) podBytes = stored.length;
    }
  };
  await Promise.all(Array.from({ length: 8 }, writer));
  console.log(`${pods} pods of ${podBytes} bytes; ${machineLine()}`);
}

async function runKubectl(format: string): Promise<Figures> {
  const [startMs, cpuBeforeMs] = [performance.now(), childrenCpuMs(process.pid)];
  const args = ['get', 'nodes,deployments,statefulsets,daemonsets,cronjobs,jobs,pods', '-A', '-o', format];
  const child = spawn('kubectl', [...args, '--kubeconfig', kubeconfig, '--cache-dir', folder], {
    stdio: 'ignore',
  });
  let peakMiB = 0;
  const timer = setInterval(() => {
    peakMiB =
      Number(/VmHWM:\s+(\d+)/.exec(readFileSync(`/proc/${child.pid}/status`, 'utf8'))?.[1]) / 1_024 ||
      peakMiB;
  }, 20);
  const [code] = await once(child, 'exit').finally(() => clearInterval(timer));
  if (code !== 0) throw new Error(`kubectl ended with exit code ${code}`);
  return { wallMs: performance.now() - startMs, cpuMs: childrenCpuMs(process.pid) - cpuBeforeMs, peakMiB };
}

async function runCheck(): Promise<Figures[]> {
  const program = withoutTypes(new URL('check.ts', import.meta.url));
  const flagsOfAgent = ['--max-semi-space-size=4', '--heap-growing-percent=100', '--v8-pool-size=1'];
  return JSON.parse(
    execFileSync(process.execPath, [...flagsOfAgent, program, kubeconfig], { encoding: 'utf8' }),
  );
}

async function report(name: string, measure: () => Promise<Figures[]>, ours?: Figures[]): Promise<Figures[]> {
  const serverCpuMs = () => children.reduce((sum, { pid }) => sum + cpuMs(pid!), 0);
  const beforeMs = serverCpuMs();
  console.log(name);
  const runs = await measure();
  for (const [key, label, unit] of [
    ['wallMs', 'time', 'ms'],
    ['cpuMs', 'CPU', 'ms'],
    ['peakMiB', 'peak memory', 'MiB'],
  ] as const) {
    const values = runs.map((run) => run[key]);
    const ratio = ours
      ? `; rollcall takes ${(median(ours.map((run) => run[key])) / median(values)).toFixed(2)} times that`
      : '';
    console.log(`  ${label}: ${spread(values, unit)}${ratio}`);
  }
  console.log(`  CPU of the API server and etcd: ${Math.round((serverCpuMs() - beforeMs) / runs.length)} ms`);
  return runs;
}

try {
  await startApiServer();
  await createObjects();
  const ours = await report('rollcall', runCheck);
  for (const format of ['json', 'wide'])
    await report(
      `kubectl get -o ${format}`,
      async () => [await runKubectl(format), await runKubectl(format), await runKubectl(format)],
      ours,
    );
} finally {
  await pool.destroy();
  await Promise.all(children.map((child) => child.kill('SIGKILL') && once(child, 'exit')));
  rmSync(folder, { recursive: true });
}
