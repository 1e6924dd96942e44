/** Causes real faults, and expects the findings of `rollcall doctor`. */
import { randomBytes, randomUUID } from 'node:crypto';
import { chmod, mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest';
import type { Diagnosis } from '../../../proto/schema/doctor-finding.ts';
import { rollcall as runHere } from '../../agent/cli/harness.ts';
import { program } from '../../launcher/command.ts';
import { Host } from '../../launcher/host.ts';
import type { Program } from '../../launcher/program.ts';
import { describeWithPeers, libfaketime } from '../../peers.ts';
import { canCreateHosts, TestHost } from './test-host.ts';

const rollcall = [process.execPath, program];
const [key, otherKey] = [randomBytes(32).toString('base64'), randomBytes(32).toString('base64')];
const hosts: TestHost[] = [];
const agents: Program[] = [];
let folder: string;
let server: TestHost;

async function newHost(...links: number[]): Promise<TestHost> {
  const host = await TestHost.create(hosts[0]);
  hosts.push(host);
  for (const link of links) await server.link(host, link);
  return host;
}

async function config(settings: object): Promise<string[]> {
  const path = `${folder}/${randomUUID()}`;
  const defaults = { data_dir: path, encrypt: key, advertise_addr: '127.0.0.1', trust_network: true };
  await writeFile(`${path}.json`, JSON.stringify({ ...defaults, ...settings }), { mode: 0o600 });
  return ['--config', `${path}.json`];
}

/** `before` wraps the command. */
function startAgent(host: TestHost, flags: string[], before: string[] = []): Program {
  agents.push(new Host('agent', folder, { prefix: [...host.prefix, ...before] }).start(flags));
  return agents.at(-1)!;
}

function withClock(offset: string): string[] {
  return [
    'env',
    `LD_PRELOAD=${libfaketime}`,
    `FAKETIME=${offset}`,
    'FAKETIME_DONT_FAKE_MONOTONIC=1',
    'FAKETIME_FORCE_MONOTONIC_FIX=0',
  ];
}

/**
 * Repeats the command until it has all findings: an agent may still start, and a busy machine delays pings.
 */
async function expectFindings(
  host: TestHost,
  { before = [] as string[], flags = [] as string[] },
  ...findings: RegExp[]
) {
  let last = { exitCode: undefined as number | undefined, stdout: '' };
  const lines = async () => {
    const { exitCode, stdout, stderr } = await host.run([
      ...before,
      ...rollcall,
      'doctor',
      '--format',
      'json',
      ...flags,
    ]);
    last = { exitCode, stdout };
    if (stdout === '') return [stderr];
    return (JSON.parse(stdout) as Diagnosis).Findings.map(
      (each) => `${each.Status} ${each.Subject}: ${each.Message} ${each.Advice}`,
    );
  };
  await vi.waitFor(
    async () => {
      const text = (await lines()).join('\n');
      for (const finding of findings) expect(text).toMatch(new RegExp(finding, 'm'));
    },
    { timeout: 120_000, interval: 500 },
  );
  return last;
}

describeWithPeers('doctor', ['ip', 'nsenter', 'prlimit', 'faketime', 'strace'], () => {
  describe.runIf(canCreateHosts).concurrent('on hosts with faults', () => {
    let serverFlags: string[];

    beforeAll(async () => {
      folder = await mkdtemp(`${tmpdir()}/rollcall-doctor-`);
      server = await newHost();
      await newHost(1);
      serverFlags = await config({
        node_name: 'srv',
        server: true,
        bootstrap_expect: 1,
        advertise_addr: '10.99.1.1',
      });
      startAgent(server, serverFlags);
      await expectFindings(
        server,
        {},
        /^passing servers/,
        /^passing clock/,
        /^passing keys/,
        /^passing rights/,
      );
    });

    afterAll(async () => {
      await Promise.all(agents.map((agent) => agent.kill()));
      await Promise.all(hosts.map((host) => host.stop()));
      await rm(folder, { recursive: true, force: true });
    });

    test('blocked UDP, blocked TCP, a small MTU, wrong ports and an unknown name are told apart', async () => {
      const host = await newHost(2, 3, 4, 5, 6);
      await server.shell(`ip link set link3 mtu 1200
        ip rule add to 10.99.4.2 ipproto udp blackhole
        ip rule add to 10.99.5.2 ipproto tcp blackhole
        ip link set link6 down`);
      const links = [2, 3, 4, 5, 6].map((link) => `10.99.${link}.1`);
      const flags = await config({ retry_join: [...links, '10.99.2.1:8300', '10.99.2.1:9', 'srv.invalid'] });
      const { exitCode } = await expectFindings(
        host,
        { flags },
        /^passing network: .* reach 1 of 7/,
        /^critical network: Small UDP packets arrive.*10.99.3.1:8301.* MTU/,
        /^critical network: TCP works, but UDP.*10.99.4.1:8301/,
        /^critical network: UDP works, but TCP.*10.99.5.1:8301/,
        /^warning network: Neither TCP nor UDP.*10.99.6.1:8301/,
        /^critical network: The port is open.*10.99.2.1:8300/,
        /^warning network: Nothing listens.*10.99.2.1:9/,
        /^warning dns: .*srv.invalid cannot be resolved/,
      );
      expect(exitCode).toBe(1);
    });

    test('a running agent reports its own clock, keys and descriptor limit, and a blocked RPC port', async () => {
      const host = hosts[1]!;
      const flags = await config({
        node_name: 'web',
        data_dir: `${folder}/web`,
        advertise_addr: '10.99.1.2',
      });
      const first = startAgent(host, flags);
      await expectFindings(host, {}, /^critical servers: .*rollcall enroll TOKEN.*set retry_join/);
      await first.kill();
      // As on a host that was down while a key was removed.
      await mkdir(`${folder}/web/local`, { recursive: true });
      await writeFile(`${folder}/web/local/gossip.keyring`, JSON.stringify([key, otherKey]));
      startAgent(host, [...flags, '--join', '10.99.1.1'], ['prlimit', '--nofile=500', ...withClock('-95')]);
      const { stdout } = await expectFindings(
        host,
        {},
        /^critical clock: The clock is 9\d\.\d s behind/,
        /^warning keys: The gossip keys of srv differ/,
        /^warning descriptors: \d+ of 500/,
        /^passing network/,
      );
      expect(stdout).not.toContain(key);
      await host.shell('ip rule add ipproto tcp dport 8300 prohibit');
      await expectFindings(
        host,
        {},
        /^critical network: .*RPC port of srv/,
        /^critical servers: No server responds/,
      );
    });

    test('ports in use and a wrong or missing gossip key are reported', async () => {
      const retry_join = ['10.99.1.1'];
      await expectFindings(
        server,
        { flags: await config({ retry_join, encrypt: otherKey }) },
        /^critical ports: .*UDP 0.0.0.0:8301 \(ports.serf_lan\).*in use/,
        /^critical ports: .*TCP 127.0.0.1:8500 \(ports.http\).*in use/,
        /^critical network: The gossip key of this agent is rejected/,
      );
      await expectFindings(
        server,
        { flags: await config({ retry_join, encrypt: undefined }) },
        /^critical network: This agent has no gossip key/,
        /^warning keys: .*rollcall keygen/,
      );
      await expectFindings(
        server,
        { flags: serverFlags },
        /^skipped ports: An agent with this data_dir is running/,
      );
    });

    test('a server without a leader, without a key and with few free descriptors is reported', async () => {
      const host = await newHost();
      const flags = await config({ server: true, bootstrap_expect: 3, encrypt: undefined });
      const inherit = 'ulimit -n 1500; for i in {1..1200}; do exec {fd}</dev/null; done; exec "$@"';
      startAgent(host, flags, ['bash', '-c', inherit, 'bash']);
      await expectFindings(
        host,
        {},
        /^critical servers: .*no leader/,
        /^critical descriptors: 12\d\d of 1500/,
      );
      await expectFindings(
        host,
        { flags: await config({ retry_join: ['127.0.0.2'] }) },
        /^critical network: This agent has a gossip key, but there is none/,
      );
    });

    test('a slow, an almost full and a full disk are reported', async () => {
      const host = await newHost();
      const disk = `${folder}/disk`;
      await host.shell(`mkdir ${disk}; mount -t tmpfs -o size=2m none ${disk}`);
      const flags = await config({ data_dir: disk, server: true, bootstrap_expect: 1 });
      const slow =
        'env UV_USE_IO_URING=0 strace -f --seccomp-bpf -e trace=fdatasync -e inject=fdatasync:delay_exit=510000';
      await expectFindings(
        host,
        { flags, before: slow.split(' ') },
        /^critical disk: A flush .* takes/,
        /^warning disk: Only 2 MiB/,
      );
      await host.shell(`head -c 2M /dev/zero >${disk}/filler`);
      await expectFindings(host, { flags }, /^critical disk: .*the disk is full/);
    });

    test('wrong permissions and certificates are reported', async () => {
      const host = await newHost();
      const at = `${folder}/files`;
      for (const name of ['data', 'other']) await mkdir(`${at}/${name}`, { recursive: true });
      for (const dir of [at, `${at}/other`]) await runHere(['tls', 'ca', 'create', '--dir', dir]);
      const ca = ['--ca', `${at}/rollcall-agent-ca.pem`, '--key', `${at}/rollcall-agent-ca-key.pem`];
      await runHere(['tls', 'cert', 'create', '--client', '--days', '10', '--dir', at, ...ca]);
      const files = {
        ca_file: `${at}/other/rollcall-agent-ca.pem`,
        cert_file: `${at}/dc1-client-rollcall-0.pem`,
        key_file: `${at}/dc1-client-rollcall-0-key.pem`,
      };
      await chmod(files.key_file, 0o644);
      for (const name of ['data/meta.json', 'check.sh'])
        await writeFile(`${at}/${name}`, '', { mode: 0o400 });
      const flags = await config({
        data_dir: `${at}/data`,
        tls: { defaults: { ...files, verify_outgoing: true } },
        enable_local_script_checks: true,
        checks: [{ name: 'backup', args: [`${at}/check.sh`], interval: '1m' }],
      });
      await chmod(flags[1]!, 0o666);
      // In a user namespace without a mapping, permissions also apply to root.
      await expectFindings(
        host,
        { flags, before: ['unshare', '--user'] },
        /^critical rights: .*cannot write .*meta.json \(EACCES\)/,
        /^critical rights: The check backup .*chmod \+x/,
        /^warning rights: The private key/,
        /^warning rights: The configuration/,
        /^warning certificates: .*expires on/,
        /^critical certificates: .*is not signed by/,
      );
      await expectFindings(
        host,
        { flags, before: withClock('+11d') },
        /^critical certificates: .*expired on/,
      );
      await expectFindings(
        host,
        { flags, before: withClock('-1d') },
        /^critical certificates: .*not valid before/,
      );
    });
  });
});
