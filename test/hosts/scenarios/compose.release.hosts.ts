/** The guide to `examples/compose/`: Docker builds the image and runs the server, and Podman runs an agent. */
import { copyFileSync, cpSync } from 'node:fs';
import { expect } from 'vitest';
import { root } from '../../docs/documents.ts';
import { HttpServer } from '../../http/server.ts';
import { run } from '../commands.ts';
import { documentedBlock } from '../documents.ts';
import type { Host } from '../host.ts';
import { copyPackage, currentRelease } from '../packages.ts';
import { Scenario } from '../scenario.ts';

const scenario = new Scenario('compose');
const { step } = scenario;
const server = scenario.host('nas', { interfaces: { eth0: '10.20.0.11' }, hasEngines: true });
const web = scenario.host('web-1', { interfaces: { eth0: '10.20.0.21' }, hasEngines: true });

const documented = (heading: string, language = 'sh') =>
  documentedBlock('docs/how-to/run-in-a-container.md', heading, language);
const rollcall = (command: string) =>
  server.attempt(`docker exec rollcall rollcall ${command}`).then(({ output }) => output);
const bothAlive = /^nas .* alive .*\nweb-1 .* alive /m;

function inExample(host: Host, script: string): Promise<string> {
  const engine = host === web ? 'export DOCKER_HOST=unix:///run/podman/podman.sock' : '';
  return host.run(`cd examples/compose\n${engine}\n${script}`);
}

step('the hosts get Compose, the example and a base image', async () => {
  for (const host of [server, web]) {
    cpSync(await run(['which', 'docker-compose']), `${host.disk}/root/.docker/cli-plugins/docker-compose`, {
      dereference: true,
    });
    for (const path of ['examples/compose', 'agent/package/Containerfile'])
      cpSync(root + path, `${host.disk}/root/${path}`, { recursive: true });
    // The driver vfs would copy the whole image for each container, and overlay needs another file system.
    await host.run(`
      chmod -R a+rX examples
      systemctl stop docker
      for name in docker containers; do mount --mkdir -t tmpfs -o size=4g tmpfs /var/lib/$name; done
      sed -i s/vfs/overlay2/ /etc/docker/daemon.json
      sed -i s/vfs/overlay/ /etc/containers/storage.conf`);
  }
  await copyPackage(server, currentRelease);
  await run(['tar', '-C', process.env.ROLLCALL_HOSTS_SYSTEM!, '-cf', `${server.disk}/srv/base.tar`, '.']);
  // The Docker of a test host has no bridge.
  await server.run(`
    echo 'services: {rollcall: {build: {network: none}}}' >examples/compose/compose.override.yaml
    install -D -t dist/package /home/admin/*.deb
    docker import /srv/base.tar debian:bookworm-slim
    systemd-run --unit=backup false`);
});

step('the server watches its host, and its page accepts the token', async () => {
  // Without Buildx, `docker build` and Compose 5 use the old builder. Compose 2 would use its own BuildKit.
  await inExample(server, `export DOCKER_BUILDKIT=0\n${documented('Start the server')}`);
  expect(await server.run('docker save rollcall | tar -xO --wildcards "*/layer.tar" | tar -ti')).not.toMatch(
    /rollcall_.*\.deb/,
  );
  await expect.poll(() => rollcall('checks')).toContain('host-units:backup.service');
  const token = await server.run(documented('Open the web page'));
  expect(await server.run('docker logs rollcall 2>&1')).not.toContain(token);
  expect(await server.run('curl -fsSL 127.0.0.1:8500/ui')).toContain('<html');
  expect(
    await server.run(`curl -fsS -H 'X-Consul-Token: ${token}' 127.0.0.1:8500/v1/acl/token/self`),
  ).toContain('Operator token of nas');
  expect((await web.attempt('curl -sS 10.20.0.11:8500/ui')).output).toContain('Failed to connect');
});

step('Slack gets the test message and the failed unit, and an acknowledgement names the token', async () => {
  const slack = new HttpServer(() => ({ body: 'ok' }));
  const messages = () => slack.bodies().join();
  await scenario.router.listen(slack, 80);
  const file = documented('Get a message in Slack', 'yaml apply');
  await server.write(
    '/root/examples/compose/notify.yaml',
    file.replace('https://hooks.slack.com', 'http://hooks.example.com'),
  );
  expect(await rollcall('apply - <examples/compose/notify.yaml')).toContain('add -i');
  await inExample(server, documented('Get a message in Slack'));
  expect(messages()).toContain('Operator token of nas');
  await expect.poll(messages).toContain('backup.service');
  expect(await rollcall('ack nas/host-units:backup.service')).toContain(
    'acknowledged by Operator token of nas',
  );
});

step('the commented lines of the example watch the containers', async () => {
  await inExample(
    server,
    `sed -i '/^# checks:/,+1 s/^# //' server.d/server.yaml
    sed -i "s/# group_add/group_add/; s/GROUP_ID/$(stat -c %g /var/run/docker.sock)/" compose.yaml
    ${documented('Watch the other containers')}`,
  );
  await expect.poll(() => rollcall('check run containers')).toMatch(/passing.*1 container/s);
});

step('an upgrade runs the new package', async () => {
  await server.run(`
    dpkg-deb --raw-extract dist/package/*.deb /srv/next
    echo next >/srv/next/usr/lib/rollcall/marker
    dpkg-deb -Znone --build /srv/next dist/package/*.deb
    rm -r /srv/next`);
  await inExample(server, documented('Upgrade'));
  expect(await server.run('docker exec rollcall cat /usr/lib/rollcall/marker')).toBe('next');
  await expect.poll(() => rollcall('checks')).toContain('host-units:backup.service');
});

step('an agent enrolls, and a new container keeps its name without a valid token', async () => {
  await server.run('docker save rollcall >/srv/image.tar');
  copyFileSync(`${server.disk}/srv/image.tar`, `${web.disk}/srv/image.tar`);
  const token = await server.run('docker exec rollcall rollcall join-token create');
  await web.run(
    'podman load --input /srv/image.tar; podman tag rollcall docker.io/library/rollcall; systemctl start podman.socket',
  );
  await inExample(web, documented('Add a host').replace('=TOKEN', `=${token}`));
  await expect.poll(() => rollcall('checks --node web-1')).toContain('host-disks');
  await inExample(web, 'docker compose --file agent.yaml down; echo renamed >/etc/hostname');
  await inExample(web, documented('Add a host'));
  await expect.poll(() => web.run('podman exec rollcall rollcall members')).toMatch(bothAlive);
});

step('a backup restores the server into a new volume', async () => {
  await inExample(server, documented('Back up the server'));
  await inExample(server, 'docker compose down --volumes');
  await inExample(server, documented('Restore the server'));
  await expect.poll(() => rollcall('members')).toMatch(bothAlive);
});
