/**
 * Causes the faults of a run, and saves what it did and when. Faults of hosts, clocks, services and cron jobs
 * follow each other in sequences of their own, which run at the same time. The seed fixes each sequence, but
 * not how the sequences overlap.
 */
import { rm, writeFile } from 'node:fs/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect } from 'vitest';
import { SeededRandom } from '../../sim/machine/random.ts';
import { get, leaderName } from '../cluster.ts';
import type { Host } from '../host.ts';
import { currentRelease } from '../packages.ts';
import { type Fault, save } from './saved-run.ts';
import { type Cluster, jobIntervalMs, jobs, paths, setClockOffset } from './setup.ts';

type HostFaultKind = 'kill' | 'power cut' | 'split';
type Victims =
  'a client' | 'a follower' | 'the leader' | 'the leader and a client' | 'two servers' | 'all hosts';

const hostFaults: ReadonlyArray<readonly [HostFaultKind, Victims]> = [
  ['kill', 'a client'],
  ['kill', 'a follower'],
  ['kill', 'the leader'],
  ['power cut', 'a client'],
  ['power cut', 'a follower'],
  ['power cut', 'the leader'],
  ['power cut', 'two servers'],
  ['power cut', 'all hosts'],
  ['split', 'a client'],
  ['split', 'a follower'],
  ['split', 'the leader and a client'],
];

/**
 * The certificate of a host is valid from a day before it was signed. A clock that is further behind locks
 * the host out, as intended.
 */
const clockStepsSeconds = [30, 600, 3_600, 43_200].flatMap((seconds) => [seconds, -seconds]);

interface Action {
  readonly cause: () => Promise<unknown>;
  readonly lastsMs: number;
  readonly repair: () => Promise<unknown>;
}

export class Driver {
  readonly #cluster: Cluster;
  readonly #hosts: readonly Host[];
  readonly startedMs = Date.now();
  /** The hosts that are off, cut off or without an agent, and the cron job that pauses. */
  readonly #outOfOrder = new Set<string>();
  /** No fault begins after this time, and the faults that still last are then repaired. */
  #lastFaultMs = 0;

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
    this.#hosts = [...cluster.servers, ...cluster.clients];
  }

  /**
   * Causes faults for this time, and resolves when all are repaired. Rejects if a host does not come back.
   */
  async causeFaults(seed: number, durationMs: number): Promise<void> {
    this.#lastFaultMs = Date.now() + durationMs;
    const random = new SeededRandom(seed);
    const sequences = [
      this.#failHosts(random.fork('hosts')),
      this.#stepClocks(random.fork('clocks')),
      this.#pauseJob(random.fork('job')),
      ...this.#cluster.clients.map((host) => this.#failService(random.fork(host.name), host)),
    ];
    await Promise.all(sequences).finally(() => {
      this.#lastFaultMs = 0;
    });
  }

  /**
   * Reports a success of the cron job every 10 seconds until the signal fires, each time at the next agent
   * that is in order.
   */
  async keepReporting(job: string, url: string, signal: AbortSignal): Promise<void> {
    const curl = `curl --silent --max-time 10 --output /dev/null --write-out '%{http_code}' --request POST ${url}`;
    for (let turn = 0; !signal.aborted; turn++) {
      const hosts = this.#hosts.filter(({ name }) => !this.#outOfOrder.has(name));
      const host = hosts[turn % hosts.length];
      const sentMs = Date.now();
      let status = 0;
      if (host !== undefined && !this.#outOfOrder.has(job)) {
        status = Number((await host.attempt(curl)).stdout);
        save(this.#cluster.folder, 'job-reports', {
          job,
          host: host.name,
          sentMs,
          answeredMs: Date.now(),
          status,
        });
      }
      await sleep(
        status === 200 || status === 202 ? Math.max(0, sentMs + jobIntervalMs - Date.now()) : 1_000,
      );
    }
  }

  /**
   * The upgrade comes first, because the faults of hosts are meant to test this version, and not the previous
   * release.
   */
  async #failHosts(random: SeededRandom): Promise<void> {
    await this.#pause(random.between(5_000, 40_000));
    await this.#upgrade();
    const faults = inRandomRounds(random, hostFaults);
    while (await this.#pause(random.between(5_000, 40_000))) {
      const [kind, victims] = faults.next().value;
      const hosts = await this.#choose(random, victims);
      const action = { ...this.#actionsOf(kind, hosts), lastsMs: shortOrLongMs(random) };
      await this.#inject(kind, hosts, victims, action);
    }
  }

  #actionsOf(kind: HostFaultKind, hosts: readonly Host[]): Omit<Action, 'lastsMs'> {
    const { router } = this.#cluster;
    const onAll = (act: (host: Host) => Promise<unknown>) => () => Promise.all(hosts.map(act));
    switch (kind) {
      case 'power cut':
        return { cause: onAll((host) => host.powerOff()), repair: onAll((host) => host.boot()) };
      case 'split':
        return {
          cause: () => router.split(hosts.map(({ interfaces }) => interfaces.eth0!)),
          repair: () => router.endSplit(),
        };
      case 'kill':
        return {
          cause: onAll((host) =>
            host.run(`touch ${paths.holdAgent}; systemctl kill --kill-whom=main --signal=KILL rollcall`),
          ),
          repair: onAll(async (host) => {
            await host.run(`rm ${paths.holdAgent}`);
            await expect.poll(() => get(host, '/v1/agent/self')).toBeDefined();
          }),
        };
    }
  }

  async #choose(random: SeededRandom, victims: Victims): Promise<readonly Host[]> {
    const { servers, clients } = this.#cluster;
    const leader = await this.#leader();
    const follower = random.pick(servers.filter((server) => server !== leader));
    const client = random.pick(clients);
    const twoServers = random.shuffle(servers).slice(0, 2);
    return {
      'a client': [client],
      'a follower': [follower],
      'the leader': [leader],
      'the leader and a client': [leader, client],
      'two servers': twoServers,
      'all hosts': this.#hosts,
    }[victims];
  }

  async #leader(): Promise<Host> {
    const { servers } = this.#cluster;
    let name: string | undefined;
    const ask = async () => {
      name = await Promise.any(servers.map(leaderName));
      return name;
    };
    await expect.poll(ask, { message: 'the leader' }).toBeDefined();
    return servers.find((server) => server.name === name)!;
  }

  /**
   * Follows the guide: one server at a time while all are healthy, then the clients, then finalizes. Clocks,
   * services and the job go on failing.
   */
  async #upgrade(): Promise<void> {
    const first = this.#cluster.servers[0]!;
    const { version } = currentRelease;
    const waitForServers = () =>
      expect
        .poll(() => get(first, '/v1/operator/autopilot/health'))
        .toMatchObject({ Healthy: true, FailureTolerance: 1 });
    for (const host of this.#hosts) {
      await waitForServers();
      await this.#inject('upgrade', [host], `to ${version}`, {
        cause: () => host.run('sudo dpkg --install rollcall_*.deb', { user: 'admin' }),
        lastsMs: 0,
        repair: () =>
          expect
            .poll(() => get(host, '/v1/agent/self'))
            .toMatchObject({ Config: { Revision: `rollcall-${version}` } }),
      });
    }
    await waitForServers();
    expect(await first.run('rollcall operator finalize-upgrade')).toContain('The upgrade is finalized.');
  }

  async #stepClocks(random: SeededRandom): Promise<void> {
    const steps = inRandomRounds(random, clockStepsSeconds);
    const victims = inRandomRounds<Victims>(random, ['the leader', 'the leader', 'a follower', 'a client']);
    while (await this.#pause(random.between(10_000, 60_000))) {
      const seconds = steps.next().value;
      const victim = victims.next().value;
      const host = (await this.#choose(random, victim))[0]!;
      await this.#inject('clock step', [host], `${victim}, ${seconds > 0 ? '+' : ''}${seconds} s`, {
        cause: () => stepClock(host, seconds),
        lastsMs: random.between(15_000, 90_000),
        repair: () => stepClock(host, 0),
      });
    }
  }

  /** The file is changed from outside, so a service can also fail or recover while its host is off. */
  async #failService(random: SeededRandom, host: Host): Promise<void> {
    const path = `${host.disk}${paths.health}`;
    while (await this.#pause(random.between(20_000, 240_000)))
      await this.#inject('service failure', [host], '', {
        cause: () => rm(path),
        lastsMs: shortOrLongMs(random),
        repair: () => writeFile(path, ''),
      });
  }

  async #pauseJob(random: SeededRandom): Promise<void> {
    const nothing = async () => {};
    while (await this.#pause(random.between(30_000, 150_000))) {
      // The short pause ends within the grace time, so nobody may hear of it.
      const lastsMs = random.chance(0.3) ? 15_000 : random.between(100_000, 200_000);
      await this.#inject('job pause', [jobs.at(-1)!], '', { cause: nothing, lastsMs, repair: nothing });
    }
  }

  /** Waits before the next fault. Resolves with false if that fault would begin too late. */
  async #pause(pauseMs: number): Promise<boolean> {
    const leftMs = () => this.#lastFaultMs - Date.now();
    await sleep(Math.max(0, Math.min(pauseMs, leftMs() + 100)));
    return leftMs() > 0;
  }

  async #inject(kind: Fault['kind'], victims: readonly { name: string }[], note: string, action: Action) {
    const names = victims.map(({ name }) => name);
    const outOfOrder = kind === 'clock step' || kind === 'service failure' ? [] : names;
    const beganMs = Date.now();
    const lastsMs = Math.min(action.lastsMs, Math.max(0, this.#lastFaultMs - beganMs));
    const seconds = (ms: number) => `${Math.round(ms / 1000)} s`;
    const details = [note, lastsMs > 0 && `for ${seconds(lastsMs)}`].filter(Boolean).join(', ');
    console.log(`${seconds(beganMs - this.startedMs).padStart(6)}  ${kind}: ${names.join(' ')} (${details})`);
    // Each time is saved at once, so that the checker knows the fault even if the run ends in the middle of
    // it.
    const fault = { kind, names, note, beganMs };
    const record = (times: Partial<Fault>) =>
      save(this.#cluster.folder, 'faults', Object.assign(fault, times));
    record({});
    for (const name of outOfOrder) this.#outOfOrder.add(name);
    await action.cause();
    record({ doneMs: Date.now() });
    await sleep(lastsMs);
    record({ repairBeganMs: Date.now() });
    await action.repair();
    for (const name of outOfOrder) this.#outOfOrder.delete(name);
    record({ repairedMs: Date.now() });
  }
}

/**
 * Resolves when the header `Date` of the agent's HTTP API shows the offset. If the agent is not running, that
 * is after its next start.
 */
async function stepClock(host: Host, seconds: number): Promise<void> {
  await setClockOffset(host, seconds);
  const errorSeconds = async () => {
    const date = await host.run(
      `curl --silent --max-time 5 --output /dev/null --write-out '%header{date}' http://127.0.0.1:8500/v1/agent/version`,
    );
    return Math.abs((Date.parse(date) - Date.now()) / 1000 - seconds);
  };
  await expect.poll(errorSeconds, { message: `the clock of ${host.name}` }).toBeLessThan(5);
}

/**
 * A short fault may go unreported, and tests the races around its detection. A long fault must be reported.
 */
function shortOrLongMs(random: SeededRandom): number {
  return random.chance(0.4) ? random.between(0, 20_000) : random.between(50_000, 120_000);
}

/** Yields all items in a random order, again and again, so that even a short run has many different ones. */
function* inRandomRounds<Item>(random: SeededRandom, items: readonly Item[]): Generator<Item, never> {
  while (true) yield* random.shuffle(items);
}
