/** The packaged agent on a host with Debian's Docker and Podman, through a reboot and a power cut. */
import { expect } from 'vitest';
import { checksOf, eventLog, failuresIn, put, start } from '../cluster.ts';
import type { Outcome } from '../commands.ts';
import { importImage } from '../engines.ts';
import { install } from '../packages.ts';
import { Scenario } from '../scenario.ts';

const scenario = new Scenario('containers');
const { step } = scenario;
const host = scenario.host('single', { interfaces: { eth0: '10.20.0.11' }, hasEngines: true });

/** The steps start each run themselves, so that no run overlaps with a command. */
const timing = 'interval: 24h, timeout: 5m, start_period: 0s';
const checks = `
fleet_checks:
  - {id: docker, select: {meta: {role: docker}}, container: "*", ${timing}}
  - {id: podman, container: "*", container_socket: /run/rollcall-podman.sock, ${timing}}
`;
const failedJob = 'host-units:backup.service';
const lostContainers = ['docker:app', 'podman:app'];

step('builds, commands, a stop and a container that is not healthy yet cause no failure', async () => {
  await Promise.all([install(host), host.run(importImage)]);
  await host.write('/etc/systemd/system/backup.service', '[Service]\nType=oneshot\nExecStart=false\n');
  await host.write(
    '/etc/systemd/system/backup.timer',
    '[Timer]\nOnActiveSec=1d\n[Install]\nWantedBy=timers.target\n',
  );
  // The unit's command for a shutdown fails if no container runs.
  await host.write('/etc/systemd/system/podman-restart.service.d/stop.conf', '[Service]\nExecStop=\n');
  await host.run('systemctl enable --now backup.timer');
  // A slow machine must not make the packaged checks time out.
  await host.run(`sed -i '/^    interval:/a\\    timeout: 5m' /etc/rollcall.d/checks.yaml`);
  await host.write('/root/fleet.yaml', checks);
  const output = await host.run('sudo rollcall init --meta role=docker --allow containers', {
    user: 'admin',
  });
  expect(output).toMatch(/group docker.*rollcall-podman.socket.*can become root/s);
  await start(host);
  await expect.poll(() => host.run('rollcall apply /root/fleet.yaml')).toContain('unchanged');
  await expectFailing([]);
  await withEachEngine(`
    $E run -d --network=host --name app box serve
    $E run -d --network=host --name stopped box serve
    $E run -d --network=host --name slow --restart=always --health-cmd='exit 1' --health-interval=1h --health-start-period=1h box serve
    $E run --network=host box sh -c 'exit 1' || true`);
  await host.run(
    `printf 'FROM box\\nRUN exit 1' | docker build --network=host - 2>&1 | grep 'non-zero code'`,
  );
  await expectFailing([]);
  await withEachEngine('$E stop stopped');
  await expectFailing([]);
});

step('a reboot does not end the failure of a job, and containers that stay down are critical', async () => {
  await host.attempt('systemctl start backup');
  await expectFailing([failedJob]);
  // Podman 4.3.1 sometimes tries for 90 seconds to restart a container during a shutdown. The boot starts it
  // again.
  await host.run('podman stop slow');
  await host.reboot();
  await expectFailing([failedJob, ...lostContainers]);
});

step('the containers recover when they are started, and fail again after a power cut', async () => {
  await withEachEngine('$E start app');
  await expectFailing([failedJob]);
  await host.powerOff();
  await host.boot();
  await expectFailing([failedJob, ...lostContainers]);
});

step('nothing else has failed at any time', async () => {
  const events = (await eventLog(host)).filter(({ Check }) => isWatched(Check ?? ''));
  const failed = new Set(failuresIn(events).map((line) => line.split(' ')[2]));
  expect(failed).toEqual(new Set([failedJob, ...lostContainers]));
});

step('the check does not start a stopped Docker', async () => {
  await host.run('systemctl stop docker');
  await expect.poll(async () => (await runCheck('docker')).output).toContain('docker.service was stopped');
  expect(await host.run('systemctl is-active docker.socket docker.service')).toBe('active\ninactive');
});

step('--allow none takes the access to both engines away', async () => {
  expect(await host.run('rollcall enroll --allow none')).toContain('sudo systemctl restart rollcall');
  expect(await host.run('id --groups --name rollcall')).toBe('rollcall');
  await host.run('test ! -e /run/rollcall-podman.sock');
});

async function withEachEngine(script: string): Promise<void> {
  await Promise.all(['docker', 'podman'].map((engine) => host.run(`E=${engine}\n${script}`)));
}

/** The other checks of the package measure the machine that runs the tests. */
function isWatched(id: string): boolean {
  return /^(docker|podman|host-units|host-disks)/.test(id);
}

function runCheck(id: string): Promise<Outcome> {
  return put(host, `/v1/agent/check/run/${id}`);
}

async function expectFailing(ids: readonly string[]): Promise<void> {
  const failing = async () => {
    for (const { exitCode, output } of await Promise.all(['docker', 'podman', 'host-units'].map(runCheck)))
      expect(exitCode, output).toBe(0);
    const statuses = Object.entries(await checksOf(host, host.name));
    expect(statuses.map(([id]) => id)).toContain('podman');
    return Object.fromEntries(statuses.filter(([id, status]) => isWatched(id) && status !== 'passing'));
  };
  await expect
    .poll(failing, { interval: 2_000 })
    .toEqual(Object.fromEntries(ids.map((id) => [id, 'critical'])));
}
