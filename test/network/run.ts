/**
 * Runs scenarios with real processes on a broken network; see docs/reference/failure-modes.md.
 *
 *     npm run test:network -- [--jobs 6] [--consul] [NAME…]
 *
 * A scenario needs about 1 GiB of memory. Its report and the logs of its agents are in `.rollcall/network/`.
 */
import { spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { appendFileSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { consul } from './cluster.ts';
import { requireNamespaces, spawnInNamespaces } from './namespaces.ts';
import { onlyRollcall, scenarios } from './scenarios/index.ts';

/** Tests that build a network of their own. */
const ownScripts = ['addresses'];
const timeoutMs = 15 * 60_000;

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: { jobs: { type: 'string', default: '6' }, consul: { type: 'boolean', default: false } },
});
const product = values.consul ? 'consul' : 'rollcall';
const known = Object.keys(scenarios).filter((name) => !values.consul || !onlyRollcall.includes(name));
if (!values.consul) known.push(...ownScripts);
const names = positionals.length > 0 ? [...new Set(positionals)] : known;
const unknown = names.find((name) => !known.includes(name));
if (unknown !== undefined)
  refuse(`There is no scenario "${unknown}" for ${product}. There are:\n${known.join('\n')}`);
if (!/^[1-9]\d*$/.test(values.jobs)) refuse('--jobs must be a positive integer.');
if (values.consul && spawnSync(consul, ['version']).status !== 0)
  refuse('Set CONSUL to the path of a Consul binary.');
requireNamespaces();
// Each scenario runs `rollcall enroll` eight times.
process.env.NODE_COMPILE_CACHE = resolve('.rollcall/network/compile-cache');

const failed: string[] = [];
/** One for each scenario, with the fields of a Vitest report that `.ci/report.mjs` reads. */
const testResults: object[] = [];
const running = new Set<Promise<unknown>>();
for (const name of names) {
  if (running.size >= Number(values.jobs)) await Promise.race(running);
  // Starting a cluster needs much more CPU than the rest, so only one starts at a time.
  await new Promise<void>((onStarted) => {
    const ended: Promise<unknown> = run(name, onStarted).then(() => running.delete(ended));
    running.add(ended);
  });
}
await Promise.all(running);

const passed = names.length - failed.length;
console.log(`network: ${passed} ${values.consul ? 'measured' : 'passed'}, ${failed.length} failed`);
const report = process.env.ROLLCALL_TEST_REPORT;
if (report) writeFileSync(report, JSON.stringify({ testResults }));
process.exitCode = failed.length > 0 ? 1 : 0;

async function run(name: string, onStarted: () => void): Promise<void> {
  const folder = resolve('.rollcall/network', product, name);
  const file = join(folder, 'report.txt');
  rmSync(folder, { recursive: true, force: true });
  mkdirSync(folder, { recursive: true });
  writeFileSync(file, '');
  const script = fileURLToPath(
    new URL(`${ownScripts.includes(name) ? name : 'run-scenario'}.ts`, import.meta.url),
  );
  const startTime = Date.now();
  const child = spawnInNamespaces([script, name, product, folder]);
  for (const stream of [child.stdout, child.stderr]) stream.on('data', (data) => appendFileSync(file, data));
  child.stdout.once('data', onStarted);
  const timer = setTimeout(() => {
    appendFileSync(file, `PROBLEM: not finished after ${timeoutMs / 60_000} minutes\n`);
    child.kill('SIGKILL');
  }, timeoutMs);
  const [status] = await once(child, 'close');
  clearTimeout(timer);
  onStarted();
  console.log(`${status === 0 ? 'ok' : 'FAILED'} ${name} (${file})`);
  const result = {
    fullName: name,
    status: status === 0 ? 'passed' : 'failed',
    failureMessages: readFileSync(file, 'utf8').match(/PROBLEM.*/g) ?? [],
  };
  testResults.push({ name, startTime, endTime: Date.now(), assertionResults: [result] });
  if (status === 0) return;
  failed.push(name);
  console.log(readFileSync(file, 'utf8'));
}

function refuse(message: string): never {
  console.error(message);
  process.exit(2);
}
