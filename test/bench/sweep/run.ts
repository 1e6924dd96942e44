/**
 * Times every route and command, and some scenarios, on one server of the usual size and one of ten times that
 * (installation.ts), with the Node.js and the launcher of the packages. The products take turns, and each figure
 * is a median. CPU time is that of the server and the command. A row is marked if it passes a limit of
 * operation.ts, and the exit code is 1 if an operation could not be timed.
 *
 *     npm run bench:sweep -- [options]
 *
 *     --products A,B   `rollcall`, `previous` (the last release), `consul` (`CONSUL`, or the program in PATH), or the
 *                      path of a built checkout; default: rollcall,consul
 *     --only PATTERN   a regular expression for the names of the operations
 *     --rounds 3  --scales 1,10
 *     --three-servers  adds two servers to each of rollcall, whose work does not count; an election fails the operation
 *     --keep FOLDER    keeps the filled servers there for the next run
 *     --profile FOLDER writes a CPU profile of the server for each operation, which makes the figures worse
 */
import { cpSync, existsSync, mkdirSync, rmSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { messageOf } from '../../../proto/errors.ts';
import { HttpServer } from '../../http/server.ts';
import { machineLine, median } from '../support/figures.ts';
import { extractPreviousRelease, install } from '../support/packages.ts';
import { temporaryFolder } from '../support/program.ts';
import { withoutTypes } from '../support/without-types.ts';
import { commandOperations } from './commands.ts';
import { fill, webPort, writeFiles } from './installation.ts';
import type { Operation } from './operation.ts';
import { routeOperations } from './routes.ts';
import { scenarioOperations } from './scenarios.ts';
import { type Cost, Server } from './server.ts';

const { values } = parseArgs({
  options: {
    products: { type: 'string', default: 'rollcall,consul' },
    only: { type: 'string', default: '' },
    rounds: { type: 'string', default: '3' },
    scales: { type: 'string', default: '1,10' },
    'three-servers': { type: 'boolean' },
    keep: { type: 'string' },
    profile: { type: 'string' },
  },
});
const products = values.products.split(',');
const scales = values.scales.split(',').map(Number);
/** Below this, the growth of a figure is noise. */
const noticeableMs = 10;

// A restore leaves a gap in the event log, and a restart a cold server, so these come last.
const isRestart = ({ name }: Pick<Operation, 'name'>) => name.startsWith('restart');
const isLate = ({ name }: Operation) =>
  Number(/PUT \/v1\/snapshot|snapshot restore|restore --yes/.test(name));
const operations = [...routeOperations, ...commandOperations, ...scenarioOperations]
  .filter(({ name }) => new RegExp(values.only).test(name))
  .sort((a, b) => isLate(a) - isLate(b));

const previous = products.includes('previous') ? extractPreviousRelease() : '';
const probe = withoutTypes(new URL('probe.ts', import.meta.url));
const withProbe = (script: string) => script.replace(/^(exec \S+)/m, `$1 --import ${probe}`);

async function startServer(product: string, scale: number, port: number): Promise<Server> {
  const isConsul = product === 'consul';
  const launcher = isConsul
    ? (process.env.CONSUL ?? 'consul')
    : install(product, previous, withProbe).launcher;
  const name = `${product.replaceAll('/', '-')}-${port}`;
  const server = new Server(
    launcher,
    isConsul,
    values.keep ? resolve(values.keep, name) : temporaryFolder(),
    port,
  );
  const kept = `${server.home}.kept`;
  rmSync(server.home, { recursive: true, force: true });
  if (existsSync(kept)) cpSync(kept, server.home, { recursive: true });
  else {
    await server.setUp();
    await server.start();
    await fill(server, scale);
    // Lets the first notifications go out.
    await pause(10_000);
    await server.stop('SIGTERM');
    rmSync(join(server.home, 'probe'), { force: true });
    if (values.keep) cpSync(server.home, kept, { recursive: true });
  }
  writeFiles(server, scale);
  await server.start();
  if (values['three-servers'] && !isConsul) await server.addServers();
  return server;
}

let trials = 0;

/** Returns the medians of each product, or its error. */
async function timeAll({ name, run }: Operation, servers: readonly Server[], scale: number) {
  const results = servers.map((): Cost[] | Error => []);
  const profile =
    values.profile && resolve(values.profile, `${name.replace(/\W+/g, '-')}-${scale}.cpuprofile`);
  for (let round = 0; round < Number(values.rounds) && typeof run !== 'string'; round++) {
    for (const [at, server] of servers.entries()) {
      const costs = results[at]!;
      if (costs instanceof Error) continue;
      const measure = (work: () => Promise<unknown>) => server.measure(work, at === 0 ? profile : '');
      try {
        const term = await server.term();
        costs.push(await run({ server, scale, name: `bench-${trials++}`, measure }));
        if (!isRestart({ name }) && term !== (await server.term())) throw new Error('there was an election');
      } catch (error) {
        results[at] = new Error(messageOf(error).replace(/\s+/g, ' '));
      }
    }
  }
  return results.map((costs) => {
    if (costs instanceof Error) return costs;
    const of = (key: keyof Cost) => median(costs.map((cost) => cost[key]));
    return { cpuMs: of('cpuMs'), wallMs: of('wallMs'), blockMs: of('blockMs') };
  });
}

function rowOf(
  operation: Operation,
  [usual]: Array<Cost | Error>,
  [own, ...peers]: Array<Cost | Error>,
): string {
  if (typeof operation.run === 'string') return `not timed: ${operation.run}`;
  if (own instanceof Error || usual instanceof Error) {
    process.exitCode = 1;
    return `FAILED: ${(own instanceof Error ? own : (usual as Error)).message}`;
  }
  const growth = own!.cpuMs / usual!.cpuMs;
  const figures = [usual!.cpuMs, own!.cpuMs, growth, own!.blockMs, own!.wallMs];
  const ratios = peers.map((peer) =>
    peer instanceof Error
      ? ''
      : `${(own!.cpuMs / peer.cpuMs).toFixed(2)} / ${(own!.wallMs / peer.wallMs).toFixed(2)}`,
  );
  return [
    ...figures.map((figure) => figure.toFixed(figure < 100 ? 1 : 0).padStart(8)),
    ...ratios.map((text) => text.padStart(18)),
    own!.cpuMs > noticeableMs && growth > operation.growthMax ? ' GROWS' : '',
    own!.blockMs > operation.blockMsMax ? ' BLOCKS' : '',
  ].join('');
}

async function printRow(operation: Operation): Promise<void> {
  const costs: Array<Array<Cost | Error>> = [];
  for (const [at, servers] of bySize.entries()) costs.push(await timeAll(operation, servers, scales[at]!));
  console.log(operation.name.padEnd(48) + rowOf(operation, costs[0]!, costs.at(-1)!));
}

function memoryRow(): string {
  const usual = bySize[0]![0]!.residentMiB;
  const [own = 0, ...peers] = bySize.at(-1)!.map((server) => server.residentMiB);
  const figures = [usual.toFixed(0), own.toFixed(0), (own / usual).toFixed(1), '', ''];
  const ratios = peers.map((peer) => (own / peer).toFixed(2).padStart(18));
  return [...figures.map((figure) => figure.padStart(8)), ...ratios].join('');
}

const website = await new HttpServer({ raw: (_, response) => response.end('OK') }).listen({ port: webPort });
website.listener.unref();
if (values.profile) mkdirSync(values.profile, { recursive: true });
console.log(machineLine());
const bySize: Server[][] = [];
for (const scale of scales) {
  const servers: Server[] = [];
  for (const [at, product] of products.entries())
    servers.push(await startServer(product, scale, 19_000 + scale * 40 + at * 5));
  bySize.push(servers);
}
await Promise.all(bySize.flat().map((server) => server.becomeIdle()));
const columns = ['usual', 'large', 'growth', 'block', 'elapsed'].map((title) => title.padStart(8));
console.log(
  'Milliseconds of CPU time at both sizes. The rest is of the large size; ratios are CPU time / elapsed time.',
);
console.log(
  [''.padEnd(48), ...columns, ...products.slice(1).map((name) => `to ${name}`.padStart(18))].join(''),
);
for (const operation of operations.filter((each) => !isRestart(each))) await printRow(operation);
console.log('MiB of resident memory, before the restarts'.padEnd(48) + memoryRow());
for (const operation of operations.filter(isRestart)) await printRow(operation);
process.exit();
