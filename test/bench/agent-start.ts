/**
 * Measures the restart of an enrolled client agent and of a single server, with the Node.js, the launcher and the
 * default checks of the packages: the time until the HTTP API answers, and the CPU time until 2 s later, with
 * child processes. The programs take turns.
 *
 *     npm run build && node test/bench/agent-start.ts [--rounds 9] [PROGRAM…]
 *
 * A PROGRAM is `previous`, `rollcall`, or the path of a built checkout; default: the first two. Ratios are to the first.
 */
import { once } from 'node:events';
import { copyFileSync } from 'node:fs';
import { connect } from 'node:net';
import { setTimeout as pause } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { Host, joinTokenIn } from '../launcher/host.ts';
import { childrenCpuMs, cpuMs, machineLine, median, privateMiB } from './support/figures.ts';
import { extractPreviousRelease, type Installed, install } from './support/packages.ts';
import { temporaryFolder, until } from './support/program.ts';

const { values, positionals } = parseArgs({
  options: { rounds: { type: 'string', default: '9' } },
  allowPositionals: true,
});
const names = positionals.length > 0 ? positionals : ['previous', 'rollcall'];
const previous = extractPreviousRelease();
let hostCount = 0;

/** Runs `init` or `enroll` for a new host on its own loopback address. */
async function setUp({ launcher, defaultChecks }: Installed, ...command: string[]) {
  const address = `127.0.53.${++hostCount}`;
  const host = new Host(`host-${hostCount}`, temporaryFolder(), {
    bind: address,
    client: address,
    command: [launcher],
    env: { UV_THREADPOOL_SIZE: '5' },
    output: 'show',
  });
  const output = await host.setUp(...command);
  copyFileSync(defaultChecks, `${host.home}/etc/checks.yaml`);
  host.configure({ log_level: 'error' });
  return { output, host };
}

async function measure(host: Host) {
  const startMs = performance.now();
  const program = host.start();
  // A failed fetch would take CPU time away from the agent.
  while (!(await once(connect(8500, host.address).unref(), 'connect').catch(() => false))) await pause(10);
  await fetch(`${host.url}/v1/status/leader`);
  const answerMs = performance.now() - startMs;
  await pause(2_000);
  const figures = [answerMs, cpuMs(program.pid) + childrenCpuMs(program.pid), privateMiB(program.pid)];
  await program.kill('SIGTERM');
  return figures;
}

const installs = names.map((name) => install(name, previous));
// All client agents use one server, so that no other process differs between their runs.
const server = await setUp(installs[0]!, 'init');
server.host.start();
await until('a leader', async () => (await server.host.get('/v1/status/leader')) || undefined);
const joinToken = joinTokenIn(server.output, 'client');

console.log(machineLine());
for (const [kind, ...command] of [
  ['client agent', 'enroll', joinToken],
  ['single server', 'init'],
]) {
  const hosts = [];
  for (const each of installs) hosts.push({ ...(await setUp(each, ...command)), runs: [] as number[][] });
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
