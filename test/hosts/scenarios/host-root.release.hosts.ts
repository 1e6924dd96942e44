/** The container image in Podman, watching a host with systemd and Docker through `host_root`. */
import { expect } from 'vitest';
import { read } from '../../docs/documents.ts';
import { checksOf, put } from '../cluster.ts';
import { run } from '../commands.ts';
import { importImage } from '../engines.ts';
import { copyPackage, currentRelease } from '../packages.ts';
import { Scenario } from '../scenario.ts';

const scenario = new Scenario('host-root');
const { step } = scenario;
const host = scenario.host('nas', { interfaces: { eth0: '10.20.0.11' }, hasEngines: true });

const podmanRun =
  'podman run --cap-drop=all --security-opt=no-new-privileges --read-only --volume /srv/config:/etc/rollcall.d:ro';
const withoutMount = '--env ROLLCALL_HOST_ROOT=/host --user 65534:10001';
const documented = /`(--volume \/:.*?)`/.exec(read('docs/reference/packages.md'))![1]!;
const timing = 'interval: 24h, timeout: 1m, start_period: 0s, affects_discovery: false';
const config = `
server: true
bootstrap_expect: 1
trust_network: true
checks:
  - {id: root, disk: /, ${timing}}
  - {id: data, disk: /srv/link, ${timing}}
  - {id: dump, file_age: /srv/link/dump, critical: 1h, ${timing}}
  - {id: journald, process: /lib/systemd/systemd-journald, ${timing}}
  - {id: dbus, os_service: dbus, ${timing}}
  - {id: docker, container: "*", ${timing}}
`;
const problems = {
  'host-disks:/backup': 'critical',
  'host-units:backup.service': 'critical',
};

step('the image is built without a network', async () => {
  await copyPackage(host, currentRelease);
  await host.write('/home/admin/Containerfile', read('agent/package/Containerfile'));
  await host.write('/srv/config/agent.yaml', config);
  await run(['tar', '-C', process.env.ROLLCALL_HOSTS_SYSTEM!, '-cf', `${host.disk}/srv/base.tar`, '.']);
  // The driver vfs would copy the whole image for each container, and overlay needs another file system.
  await host.run(`
    rm -rf /var/lib/containers /run/containers
    mount --mkdir -t tmpfs -o size=2g tmpfs /var/lib/containers
    sed -i s/vfs/overlay/ /etc/containers/storage.conf
    ${importImage}
    podman import /srv/base.tar base
    podman build --layers=false --isolation=chroot --build-arg BASE=base --tag rollcall /home/admin`);
});

step('the default checks find a failed unit and a missing disk, under the names of the host', async () => {
  await host.run(`
    echo '/dev/sdz /backup ext4 nofail' >>/etc/fstab
    docker run -d --network=host --name app box serve
    printf '[Service]\\nType=oneshot\\nExecStart=false\\n' >/etc/systemd/system/backup.service
    systemctl start backup || true`);
  await startAgent(`${documented} --hostname box --group-add $(stat -c %g /run/docker.sock)`);
  await expectStatuses({ ...problems, journald: 'passing', dbus: 'passing', docker: 'passing' });
  expect(await outputOf('root')).toContain('of 4.0 GiB');
  expect(await outputOf('docker')).toMatch(/1 container.* at \/var\/run\/docker.sock/);
  expect(await host.run('podman logs agent')).not.toContain('cannot make');
  expect((await host.attempt('podman exec agent rollcall doctor')).output).toContain('visible at /host');
});

step('a later mount is followed through an absolute link, also when it becomes read-only', async () => {
  await host.run('mount --mkdir -t tmpfs -o size=8m tmpfs /data; ln -s /data /srv/link; touch /data/dump');
  await expectStatuses({ data: 'passing', dump: 'passing' });
  expect(await outputOf('data')).toContain('of 8.0 MiB');
  await host.run('mount -o remount,bind,ro /data');
  expect(await outputOf('data')).toContain('has become read-only');
  await host.run('umount /data');
  expect(await outputOf('data')).toContain('nothing is mounted at /data');
});

step('a mount that does not reach the container is not measured', async () => {
  await host.run(`
    mount --mkdir -t tmpfs tmpfs /private; mount --make-private /private
    mount --mkdir -t tmpfs tmpfs /private/disk; ln -sfn /private/disk /srv/link`);
  expect(await outputOf('data')).toContain('another file system');
});

step('without the mount, the checks warn and the problems stay open', async () => {
  await startAgent(`${withoutMount} --hostname nas`);
  await expectStatuses({ ...problems, 'host-disks': 'warning', 'host-units': 'warning', docker: 'warning' });
});

step('`check test` names each missing option', async () => {
  const cases = [
    [documented.replace(',rslave', ''), 'root', /warning.*does not follow.*rslave/s],
    [`${withoutMount} --volume /mnt:/host`, 'journald', /warning.*is not the root of the host/s],
    [`${documented} --user 10001`, 'host-units', /warning.*--user 65534:10001/s],
    [documented, 'docker', /warning.*--group-add \d+/s],
    [`${documented} --pid host`, 'host-units', /backup.service/],
    ...['root', 'dbus', 'journald'].map((id) => ['', id, /warning.*host_root is not set/s] as const),
  ] as const;
  for (const [options, id, expected] of cases) expect.soft(await testCheck(options, id)).toMatch(expected);
});

step('a host without D-Bus is a warning, and so is a host whose systemd is hidden', async () => {
  await host.run('mv /run/dbus /run/dbus.away');
  expect(await testCheck(documented, 'host-units')).toMatch(/warning.*start D-Bus/s);
  const hidden = `${documented} --volume /mnt:/host/run/systemd`;
  expect(await testCheck(hidden, 'host-units')).toMatch(/warning.*the host runs systemd/s);
});

async function startAgent(options: string): Promise<void> {
  await host.run(
    `${podmanRun} -d --replace --name agent --volume data:/var/lib/rollcall ${options} rollcall`,
  );
}

async function testCheck(options: string, id: string): Promise<string> {
  return (await host.attempt(`${podmanRun} --rm ${options} rollcall check test /etc/rollcall.d#${id}`))
    .output;
}

async function outputOf(id: string): Promise<string> {
  return (await put(host, `/v1/agent/check/run/${id}`)).output;
}

async function expectStatuses(expected: Record<string, string>): Promise<void> {
  const statuses = async () => {
    for (const id of Object.keys(expected)) await outputOf(id.split(':')[0]!);
    return checksOf(host, host.name);
  };
  await expect.poll(statuses).toMatchObject(expected);
}
