/** Makes faults, and records them as the truth. */
import { execFileSync, spawnSync } from 'node:child_process';
import { rmSync, statfsSync } from 'node:fs';
import { join } from 'node:path';
import { until } from '../bench/support/program.ts';
import { type Cluster, diskSize, except, hosts } from './cluster.ts';
import type { Filter } from './network.ts';
import { receiverPorts } from './receivers.ts';
import type { Report } from './report.ts';
import { webCheck } from './rules.ts';
import { delayFlushes } from './slow-disk.ts';
import type { Truth } from './truth.ts';

/** `RestartSec` of the systemd unit. */
const restartMs = 2_000;

export class Faults {
  /** Time of the last fault or repair, in milliseconds since 1970. */
  lastMs = Date.now();
  readonly #cluster: Cluster;
  readonly #truth: Truth;
  readonly #report: Report;
  readonly #fullDisks = new Set<string>();
  /** Each makes a slow link or disk fast again. */
  readonly #speedUps: (() => Promise<void>)[] = [];

  constructor(cluster: Cluster, truth: Truth, report: Report) {
    this.#cluster = cluster;
    this.#truth = truth;
    this.#report = report;
    cluster.onExit = (host, status) => {
      truth.setRunning(host, false, Date.now() - restartMs);
      if (this.#fullDisks.has(host)) report.log(`${host} exits with status ${status}`);
      else report.problem(`${host} exits with status ${status}`);
      setTimeout(() => cluster.start(host), restartMs);
    };
  }

  /** Blocks one direction. With `match`, the hosts still count as able to exchange messages. */
  block(from: readonly string[], to: readonly string[], filter: Filter = {}): void {
    this.#log(
      `${filter.reject ? 'reject' : 'drop'} ${from.join(' ')} → ${to.join(' ')} ${filter.match ?? ''}`,
    );
    if (filter.match === undefined) this.#truth.cut(from, to, Date.now());
    this.#cluster.network.block(from, to, filter);
  }

  cut(a: readonly string[], b: readonly string[], filter: Filter = {}): void {
    this.block(a, b, filter);
    this.block(b, a, filter);
  }

  isolate(...group: string[]): void {
    this.cut(group, except(hosts, ...group));
  }

  blockReceiver(from: readonly string[], receiver: keyof typeof receiverPorts): void {
    this.#log(`drop ${from.join(' ')} → ${receiver}`);
    for (const host of from) this.#cluster.network.blockTestPort(host, receiverPorts[receiver]);
  }

  /** Also delays the requests of the test to this host. */
  async slowLink(host: string, roundTripMs: number): Promise<void> {
    this.#log(`the link of ${host} has a round trip of ${roundTripMs} ms`);
    const line = await this.#cluster.network.addDelayLine(host);
    await line.set(roundTripMs);
    this.#speedUps.push(() => line.set(0));
  }

  async slowDisk(host: string, flushMs: number): Promise<void> {
    this.#log(`the disk of ${host} needs ${flushMs} ms for a flush`);
    const strace = await delayFlushes(this.#cluster.host(host).agent!.pid, flushMs);
    this.#speedUps.push(() => strace.kill('SIGTERM'));
  }

  repairNetwork(): void {
    this.#cluster.network.repair();
    this.#truth.repair(Date.now());
    this.#log('repair the network');
  }

  async kill(host: string, signal: 'SIGKILL' | 'SIGTERM' = 'SIGKILL'): Promise<void> {
    this.#log(`${signal} to ${host}`);
    this.#truth.setRunning(host, false, Date.now());
    await this.#cluster.stop(host, signal);
  }

  /** Unlike after `kill`, its kernel closes and refuses no connections. */
  async powerOff(host: string): Promise<void> {
    this.isolate(host);
    await this.kill(host);
  }

  pause(host: string): void {
    this.#log(`SIGSTOP to ${host}`);
    this.#truth.setRunning(host, false, Date.now());
    this.#cluster.host(host).agent!.signal('SIGSTOP');
  }

  /** Continues a paused agent, or starts a stopped one. */
  async resume(host: string): Promise<void> {
    if (!this.#cluster.isRunning(host)) this.#log(`start ${host}`);
    this.#cluster.host(host).agent!.signal('SIGCONT');
    this.#cluster.start(host);
    await this.#cluster.untilAnswers(host);
    this.#truth.setRunning(host, true, Date.now());
  }

  setCheck(host: string, status: 'passing' | 'critical', output = 'set by the test'): void {
    this.#log(`the service on ${host} is ${status}`);
    this.#truth.checkChanges.push({ host, status, atMs: Date.now() });
    const body = JSON.stringify({ Status: status, Output: output });
    const request = this.#cluster.request(host, `/v1/agent/check/update/${webCheck}`, {
      method: 'PUT',
      body,
    });
    // The response may wait for a server, which must not delay the scenario. A lost update shows in the event
    // log.
    request.catch((error) => this.#report.log(`no response to the update: ${error}`));
  }

  /** Shrinks the disk to 128 MiB and fills it. */
  fillDisk(host: string, freeMiB = 0): void {
    this.#log(`the disk of ${host} has ${freeMiB} MiB free`);
    this.#fullDisks.add(host);
    const folder = this.#cluster.dataDir(host);
    this.#resizeDisk(host, '128m');
    const { bavail, bsize } = statfsSync(folder);
    const count = Math.ceil((bavail * bsize) / 2 ** 20) - freeMiB;
    // Without free space, this ends with ENOSPC.
    spawnSync('dd', [
      'if=/dev/zero',
      `of=${join(folder, 'filler')}`,
      'bs=1M',
      `count=${count}`,
      'oflag=append',
      'conv=notrunc',
    ]);
  }

  /**
   * Writes to the catalog until that fails, at most 4 MiB, to use up the space that the files of the servers
   * already have.
   */
  async writeToCatalog(server: string): Promise<void> {
    for (let count = 0; count < 128; count++) {
      const meta = Array.from({ length: 64 }, (_, at) => [`key${at}`, `${count}`.padEnd(500, 'x')]);
      const body = JSON.stringify({
        Node: 'external',
        Address: '127.0.0.1',
        NodeMeta: Object.fromEntries(meta),
      });
      try {
        await this.#cluster.request(server, '/v1/catalog/register', { method: 'PUT', body });
      } catch (error) {
        this.#report.log(`write ${count + 1} fails: ${error}`);
        return;
      }
    }
  }

  async transferLeadership(from: string, to: string): Promise<void> {
    this.#log(`transfer the leadership to ${to}`);
    const { Servers } = await this.#cluster.get<{ Servers: { ID: string; Node: string }[] }>(
      from,
      '/v1/operator/raft/configuration',
    );
    const path = `/v1/operator/raft/transfer-leader?id=${Servers.find(({ Node }) => Node === to)?.ID}`;
    await until(`${to} is the leader`, async () => {
      if ((await this.#cluster.leader(from)) === to) return true;
      await this.#cluster.request(from, path, { method: 'PUT' });
      return undefined;
    });
  }

  async repairAll(): Promise<void> {
    await Promise.all(this.#speedUps.map((speedUp) => speedUp()));
    this.repairNetwork();
    for (const host of this.#fullDisks) {
      rmSync(join(this.#cluster.dataDir(host), 'filler'));
      this.#resizeDisk(host, diskSize);
    }
    await Promise.all(hosts.map((host) => this.resume(host)));
    for (const [host, status] of new Map(this.#truth.checkChanges.map((it) => [it.host, it.status]))) {
      if (status !== 'passing') this.setCheck(host, 'passing');
    }
  }

  #resizeDisk(host: string, size: string): void {
    execFileSync('mount', ['-n', '-o', `remount,size=${size}`, this.#cluster.dataDir(host)]);
  }

  #log(text: string): void {
    this.lastMs = Date.now();
    this.#report.log(`TEST: ${text}`);
  }
}
