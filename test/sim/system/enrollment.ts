/**
 * Sets up a simulated cluster as `rollcall init` and `rollcall enroll` do: with a gossip key, access control,
 * and a certificate and tokens for each host. The servers run their real access checks. TLS is not simulated:
 * `VirtualTcp` tells each side the certificate of the other side.
 */
import { rootCertificates } from 'node:tls';
import type { AgentConfig } from '../../../agent/config/agent-config.ts';
import { hashSecret } from '../../../proto/acl/secret.ts';
import type { EnrollingHost } from '../../../proto/schema/rpc/enrollment.ts';
import type { Authority } from '../../../server/authority.ts';
import { wallStartMs } from '../machine/clock.ts';
import { certificateIssuedAt, certificateTtlMs } from './certificate.ts';
import { configOf, type WholeSystem } from './cluster.ts';
import type { SystemHost } from './host.ts';

export const gossipKey = new Uint8Array(32).fill(7);
export const tokenPurposes = ['agent', 'dns', 'admin'] as const;
const dayMs = 86_400_000;
/** Loading a configuration takes longer than simulating several seconds, and all seeds use the same few. */
const configs = new Map<string, AgentConfig>();

export interface EnrollmentOptions {
  /** Further keys of the configuration file of a host. */
  fileOf?(host: SystemHost): object;
  /** False leaves out the gossip key, which saves a sixth of the CPU time. Default: true. */
  readonly isEncrypted?: boolean;
  /** By node name: the patterns of the services that the host may register. Default: any service. */
  readonly services?: Readonly<Record<string, string[]>>;
}

export function tokenOf(node: string, purpose: (typeof tokenPurposes)[number]): string {
  return `${purpose}-token-of-${node}`;
}

/** Use it instead of `system.start()`. Resolves when all hosts have joined and all servers vote. */
export async function startEnrolled(system: WholeSystem, options: EnrollmentOptions = {}): Promise<void> {
  const [first, ...others] = system.hosts as [SystemHost, ...SystemHost[]];
  for (const host of system.hosts) await install(system, host, options);
  first.start();
  await waitFor(system, () => first.isLeader);
  await system.clock.settleFor(500);
  for (const host of others) {
    const applicant = enrollingHost(host);
    const joinSecretHash = hashSecret(options.services?.[host.name] ? host.name : applicant.role);
    void first.api!.rpc.call('enrollment.enroll', { host: applicant, joinSecretHash, clusterId: '' });
  }
  await system.clock.settleFor(500);
  for (const host of others) host.start();
  await system.clock.settleFor(2_000);
  await waitFor(system, () => first.api!.raftStatus()!.num_peers === system.servers.length - 1);
}

/** Enrolls one more client host, and starts it a second later. The caller lets the time pass. */
export async function joinEnrolled(system: WholeSystem, name: string): Promise<void> {
  const host = system.addHost(name, false);
  await install(system, host, { isEncrypted: system.hosts[0]!.keys.length > 0 });
  const request = { host: enrollingHost(host), joinSecretHash: hashSecret('client'), clusterId: '' };
  await system.leader!.api!.rpc.call('enrollment.enroll', request);
  system.clock.after(1_000, () => host.start());
}

async function waitFor({ clock }: WholeSystem, isDone: () => boolean): Promise<void> {
  while (!isDone()) {
    if (clock.nowMs() > 60_000) throw new Error('the enrolled cluster has not formed within a minute');
    await clock.settleFor(500);
  }
}

/** The configuration of an enrolled host whose file has these further keys. */
export async function enrolledConfig(node: string, keys: object): Promise<AgentConfig> {
  const file = {
    enrollment: { directory: '/data/enrollment' },
    tls: {
      internal_rpc: {
        ...{ ca_file: '/ca.pem', cert_file: '/cert.pem', key_file: '/key.pem' },
        ...{ verify_incoming: true, verify_outgoing: true, verify_server_hostname: true },
      },
    },
    acl: { enabled: true, default_policy: 'deny' },
    ...keys,
  };
  const key = JSON.stringify(file);
  const config = configs.get(key) ?? (await configOf({}, file));
  configs.set(key, config);
  return { ...config, aclTokens: { ...config.aclTokens, agent: tokenOf(node, 'agent') } };
}

async function install(system: WholeSystem, host: SystemHost, options: EnrollmentOptions): Promise<void> {
  const { name, isServer, serverPorts } = host;
  const isFirst = host === system.hosts[0];
  const file = {
    server: isServer,
    ...(isFirst ? { bootstrap_expect: 1 } : { retry_join: system.servers.map((each) => each.host.site) }),
    encrypt: Buffer.from(gossipKey).toString('base64'),
    ...options.fileOf?.(host),
  };
  const config = await enrolledConfig(name, file);
  host.configure = () => config;
  host.keys = options.isEncrypted === false ? [] : [file.encrypt];
  host.serverPorts = (process) => ({
    loadAuthority: async () => ({
      // Nothing verifies it, but a new join token has its fingerprint.
      ca: rootCertificates[0]!,
      caKey: '',
      datacenter: config.datacenter,
      certificateTtlMs,
      initial: isFirst ? initialEnrollment(host, options) : null,
      issue: async () => certificateIssuedAt(process.wallMs()),
    }),
    ...serverPorts(process),
  });
  const { publicKey } = enrollingHost(host);
  system.tcp.certificates.set(host.host.site, {
    publicKey,
    isP256: true,
    isVerified: true,
    isServer,
    enrolledAs: name,
  });
}

function initialEnrollment(first: SystemHost, { services = {} }: EnrollmentOptions): Authority['initial'] {
  const token = { usesMax: null, expiresWallMs: wallStartMs + dayMs, description: '' };
  return {
    host: enrollingHost(first),
    caFingerprint: hashSecret('ca'),
    joinTokens: [
      ...(['client', 'server'] as const).map((role) => ({ ...token, role, secretHash: hashSecret(role) })),
      ...Object.entries(services).map(([node, patterns]) => ({
        ...token,
        role: 'client' as const,
        secretHash: hashSecret(node),
        services: patterns,
      })),
    ],
  };
}

export function enrollingHost({ name, isServer }: SystemHost): EnrollingHost {
  const [agent, dns, admin] = tokenPurposes.map((purpose) => hashSecret(tokenOf(name, purpose)));
  return {
    node: name,
    role: isServer ? 'server' : 'client',
    publicKey: Buffer.from(`key of ${name}`).toString('base64'),
    secretHashes: { agent: agent!, dns: dns!, admin: admin! },
  };
}
