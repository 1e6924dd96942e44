/**
 * Measures the restart of an enrolled client agent and of a single server, with the Node.js, the launcher and the
 * default checks of the packages: the time until the HTTP API answers, and the CPU time until 2 s later, with
 * child processes. The programs take turns.
 *
 *     npm run build && node test/bench/agent-start.ts [--rounds 9] [PROGRAM…]
 *
 * A PROGRAM is `previous`, `rollcall`, or the path of a built checkout; default: the first two. Ratios are to the first.
 */
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { copyFileSync } from 'node:fs';
import { connect } from 'node:net';
import { setTimeout as pause } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { childrenCpuMs, cpuMs, machineLine, median, privateMiB } from './support/figures.ts';
import { extractPreviousRelease, type Installed, install } from './support/packages.ts';
import { Program, temporaryFolder, until } from './support/program.ts';

const { values, positionals } = parseArgs({
  options: { rounds: { type: 'string', default: '9' } },
  allowPositionals: true,
});
const names = positionals.length > 0 ? positionals : ['previous', 'rollcall'];
const previous = extractPreviousRelease();
let hostCount = 0;

/** Runs `init` or `enroll` for a new host on its own loopback address. */
function setUp({ launcher, defaultChecks }: Installed, ...command: string[]) {
  const [home, address] = [temporaryFolder(), `127.0.53.${++hostCount}`];
  const env = { PATH: process.env.PATH, HOME: home, UV_THREADPOOL_SIZE: '5' };
  const options = `-c ${home}/etc --data-dir ${home}/data --node host-${hostCount} --bind ${address} --client ${address}`;
  const output = execFileSync(launcher, [...command, ...options.split(' ')], { env, encoding: 'utf8' });
  copyFileSync(defaultChecks, `${home}/etc/checks.yaml`);
  const start = () => new Program(launcher, ['agent', '-c', `${home}/etc`, '--log-level', 'error'], env);
  return { output, start, address, answer: () => fetch(`http://${address}:8500/v1/status/leader`) };
}

async function measure({ start, address, answer }: ReturnType<typeof setUp>) {
  const startMs = performance.now();
  const program = start();
  // A failed fetch would take CPU time away from the agent.
  while (!(await once(connect(8500, address).unref(), 'connect').catch(() => false))) await pause(10);
  await answer();
  const answerMs = performance.now() - startMs;
  await pause(2_000);
  const figures = [answerMs, cpuMs(program.pid) + childrenCpuMs(program.pid), privateMiB(program.pid)];
  await program.stop('SIGTERM');
  return figures;
}

const installs = names.map((name) => install(name, previous));
// All client agents use one server, so that no other process differs between their runs.
const server = setUp(installs[0]!, 'init');
server.start();
await until('a leader', async () => (await (await server.answer()).json()) || undefined);
const joinToken = /rollcall1-client-\S+/.exec(server.output)![0];

console.log(machineLine());
for (const [kind, ...command] of [
  ['client agent', 'enroll', joinToken],
  ['single server', 'init'],
]) {
  const hosts = installs.map((each) => ({ host: setUp(each, ...command), runs: [] as number[][] }));
  for (let round = 0; round <= Number(values.rounds); round++)
    for (const { host, runs } of hosts) runs.push(await measure(host));
  // The first start creates the data directory.
  const medians = hosts.map(({ runs }) =>
    [0, 1, 2].map((at) => median(runs.slice(1).map((run) => run[at]!))),
  );
  for (const [index, figures] of medians.entries()) {
    const [time, cpu, memory] = figures.map(
      (figure, at) =>
        `${figure.toFixed()} ${at === 2 ? 'MiB' : 'ms'} (${(figure / medians[0]![at]!).toFixed(2)}×)`,
    );
    console.log(
      `${kind} of ${names[index]}: answers after ${time}, CPU time ${cpu}, private memory ${memory}`,
    );
  }
}
process.exit(0);
