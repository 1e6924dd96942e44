/**
 * Runs this version with the files that each release has written (`npm run fixtures`), and checks that
 * nothing is lost. The files in `1.4.0-from-1.3` are from a cluster that began with 1.3.0 and had open problems.
 * It was then upgraded to 1.4.0 (`not-finalized.*`), was finalized (`old-entries.*`), and took a Raft snapshot.
 */
import { execFileSync } from 'node:child_process';
import { createPrivateKey, X509Certificate } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { issueNodeCertificate } from '../../agent/link/enrollment/x509.ts';
import { programVersion } from '../../proto/version.ts';
import { contentOf, type Expected, eventsOf, request } from '../formats/fixture-cluster.ts';
import { ownRelease, pathIn, releasesWith } from '../formats/releases.ts';
import { firstPort } from '../ports.ts';
import { type EnrolledHost, EnrolledHosts } from './enrolled-hosts.ts';

const releases = releasesWith('expected.json');
let hosts: EnrolledHosts;
beforeEach(() => {
  hosts = new EnrolledHosts();
});
afterEach(() => hosts.stop());

// A prerelease needs no fixtures. The test is left out and not skipped, because a skipped test fails CI.
if (programVersion === ownRelease)
  test('this release has fixtures (if not: npm run fixtures)', () => {
    expect(releases).toContain(ownRelease);
  });

describe.each(releases)('the files of release %s', (release) => {
  const expected: Expected = JSON.parse(readFileSync(pathIn(release, 'expected.json'), 'utf8'));

  /** Unpacks both hosts, and gives them the folders and ports of this test. */
  async function unpack(): Promise<Record<'server' | 'client', EnrolledHost>> {
    const now = { server: await hosts.add('server'), client: await hosts.add('client') };
    const replacements = (['server', 'client'] as const).flatMap((name) => {
      const { home, ports } = expected.hosts[name];
      const ofPorts = (['http', 'serf', 'server', 'dns'] as const).map(
        (kind) => [`${ports[kind]}`, `${now[name].ports[kind]}`] as const,
      );
      return [[home, now[name].home] as const, ...ofPorts];
    });
    const newText = new Map(replacements);
    const oldText = new RegExp(`(?<!\\w)(${[...newText.keys()].join('|')})\\b`, 'g');
    for (const host of Object.values(now)) {
      mkdirSync(host.home);
      execFileSync('tar', [
        '-xzf',
        pathIn(release, `${host.name}.tar.gz`),
        '-C',
        host.home,
        '--no-same-owner',
      ]);
      for (const file of ['etc/enrollment.yaml', 'data/enrollment/servers'].filter((each) =>
        existsSync(`${host.home}/${each}`),
      ))
        writeFileSync(
          `${host.home}/${file}`,
          host.read(file).replace(oldText, (text) => newText.get(text)!),
        );
    }
    // The events of a fixture may be years old.
    writeFileSync(`${now.server.home}/etc/retention.yaml`, 'event_log: { max_age: 876000h }\n');
    await renewCertificate(now.client, now.server);
    return now;
  }

  test('they name no port that another test can get', () => {
    const named = Object.values(expected.hosts).flatMap(({ ports }) => Object.values(ports));
    expect(Math.max(...named)).toBeLessThan(firstPort);
  });

  test('a server and a client agent continue with their data directories', async () => {
    const { server, client } = await unpack();
    server.start();
    await expect.poll(() => contentOf(server)).toMatchObject(expected.content);
    expect((await eventsOf(server)).slice(0, expected.events.length)).toEqual(expected.events);

    client.start();
    await expect
      .poll(() => eventsOf(server))
      .toContainEqual(
        expect.objectContaining({ Node: 'client', To: 'critical', Output: 'only-in-the-journal' }),
      );
    expect(await request(client, 'GET', 'agent/checks')).toMatchObject({
      orders: { Status: 'passing' },
      'disk-2': {},
    });
    expect(`${server.log()}\n${client.log()}`).not.toMatch(/corrupt|damaged|unreadable/);

    const token = ['--token-file', `${server.home}/etc/operator.token`];
    expect(await server.runInProcess('operator', 'finalize-upgrade', ...token)).toMatch(/^0 /);
    await expect.poll(() => request(server, 'GET', 'status/upgrade')).toEqual({ Finalized: true });
    expect(await contentOf(server)).toMatchObject(expected.content);
  });

  test('a new host restores the backup', async () => {
    const server = await hosts.add('new-server');
    expect(await server.runInProcess('restore', pathIn(release, 'server.backup'), ...server.flags)).toMatch(
      /^0 /,
    );
    server.start();
    await expect.poll(() => contentOf(server)).toMatchObject(expected.content);
    await expect.poll(() => request(server, 'GET', 'status/upgrade')).toEqual({ Finalized: true });
  });

  test('a new cluster restores the snapshot', async () => {
    const server = await hosts.add('new-server');
    expect(await server.runInProcess('init', ...server.flags)).toMatch(/^0 /);
    server.start();
    await expect.poll(() => server.runInProcess('operator', 'raft', 'list-peers')).toContain('leader');
    expect(await server.runInProcess('snapshot', 'restore', pathIn(release, 'snapshot.snap'))).toMatch(/^0 /);
    expect(await contentOf(server)).toMatchObject(expected.content);
  });
});

describe('a cluster that began with 1.3', () => {
  const fixture = (file: string) => pathIn('1.4.0-from-1.3', file);
  const advice = /too old .* rollcall 1\.4, .*finalize-upgrade.* restore that backup .* Nothing was changed/;
  const checksums = ({ home }: EnrolledHost) =>
    execFileSync('sh', ['-c', 'find . | sort; find . -type f -exec sha256sum {} + | sort'], {
      cwd: home,
    }).toString();

  test.each(['not-finalized', 'old-entries'])(
    'a server refuses %s.tar.gz, and changes nothing',
    async (name) => {
      const server = await hosts.add('server');
      mkdirSync(server.home);
      execFileSync('tar', ['-xzf', fixture(`${name}.tar.gz`), '-C', server.home, '--no-same-owner']);
      const { home } = JSON.parse(readFileSync(fixture('expected.json'), 'utf8')).hosts.server;
      const config = 'etc/enrollment.yaml';
      writeFileSync(`${server.home}/${config}`, server.read(config).replaceAll(home, server.home));
      const before = checksums(server);
      expect(await server.start().ended).toBe(78);
      expect(server.log()).toMatch(advice);
      expect(await server.runInProcess('validate', `${server.home}/etc`)).toMatch(advice);
      expect(checksums(server)).toBe(before);
    },
  );

  test('a backup or snapshot from before the finalization is refused', async () => {
    const server = await hosts.add('new-server');
    const restored = await server.runInProcess('restore', fixture('not-finalized.backup'), ...server.flags);
    expect(restored).toMatch(advice);
    expect(existsSync(server.home)).toBe(false);
    expect(await server.runInProcess('snapshot', 'restore', fixture('not-finalized.snap'))).toMatch(advice);
  });

  test('the backup of a server with old entries is restored, with its open problems', async () => {
    const server = await hosts.add('new-server');
    expect(await server.run('restore', fixture('old-entries.backup'), ...server.flags)).toMatch(/^0 /);
    server.start();
    const { content }: Expected = JSON.parse(readFileSync(fixture('expected.json'), 'utf8'));
    await expect.poll(() => contentOf(server)).toMatchObject(content);
    expect(await server.runInProcess('problems')).toContain('nas/raid');
  });
});

/**
 * The certificate in a fixture expires after 90 days. A server signs a new one for itself, but a client agent
 * cannot.
 */
async function renewCertificate(client: EnrolledHost, server: EnrolledHost): Promise<void> {
  const ca = {
    cert: new X509Certificate(server.read('data/enrollment/ca.pem')),
    key: createPrivateKey(server.read('data/enrollment/ca-key.pem')),
  };
  const old = new X509Certificate(client.read('data/enrollment/cert.pem'));
  const publicKey = old.publicKey.export({ type: 'spki', format: 'der' }).toString('base64');
  const options = {
    node: client.name,
    role: 'client',
    datacenter: 'dc1',
    publicKey,
    ttlMs: 86_400_000,
  } as const;
  writeFileSync(`${client.home}/data/enrollment/cert.pem`, await issueNodeCertificate(ca, options));
}
