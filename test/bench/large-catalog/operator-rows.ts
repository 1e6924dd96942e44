/**
 * The rows of `run.ts` for the web page and the commands, only for rollcall. `CHROMIUM` is the path of the
 * browser (default: chromium-headless-shell), and `SCREENSHOTS` a folder for a picture of each view.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync } from 'node:fs';
import { setTimeout as pause } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { launchChromium } from '../../e2e/chromium.ts';
import { Cluster, host } from '../consul/cluster.ts';
import { median } from '../support/figures.ts';
import { Catalog } from './catalog.ts';
import { duringChanges, longestBlock, type Run } from './rows.ts';

const program = fileURLToPath(new URL('../../../dist/agent/cli/main.js', import.meta.url));
const rounds = 5;
const commands = ['checks --node node-7', 'history node-7', 'why node-7'];
/** Each with a selector for the last part of the view that is loaded. */
const views = {
  '/ui': 'body:has(.cards):has(.changes):has(h1.bad)',
  '/ui/checks': 'tbody tr',
  '/ui/nodes': 'tbody tr',
  '/ui/services': 'tbody tr',
  '/ui/services/large': 'body:has(.checks):has(.days)',
  '/ui/nodes/node-7': 'body:has(.checks):has(.days)',
  '/ui/events': '.changes',
};

export const operatorRows: Record<string, (run: Run) => Promise<void>> = {
  commands: onlyRollcall(timeCommands),
  page: onlyRollcall((run) => measureViews(run, views)),
  /** A check of each node fails. */
  'page-outage': onlyRollcall(async (run) => {
    await toggleAll(run);
    await measureViews(run, { '/ui': views['/ui'], '/ui/services/large': views['/ui/services/large'] });
    await toggleAll(run);
  }),
};

function onlyRollcall(row: (run: Run) => Promise<void>) {
  return async (run: Run) => (run.cluster.name === 'consul' ? undefined : row(run));
}

/** Takes turns with a second cluster, whose 10 nodes do not change. */
async function timeCommands(run: Run): Promise<void> {
  const folder = mkdtempSync(`${process.env.BENCH_FOLDER}/`);
  const small = new Cluster('rollcall', folder, run.cluster.servers[0]!.port + 800, { clients: 1 });
  await small.start();
  await new Catalog(10, 100).load((await small.leader()).port);
  await duringChanges(run, async () => {
    for (const command of commands) {
      const largeMs: number[] = [];
      const smallMs: number[] = [];
      for (let round = 0; round < rounds; round++) {
        largeMs.push(await commandMs(command, run.cluster));
        smallMs.push(await commandMs(command, small));
      }
      run.report(`${command}, ms`, median(largeMs));
      run.report(`${command}, multiple of 10 nodes`, median(largeMs) / median(smallMs));
    }
  }).finally(() => small.stop());
}

async function commandMs(command: string, { clients }: Cluster): Promise<number> {
  const startMs = performance.now();
  const child = spawn(process.execPath, [
    program,
    ...command.split(' '),
    '--http-addr',
    `${host}:${clients[0]!.port}`,
  ]);
  let error = '';
  child.stdout.resume();
  child.stderr.on('data', (text) => {
    error += text;
  });
  const [code] = await once(child, 'close');
  // Nodes without an agent never fail, so `why` searches all their events.
  if (code !== 0 && !error.includes('no failure of')) throw new Error(`${command}: ${error}`);
  return performance.now() - startMs;
}

/** Each view in a browser with an empty cache. The bytes are those of the bodies, after decompression. */
async function measureViews(run: Run, selectors: Readonly<Record<string, string>>): Promise<void> {
  const { cluster, durationMs, report } = run;
  const browser = await launchChromium(30_000, process.env.CHROMIUM);
  const leader = await cluster.leader();
  // Starts the measurement of `preload.ts`.
  leader.program.signal('SIGUSR2');
  await duringChanges(run, async () => {
    for (const [path, selector] of Object.entries(selectors)) {
      const page = await browser.newPage();
      const session = await page.context().newCDPSession(page);
      let bytes = 0;
      session.on('Network.dataReceived', ({ dataLength }) => {
        bytes += dataLength;
      });
      await session.send('Network.enable');
      await page.goto(`http://${host}:${cluster.clients[0]!.port}${path}`);
      await page.locator(selector).first().waitFor({ timeout: 60_000 });
      // For the small parts that follow, such as the bars of checks.
      await pause(1_000);
      report(`${path}: first view, kB`, bytes / 1_000);
      const bytesBefore = bytes;
      await pause(durationMs);
      report(`${path}: open, kB a second`, (bytes - bytesBefore) / durationMs);
      if (process.env.SCREENSHOTS)
        await page.screenshot({ path: `${process.env.SCREENSHOTS}/${Date.now()}.png`, fullPage: true });
      await page.close();
    }
  }).finally(() => browser.close());
  report('longest block of the leader, CPU ms', (await longestBlock(leader)).cpuMs);
}

async function toggleAll({ cluster, catalog }: Run): Promise<void> {
  const { port } = await cluster.leader();
  let next = 0;
  const work = async () => {
    while (next < catalog.nodes) await catalog.toggle(port, next++);
  };
  await Promise.all(Array.from({ length: 32 }, work));
}
