/**
 * The run of `npm run test:chaos`: sets up a cluster, causes random faults, and saves the files for the
 * checker.
 */
import { copyFile, mkdir } from 'node:fs/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect } from 'vitest';
import { eventLog } from '../cluster.ts';
import type { Host } from '../host.ts';
import { Scenario } from '../scenario.ts';
import { Driver } from './driver.ts';
import { readRun, save } from './saved-run.ts';
import { applyJobs, jobLateAfterMs, paths, setUpCluster } from './setup.ts';
import { lastDeadlineMs } from './truth.ts';

const seed = Number(process.env.ROLLCALL_CHAOS_SEED);
const minutes = Number(process.env.ROLLCALL_CHAOS_MINUTES);

const scenario = new Scenario(process.env.ROLLCALL_CHAOS_NAME!);
const { step, router, folder } = scenario;
const servers = [1, 2, 3].map((n) => scenario.host(`server-${n}`, { interfaces: { eth0: `10.20.0.1${n}` } }));
const clients = [1, 2, 3].map((n) => scenario.host(`web-${n}`, { interfaces: { eth0: `10.20.0.2${n}` } }));
const cluster = { servers, clients, router, folder };

step('init and enroll make a cluster of three servers and three clients', async () => {
  await mkdir(folder, { recursive: true });
  await setUpCluster(cluster);
});

step(`all hosts come back after ${minutes} minutes of random faults with the seed ${seed}`, async () => {
  const driver = new Driver(cluster);
  const namesOf = (hosts: readonly Host[]) => hosts.map(({ name }) => name);
  const { startedMs } = driver;
  save(folder, 'setup', {
    seed,
    startedMs,
    servers: namesOf(servers),
    clients: namesOf(clients),
    jobLateAfterMs,
  });
  const stop = new AbortController();
  const urls = await applyJobs(servers[0]!);
  const background = [
    keepSaving(stop.signal),
    ...[...urls].map(([job, url]) => driver.keepReporting(job, url, stop.signal)),
  ];
  let lastOffset: number | null = null;
  try {
    lastOffset = await Promise.race([causeFaultsAndListen(driver), ...background.map(onlyRejection)]);
  } finally {
    stop.abort();
    await Promise.allSettled(background);
    await saveProgress(lastOffset);
  }
});

// systemd restarts an agent so quickly that no other host may notice the crash.
step('no agent has crashed', async () => {
  for (const host of [...servers, ...clients]) {
    const lines = (await host.journal('--unit=rollcall')).split('\n');
    expect(lines.filter((line) => /Main process exited, (?!code=killed, status=9\/KILL)/.test(line))).toEqual(
      [],
    );
  }
});

/** Resolves with the last offset of the event log. */
async function causeFaultsAndListen(driver: Driver): Promise<number> {
  await driver.causeFaults(seed, minutes * 60_000);
  console.log('All faults are repaired. Listening until the last deadline of the checker.');
  const isOver = () => {
    const run = readRun(folder, { endedMs: Date.now(), lastOffset: null });
    return lastDeadlineMs(run) < run.endedMs;
  };
  await expect.poll(isOver, { message: 'the reports of the cron jobs are accepted again' }).toBe(true);
  const lengths = await Promise.all(servers.map(async (server) => (await eventLog(server)).length));
  // The other servers and the subscribers may be a moment behind.
  await sleep(5_000);
  for (const server of servers)
    for (const event of await eventLog(server)) save(folder, `events-${server.name}`, event);
  return Math.max(...lengths);
}

/**
 * The disks of the hosts are in memory. Without these copies, a run that is killed would leave nothing to
 * check.
 */
async function keepSaving(signal: AbortSignal): Promise<void> {
  while (true) {
    await sleep(30_000, null, { signal });
    // A journal cannot always be read while its host loses power. The next turn saves it.
    await scenario.saveJournals().catch((error) => console.log(`The journals are not saved: ${error}`));
    await saveProgress(null);
  }
}

async function saveProgress(lastOffset: number | null): Promise<void> {
  const endedMs = Date.now();
  for (const { name, disk } of clients)
    await copyFile(`${disk}${paths.subscriberOutput}`, `${folder}/subscriber-${name}.ndjson`);
  save(folder, 'progress', { endedMs, lastOffset });
}

function onlyRejection(task: Promise<unknown>): Promise<never> {
  return new Promise((_, reject) => task.catch(reject));
}
