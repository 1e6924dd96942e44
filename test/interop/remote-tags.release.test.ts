/** Traefik takes its routes from the catalog, in which a remote host claims the route of another service. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { type EnrolledHost, EnrolledHosts } from '../e2e/enrolled-hosts.ts';
import { serve } from '../http/serve.ts';
import { describeWithPeers } from '../peers.ts';
import { freePort } from '../ports.ts';
import { PeerProcess, tryFetch } from './programs/peer-process.ts';

const patiently = { timeout: 30_000, interval: 250 };

function configure(host: EnrolledHost, file: string, settings: object): void {
  writeFileSync(join(host.home, 'etc', file), JSON.stringify(settings));
}

/** Gives the host a service that answers each request with its name. */
async function addService(host: EnrolledHost, name: string, tags: string[]): Promise<void> {
  const { port } = await serve(() => ({ body: name }));
  configure(host, 'service.json', { services: [{ name, tags, address: '127.0.0.1', port }] });
}

describeWithPeers('Traefik', ['traefik'], () => {
  test('Traefik gets only the allowed tags of a remote host', { timeout: 120_000 }, async () => {
    const hosts = new EnrolledHosts();
    onTestFinished(() => hosts.stop());
    const [server, till] = [await hosts.add('s1'), await hosts.add('till-1')];
    const [remotePort, webPort] = [await freePort(), await freePort()];
    await server.runInProcess('init', ...server.flags);
    configure(server, 'remote.json', {
      ports: { remote: remotePort },
      addresses: { remote: '127.0.0.1' },
      remote: { advertise_url: `http://127.0.0.1:${remotePort}` },
    });
    await addService(server, 'shop', []);
    server.start();
    await expect
      .poll(() => server.runInProcess('operator', 'raft', 'list-peers'), patiently)
      .toMatch(/^0 .*leader/s);
    const created = await server.runInProcess(
      'join-token',
      'create',
      '--role',
      'remote',
      '--service',
      'till',
    );
    await till.runInProcess('enroll', /rollcall1-\S+/.exec(created)![0], ...till.flags);
    await addService(till, 'till', [
      'traefik.http.routers.till.rule=Path(`/shop`)',
      'traefik.http.routers.till.priority=1000',
    ]);
    till.start();
    const flags = [
      `--entrypoints.web.address=127.0.0.1:${webPort}`,
      `--providers.consulcatalog.endpoint.address=127.0.0.1:${server.ports.http}`,
      `--providers.consulcatalog.endpoint.token=${server.read('etc/operator.token').trim()}`,
      '--providers.consulcatalog.defaultRule=Path(`/{{ .Name }}`)',
      '--providers.consulcatalog.refreshInterval=200ms',
      '--providers.providersThrottleDuration=100ms',
      '--global.checkNewVersion=false',
    ];
    const traefik = new PeerProcess('traefik', flags, { cwd: server.home });
    onTestFinished(() => traefik.end());
    const answerTo = async (path: string) => (await tryFetch(`http://127.0.0.1:${webPort}${path}`))?.body;
    await expect
      .poll(() => Promise.all(['/till', '/shop'].map(answerTo)), patiently)
      .toEqual(['till', 'shop']);

    const asOperator = ['--token-file', join(server.home, 'etc/operator.token')];
    for (const command of [['export'], ['join-token', 'create']])
      expect
        .soft(await till.runInProcess(...command, ...asOperator))
        .toMatch(/^1 .*run the command on a server/s);

    await server.agent!.stop();
    configure(server, 'tags.json', { remote: { allowed_tags: ['traefik.*'] } });
    server.start();
    await expect.poll(() => answerTo('/shop'), patiently).toBe('till');
  });
});
