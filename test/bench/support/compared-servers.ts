/**
 * Three rollcall servers and three etcd servers on fixed loopback ports. Both flush to disk on every commit.
 */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { launcherFlagsOf } from '../../launcher/service-flags.ts';
import { Program, until } from './program.ts';

const rollcall = fileURLToPath(new URL('../../../dist/agent/cli/main.js', import.meta.url));
const numbers = [1, 2, 3];

export interface ComparedServers {
  readonly name: 'rollcall' | 'etcd';
  /** HTTP address of the leader, so that requests are not forwarded. etcd uses the same one for gRPC. */
  readonly httpPort: number;
  /** Internal RPC of the rollcall leader; gRPC of etcd. */
  readonly rpcPort: number;
  /** The HTTP addresses of the other two servers. */
  readonly followerPorts: readonly number[];
  readonly pids: readonly number[];
  stop(): Promise<void>;
}

export async function startRollcall(folder: string): Promise<ComparedServers> {
  const http = (number: number) => 19_500 + number;
  const rpc = (number: number) => 19_800 + number;
  // These benchmarks measure the servers, with far more writes for one node than its default limits allow.
  const config = join(folder, 'limits.json');
  writeFileSync(
    config,
    JSON.stringify({ limits: { node_events_per_second: 1e6, node_bytes_per_second: 1e9 } }),
  );
  const programs = numbers.map((number) => {
    const data = join(folder, `rollcall-${number}`);
    const ports = ['--http-port', http(number), '--serf-port', 19_300 + number, '--server-port', rpc(number)];
    return new Program(process.execPath, [
      ...launcherFlagsOf(true),
      ...[rollcall, 'agent', '--server', '--bootstrap-expect', '3', '--node', `bench-${number}`],
      ...['--bind', '127.0.0.1', '--client', '127.0.0.1', '--join', '127.0.0.1:19301', '--data-dir', data],
      ...['--config', config],
      ...['--dns-port', '-1', '--log-level', 'error', ...ports.map(String)],
    ]);
  });
  const leader = await until('rollcall has a leader', async () => {
    const answer = await fetch(`http://127.0.0.1:${http(1)}/v1/status/leader`);
    const number = /:1980(\d)/.exec(await answer.text())?.[1];
    return number === undefined ? undefined : Number(number);
  });
  return servers('rollcall', leader, http, rpc, programs);
}

export async function startEtcd(folder: string): Promise<ComparedServers> {
  const client = (number: number) => 19_600 + number;
  const peer = (number: number) => `http://127.0.0.1:${19_700 + number}`;
  const cluster = numbers.map((number) => `e${number}=${peer(number)}`).join(',');
  const programs = numbers.map((number) => {
    const url = `http://127.0.0.1:${client(number)}`;
    const peers = ['--listen-peer-urls', peer(number), '--initial-advertise-peer-urls', peer(number)];
    return new Program('etcd', [
      ...['--name', `e${number}`, '--data-dir', join(folder, `etcd-${number}`)],
      ...['--logger', 'zap', '--log-level', 'error', '--listen-client-urls', url],
      ...['--advertise-client-urls', url, ...peers],
      ...['--initial-cluster', cluster, '--initial-cluster-state', 'new'],
    ]);
  });
  const leader = await until('etcd has a leader', async () => {
    for (const number of numbers) {
      const url = `http://127.0.0.1:${client(number)}/v3/maintenance/status`;
      const answer = await fetch(url, { method: 'POST', body: '{}' });
      const { leader, header } = (await answer.json()) as { leader?: string; header: { member_id: string } };
      if (leader !== undefined && leader === header.member_id) return number;
    }
    return undefined;
  });
  return servers('etcd', leader, client, client, programs);
}

function servers(
  name: ComparedServers['name'],
  leader: number,
  httpPortOf: (number: number) => number,
  rpcPortOf: (number: number) => number,
  programs: readonly Program[],
): ComparedServers {
  return {
    name,
    httpPort: httpPortOf(leader),
    rpcPort: rpcPortOf(leader),
    followerPorts: numbers.filter((number) => number !== leader).map(httpPortOf),
    pids: programs.map(({ pid }) => pid),
    stop: async () => void (await Promise.all(programs.map((program) => program.stop()))),
  };
}
