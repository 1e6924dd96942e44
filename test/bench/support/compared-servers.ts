/**
 * Three rollcall servers and three etcd servers on fixed loopback ports. Both flush to disk on every commit.
 */
import { join } from 'node:path';
import { packagedCommand } from '../../launcher/command.ts';
import { Host } from '../../launcher/host.ts';
import { Program } from '../../launcher/program.ts';
import { until } from './program.ts';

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
  const programs = numbers.map((number) => {
    const ports = { http: http(number), serf: 19_300 + number, server: rpc(number), dns: -1 };
    const host = new Host(`bench-${number}`, join(folder, `rollcall-${number}`), {
      bind: '127.0.0.1',
      ports,
      command: packagedCommand(),
      output: 'show',
    });
    // These benchmarks measure the servers, with far more writes for one node than its default limits allow.
    host.configure({
      limits: { node_events_per_second: 1e6, node_bytes_per_second: 1e9 },
      log_level: 'error',
    });
    return host.start([...host.flags, '--server', '--bootstrap-expect', '3', '--join', '127.0.0.1:19301']);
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
    stop: async () => void (await Promise.all(programs.map((program) => program.kill()))),
  };
}
