/** An enrolled cluster of real processes, which starts from the same files for each flood. */
import { cpSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { fingerprintOf } from '../../../proto/enrollment/join-token.ts';
import { RemoteDialer } from '../../../proto/remote/dialer.ts';
import { packagedCommand } from '../../launcher/command.ts';
import { joinTokenIn, Host as Launcher } from '../../launcher/host.ts';
import { temporaryFolder, until } from '../support/program.ts';
import { type Host, type Hosts, ports } from './flood.ts';

const folder = temporaryFolder();
const [current, saved] = [join(folder, 'current'), join(folder, 'saved')];
/** Several benchmarks can run at the same time, each with its own addresses. */
const network = `127.31.${process.pid % 256}`;

function hostOf(name: string, number: number): Host {
  return { name, address: `${network}.${number}`, home: join(current, name) };
}

export const hosts: Hosts = {
  server: hostOf('server', 1),
  client: hostOf('client', 2),
  witness: hostOf('witness', 3),
  latecomer: hostOf('latecomer', 4),
};
const launchers = new Map<Host, Launcher>();
for (const host of Object.values(hosts) as Host[]) {
  const { name, home, address } = host;
  const options = { bind: address, client: address, command: packagedCommand(), output: 'show' } as const;
  launchers.set(
    host,
    new Launcher(name, home, { ...options, operator: launchers.get(hosts.server) ?? 'self' }),
  );
}

/** Runs `init` and `enroll`, and saves the files of all hosts. */
export async function enrollHosts(): Promise<void> {
  const { server, ...clients } = hosts;
  const token = joinTokenIn(await setUp(server, 'init'), 'client');
  startAgent(server);
  await Promise.all(Object.values(clients).map((host) => setUp(host, 'enroll', token, '--wait', '60s')));
  await launchers.get(server)!.agent!.kill('SIGTERM');
  cpSync(current, saved, { recursive: true });
}

async function setUp(host: Host, ...args: string[]): Promise<string> {
  const { name, address, home } = host;
  const output = await launchers.get(host)!.setUp(...args);
  const certificates = `${home}/data/enrollment`;
  const isServer = name === hosts.server.name;
  const config = {
    ports: {
      https: ports.https,
      read_only: ports.readOnly,
      status_page: ports.statusPage,
      ...(isServer && { remote: ports.remote }),
    },
    ...(isServer && { remote: { advertise_url: `http://${address}:${ports.remote}` } }),
    tls: { https: { cert_file: `${certificates}/cert.pem`, key_file: `${certificates}/key.pem` } },
    status_page: { groups: [{ name: 'Hosts', services: [{ node: 'server' }] }] },
    checks: [{ id: 'probe', name: 'probe', ttl: '1h', status: 'passing' }],
  };
  launchers.get(host)!.configure({ ...config, log_level: 'error' });
  return output;
}

/**
 * Starts all hosts but the latecomer. The processes are new, because memory that an earlier flood took would
 * hide the growth.
 */
export async function startCluster(): Promise<void> {
  rmSync(current, { recursive: true });
  cpSync(saved, current, { recursive: true });
  const { server, client, witness } = hosts;
  startAgent(server);
  await until('a leader', async () => (await call(server, 'GET', '/v1/status/leader')).match(/\d/)?.[0]);
  await Promise.all([client, witness].map(startAndRegister));
}

export async function stopCluster(): Promise<void> {
  await Promise.all(launchers.values().map(({ agent }) => agent?.kill()));
}

/** Resolves when the check of the host is in the catalog, which needs gossip and an RPC connection. */
export async function startAndRegister(host: Host): Promise<void> {
  startAgent(host);
  const checks = () => call(hosts.server, 'GET', `/v1/health/node/${host.name}`);
  await until(`${host.name} connects`, async () => (await checks()).includes('"probe"') || undefined);
}

function startAgent(host: Host): void {
  launchers.get(host)!.start();
}

/** Rejects unless a caller that knows the CA gets through the handshakes of the remote port. */
export async function dialRemotePort(): Promise<void> {
  const { address, home } = hosts.server;
  const ca = readFileSync(`${home}/data/enrollment/ca.pem`, 'utf8');
  const credentials = { ca, caFingerprint: fingerprintOf(ca) };
  const dial = () => new RemoteDialer(null).dialEnrollment(`http://${address}:${ports.remote}`, credentials);
  (await until('the remote port answers', dial, 10_000)).destroy();
}

export function pidOf(host: Host): number {
  return launchers.get(host)!.agent!.pid;
}

/** The token with all rights. */
export function operatorHeaders(): Record<string, string> {
  return launchers.get(hosts.server)!.headers;
}

/** Sends a request with the operator's token, and returns the body. Rejects unless the status is 200. */
export async function call(host: Host, method: string, path: string): Promise<string> {
  return (await launchers.get(host)!.request(path, { method, signal: AbortSignal.timeout(15_000) })).text();
}
