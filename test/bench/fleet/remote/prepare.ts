/** Sets up the servers and enrolls all hosts, or copies the result of an earlier run. */
import { cpSync, existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { setTimeout as pause } from 'node:timers/promises';
import type { Agents } from './agents.ts';
import type { Servers } from './servers.ts';

export interface Prepared {
  /** Of the largest server before the first host was enrolled. */
  readonly emptyRssMiB: number;
  /** The servers' CPU time for each of the first enrollments. */
  readonly enrollMs: number;
}

interface Saved extends Prepared {
  readonly settings: string;
  readonly enrolled: Agents['enrolled'];
}

export interface PrepareOptions {
  /** Where the hosts have their files. */
  readonly folder: string;
  /** Where a copy of these files is kept for later runs. */
  readonly copy: string | undefined;
  /** The options on which the files depend. */
  readonly settings: string;
}

/** Resolves when the servers are running. With `copy`, they have been restarted since the enrollments. */
export async function prepare(servers: Servers, agents: Agents, options: PrepareOptions): Promise<Prepared> {
  const { folder, copy, settings } = options;
  if (copy === undefined) return enrollAll(servers, agents, folder);
  const file = `${copy}/prepared.json`;
  if (!existsSync(file)) {
    const prepared = await enrollAll(servers, agents, folder);
    await Promise.all(servers.hosts.map((host) => servers.stop(host, 'SIGKILL')));
    cpSync(folder, `${copy}/hosts`, { recursive: true });
    writeFileSync(file, JSON.stringify({ ...prepared, settings, enrolled: agents.enrolled } satisfies Saved));
  }
  const saved: Saved = JSON.parse(readFileSync(file, 'utf8'));
  if (saved.settings !== settings) throw new Error(`${copy} was prepared with ${saved.settings}`);
  rmSync(folder, { recursive: true, force: true });
  cpSync(`${copy}/hosts`, folder, { recursive: true });
  agents.enrolled = saved.enrolled;
  for (const host of servers.hosts) servers.start(host);
  return saved;
}

async function enrollAll(servers: Servers, agents: Agents, folder: string): Promise<Prepared> {
  await servers.setUp();
  const body = { role: 'remote', ttl: '24h', services: ['*'] };
  const { Token } = await servers.api<{ Token: string }>('/v1/join-tokens', servers.hosts[0], body);
  await pause(2_000);
  const [emptyRssMiB, beforeMs] = [Math.max(...servers.rssMiB()), servers.cpuMs()];
  const sample = await agents.enrollSample(Token);
  const enrollMs = (servers.cpuMs() - beforeMs) / sample;
  const { host: leader } = await servers.leader();
  const { name } = servers.hosts.find((host) => host !== leader)!;
  const server = { name, directory: `${folder}/${name}/data/enrollment` };
  await agents.enrollRest(sample, { joinToken: Token, server, leaderAddress: leader.address });
  console.log(`all hosts are enrolled after ${Math.round(performance.now() / 1_000)} s`);
  return { emptyRssMiB, enrollMs };
}
