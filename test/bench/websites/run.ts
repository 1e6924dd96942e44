/**
 * What it costs to check HTTPS websites by name: a lookup, a chain of two RSA certificates, and a compressed
 * page of 58 kB. All programs check the same nginx at the same time. Each rollcall is one server from
 * `agent --init`, with the Node.js, the launcher and the default checks of the packages, and looks for a text in
 * each page. The ratios are to the first program.
 *
 * It needs root, and the Debian packages nginx, dnsmasq-base and prometheus-blackbox-exporter. It sets
 * `OPENSSL_CONF=/dev/null`, because a machine's own settings can triple the cost of a handshake.
 *
 *     sudo npm run bench:websites -- [options]
 *
 *     --programs A,B   `previous` (the packages of the previous release), `rollcall` (this checkout), `bare`,
 *                      `blackbox`, or the path of another built checkout; default: the first four
 *     --websites 500
 *     --interval 60    in seconds, like the next two
 *     --warm-up 120
 *     --seconds 180
 *     --http2          nginx offers HTTP/2, which `bare` does not use
 *     --profile FOLDER each rollcall writes a CPU profile of the measured time there, which costs CPU time
 */

import { spawnSync } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { Program } from '../../launcher/program.ts';
import { launcherFlagsOf } from '../../launcher/service-flags.ts';
import { sumOverTree } from '../checks/process-tree.ts';
import { wholeCpuMs } from '../small/meters.ts';
import { machineLine, median, privateMiB } from '../support/figures.ts';
import { extractPreviousRelease, install, startSingleServer } from '../support/packages.ts';
import { temporaryFolder, until } from '../support/program.ts';
import { provideSystemctl } from '../support/systemctl.ts';
import { withoutTypes } from '../support/without-types.ts';
import { startInternet, urlOf } from './internet.ts';
import { spreadOver } from './spread.ts';

const { values } = parseArgs({
  options: {
    programs: { type: 'string', default: 'previous,rollcall,bare,blackbox' },
    websites: { type: 'string', default: '500' },
    interval: { type: 'string', default: '60' },
    'warm-up': { type: 'string', default: '120' },
    seconds: { type: 'string', default: '180' },
    http2: { type: 'boolean', default: false },
    profile: { type: 'string' },
    'in-namespaces-with': { type: 'string' },
  },
});
const previous = values['in-namespaces-with'] ?? runInNamespaces();

function runInNamespaces(): never {
  const again = [...process.argv, '--in-namespaces-with', extractPreviousRelease()];
  process.exit(spawnSync('unshare', ['--net', '--mount', ...again], { stdio: 'inherit' }).status ?? 1);
}

const folder = temporaryFolder();
// Leave out the variables of this machine that name proxies and CA bundles.
const env = { PATH: process.env.PATH, HOME: folder, OPENSSL_CONF: '/dev/null' };
process.env = { ...env, BENCH_PROFILES: resolve(values.profile ?? '') };
provideSystemctl();
const intervalMs = Number(values.interval) * 1_000;
const fileOf = (path: string) => withoutTypes(new URL(path, import.meta.url));

const node = join(previous, 'bin/node');

interface Checker {
  readonly program: Program;
  /** Returns the number of checks that do not pass. */
  readonly failures: () => Promise<number>;
}

async function startRollcall(name: string, urls: readonly string[], port: number): Promise<Checker> {
  const profiler = `--import ${fileOf('../changes/profiler.ts')}`;
  const { launcher, defaultChecks } = install(name, previous, (script) =>
    values.profile === undefined ? script : script.replace(/\$common_flags/, `$& ${profiler}`),
  );
  const { program, checksIn, apply } = await startSingleServer(launcher, port, ['--config', defaultChecks]);
  const check = { id: 'website', interval: `${values.interval}s`, assert: { body: 'in stock' } };
  apply(urls.map((http, index) => ({ name: `site-${index}`, checks: [{ ...check, http }] })));
  const failures = async () => {
    const passing = await checksIn('passing');
    return urls.length - passing.filter(({ Output }) => Output!.includes('Output: <!doctype html>')).length;
  };
  return { program, failures };
}

async function startBlackbox(urls: readonly string[], port: number): Promise<Checker> {
  const http = { compression: 'gzip', headers: { 'Accept-Encoding': 'gzip' } };
  const config = join(folder, 'blackbox.yaml');
  writeFileSync(config, JSON.stringify({ modules: { http_2xx: { prober: 'http', http } } }));
  const program = new Program('prometheus-blackbox-exporter', [
    `--config.file=${config}`,
    `--web.listen-address=127.0.0.1:${port}`,
    '--log.level=error',
  ]);
  await until('blackbox_exporter', () => fetch(`http://127.0.0.1:${port}/`));
  let failures = 0;
  spreadOver(intervalMs, urls, async (url) => {
    const metrics = await (await fetch(`http://127.0.0.1:${port}/probe?target=${url}`)).text();
    if (!metrics.includes('\nprobe_success 1')) failures++;
  });
  return { program, failures: async () => failures };
}

function startBare(urls: readonly string[]): Checker {
  const program = new Program(node, [...launcherFlagsOf(), fileOf('bare.ts'), `${intervalMs}`, ...urls], {
    ...env,
    MALLOC_MMAP_THRESHOLD_: '131072',
  });
  // The first failure ends this program, which the count of its requests shows.
  return { program, failures: async () => 0 };
}

const names = values.programs.split(',');
const domains = names.map((_, index) => `program-${index}`);
const requestsOf = startInternet(folder, domains, values.http2);
await pause(1_000);
const checkers: Checker[] = [];
for (const [index, name] of names.entries()) {
  const urls = Array.from({ length: Number(values.websites) }, (_, site) => urlOf(domains[index]!, site));
  const port = 17_000 + 10 * index;
  if (name === 'bare') checkers.push(startBare(urls));
  else
    checkers.push(await (name === 'blackbox' ? startBlackbox(urls, port) : startRollcall(name, urls, port)));
}

async function toggleProfiles(): Promise<void> {
  if (values.profile === undefined) return;
  mkdirSync(values.profile, { recursive: true });
  for (const [index, { program }] of checkers.entries())
    if (!['bare', 'blackbox'].includes(names[index]!)) program.signal('SIGUSR1');
  await pause(3_000);
}

const counters = () =>
  checkers.map(({ program }, index) => ({
    cpuMs: wholeCpuMs(program.pid),
    requests: requestsOf(domains[index]!),
  }));

await pause(Number(values['warm-up']) * 1_000);
await toggleProfiles();
const before = counters();
const samples: number[][] = checkers.map(() => []);
const startedAtMs = performance.now();
while (performance.now() - startedAtMs < Number(values.seconds) * 1_000) {
  await pause(1_000);
  for (const [index, { program }] of checkers.entries())
    samples[index]!.push(sumOverTree(program.pid, privateMiB));
}
const dueChecks = (Number(values.websites) * (performance.now() - startedAtMs)) / intervalMs;
const results = counters().map((after, index) => {
  const checks = after.requests - before[index]!.requests;
  return {
    checks,
    checkMs: (after.cpuMs - before[index]!.cpuMs) / checks,
    memoryMiB: median(samples[index]!),
  };
});
await toggleProfiles();

console.log(`${values.websites} websites every ${values.interval} s; ${machineLine()}`);
let isValid = true;
for (const [index, { checks, checkMs, memoryMiB }] of results.entries()) {
  const { program, failures } = checkers[index]!;
  const failed = await failures();
  isValid &&= failed === 0 && Math.abs(checks / dueChecks - 1) < 0.1;
  console.log(
    `${names[index]} (pid ${program.pid}): ${checks} of ${dueChecks.toFixed(0)} checks, ${failed} failed;`,
    `CPU time for a check ${checkMs.toFixed(2)} ms (${(checkMs / results[0]!.checkMs).toFixed(2)}×);`,
    `private memory ${memoryMiB.toFixed(0)} MiB (${(memoryMiB / results[0]!.memoryMiB).toFixed(2)}×),`,
    `at most ${Math.max(...samples[index]!).toFixed(0)} MiB`,
  );
}
if (!isValid) console.error('The figures are not valid, because checks have failed or were not made.');
process.exit(isValid ? 0 : 1);
