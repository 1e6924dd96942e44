/** `rollcall repair` and its unit, with services that systemd, scripts and people start. */
import { expect } from 'vitest';
import { checksOf, enroll, eventLog, init, waitUntilHealthy } from '../cluster.ts';
import { documentedCommand, follow } from '../documents.ts';
import { importImage } from '../engines.ts';
import { install, previousRelease } from '../packages.ts';
import { Scenario } from '../scenario.ts';

const scenario = new Scenario('repair');
const { step } = scenario;
const server = scenario.host('server-1', { interfaces: { eth0: '10.20.0.11' } });
const web = scenario.host('web-1', { interfaces: { eth0: '10.20.0.21' }, hasEngines: true });

const ports = {
  daemon: 8081,
  foreground: 8082,
  hung: 8083,
  limited: 8084,
  slow: 8085,
  loop: 8086,
  absent: 8087,
  cart: 8088,
  orphan: 8089,
  box: 8090,
};
type Name = keyof typeof ports;

/** It logs each request, and answers none once its output is a closed pipe. */
const app = (name: Name) => `python3 -m http.server --directory /srv ${ports[name]}`;
const pidOf = (name: Name) =>
  web.run(`ss -Hltnp sport = ${ports[name]} | grep -o 'pid=[0-9]*' | cut -c5- || true`);
const answers = (name: Name) =>
  expect.poll(() => web.run(`curl --fail --silent http://127.0.0.1:${ports[name]}/`)).toContain('html');
const logOf = (unit: string) => web.journal(`--unit=${unit}`);
const stepsOf = async (name: Name) =>
  (await eventLog(server)).flatMap(({ Kind, Check, Output }) =>
    Kind.startsWith('repair.') && Check === name ? Output : [],
  );

async function addUnit(name: Name, lines: string): Promise<void> {
  await web.write(`/etc/systemd/system/${name}.service`, lines);
  await web.run(`systemctl daemon-reload; systemctl start ${name}`);
}

step('a server, and a host with the previous release whose repair has started a daemon', async () => {
  await Promise.all([install(server), install(web, 'deb', previousRelease())]);
  await enroll(web, (await init(server)).tokens.client);
  await waitUntilHealthy([server], [web]);
  const checks = Object.entries(ports).map(([id, port]) => ({
    ...{ id, http: `http://127.0.0.1:${port}/`, interval: '1s', affects_discovery: false },
    start_period: id === 'slow' ? '40s' : '5s',
    ...(id === 'cart' && { depends_on: [{ service: 'db' }] }),
  }));
  await web.write('/etc/rollcall.d/apps.yaml', JSON.stringify({ checks }));
  await web.write('/opt/restart', `#!/bin/sh\nsetsid ${app('daemon')} &\n`, '755');
  await web.write(
    '/etc/systemd/system/rollcall-repair@daemon.service.d/command.conf',
    '[Service]\nEnvironment=COMMAND=/opt/restart\n',
  );
  await web.run('rollcall reload; systemctl daemon-reload; systemctl enable --now rollcall-repair@daemon');
  await answers('daemon');
});

step('that daemon survives the upgrade', async () => {
  const pid = await pidOf('daemon');
  await install(web);
  await expect.poll(() => logOf('rollcall-repair@daemon')).toMatch(/watching.*watching/s);
  await answers('daemon');
  expect(await pidOf('daemon')).toBe(pid);
});

step('a new daemon survives whatever happens to the agent and to the repair', async () => {
  await web.run(`kill ${await pidOf('daemon')}`);
  await expect.poll(() => stepsOf('daemon')).toHaveLength(4);
  const pid = (await pidOf('daemon')).trim();
  expect(await web.run(`cat /proc/${pid}/cgroup`)).toContain('.scope');
  await web.run('systemctl kill --signal=KILL rollcall-repair@daemon; systemctl restart rollcall');
  await web.run('systemctl kill --signal=KILL rollcall; dpkg --install /home/admin/rollcall_*.deb');
  await web.run('systemctl start rollcall; systemctl stop rollcall-repair@daemon');
  await answers('daemon');
  expect((await pidOf('daemon')).trim()).toBe(pid);
});

step('after SIGKILL for the repair, its timeout kills a hung command and spares a service', async () => {
  const commands = { hung: "sh -c 'echo waiting for a lock; sleep 1500'", foreground: app('foreground') };
  await Promise.all(
    (['hung', 'foreground'] as const).map(async (name) => {
      const repair = `rollcall repair ${name} --at-most 1/1h --timeout 10s -- ${commands[name]}`;
      await web.run(`systemd-run --unit=own-${name} --property=Restart=always ${repair}`);
      await expect
        .poll(() => web.run("pgrep -f '^(sleep 1500|python3.*8082)' -a"))
        .toContain(name === 'hung' ? 'sleep' : '8082');
      await web.run(`systemctl kill --signal=KILL own-${name}`);
      await expect.poll(() => stepsOf(name)).toHaveLength(2);
    }),
  );
  expect((await stepsOf('hung'))[1]).toBe(
    'the command was killed after 10 s, and the check still fails; output: waiting for a lock',
  );
  await expect.poll(() => web.run('pgrep -x sleep || true')).toBe('');
  expect((await stepsOf('foreground'))[1]).toContain('is left running, and the check works again');
  await web.run('systemctl stop own-hung own-foreground');
  await answers('foreground');
});

step(
  'after SIGKILL for all processes of a repair, the next one kills the command at its timeout',
  async () => {
    const repair = 'rollcall repair orphan --at-most 1/1h --timeout 10s -- sleep 1600';
    await web.run(`systemd-run --unit=own-orphan --property=Restart=always ${repair}`);
    const command = async () => (await web.run('pgrep -x sleep || true')).trim();
    await expect.poll(command).not.toBe('');
    const pid = await command();
    const others = `grep -vx ${pid} /sys/fs/cgroup$(sed -n 's/^0:://p' /proc/${pid}/cgroup)/cgroup.procs`;
    await web.run(`kill -KILL $(${others}) || true; systemctl kill --signal=KILL own-orphan`);
    await expect.poll(() => logOf('own-orphan')).toContain('killed the command of an interrupted attempt');
    await expect.poll(command).toBe('');
    await expect
      .poll(() => stepsOf('orphan'))
      .toEqual(['attempt 1 of 1 in 1 h', 'the command was killed after 10 s, and the check still fails']);
    await web.run('systemctl stop own-orphan');
  },
);

step('each attempt ends although the agent is killed, and says why the command has failed', async () => {
  await web.run('systemctl enable --now rollcall-repair@absent');
  await expect.poll(() => logOf('rollcall-repair@absent')).toContain('attempt 1');
  await web.run('systemctl kill --signal=KILL rollcall');
  await expect.poll(() => checksOf(server, 'web-1')).toMatchObject({ 'absent:repair': 'critical' });
  const ended = expect.stringMatching(/exited with code 5, .*Unit absent\.service not found/);
  expect(await stepsOf('absent')).toEqual(
    [1, 2, 3].flatMap((count) => [`attempt ${count} of 3 in 15 min`, ended]),
  );
  expect(await logOf('rollcall-repair@absent')).toContain('absent: the command exited with code 5');
});

step('a unit that systemd has given up is started, and a crash loop gets its attempts', async () => {
  const crashing = (name: Name) =>
    `[Service]\nRestart=always\nExecStart=sh -c 'sleep 1; test -e /${name}.fixed && exec ${app(name)}'\n`;
  await addUnit('limited', `[Unit]\nStartLimitIntervalSec=1h\nStartLimitBurst=2\n${crashing('limited')}`);
  await addUnit('loop', `[Unit]\nStartLimitIntervalSec=0\n${crashing('loop')}`);
  await expect.poll(() => web.run('systemctl is-failed limited || true')).toContain('failed');
  await web.run('touch /limited.fixed; ! systemctl restart limited');
  await web.run('systemctl enable --now rollcall-repair@limited rollcall-repair@loop');
  await expect
    .poll(() => stepsOf('limited'))
    .toEqual(['attempt 1 of 3 in 15 min', 'the command succeeded, and the check works again']);
  await expect.poll(() => checksOf(server, 'web-1')).toMatchObject({ 'loop:repair': 'critical' });
  expect(await logOf('rollcall-repair@loop')).toContain('because the service has just been started');
  await web.run('systemctl stop loop rollcall-repair@loop');
});

step('a service that a person restarts may finish its start', async () => {
  await addUnit('slow', `[Service]\nExecStart=sh -c 'sleep 8; exec ${app('slow')}'\n`);
  await expect.poll(() => checksOf(server, 'web-1')).toMatchObject({ slow: 'passing' });
  await web.run('systemctl enable --now rollcall-repair@slow');
  await expect.poll(() => logOf('rollcall-repair@slow')).toContain('watching');
  await web.run('systemctl restart slow');
  await expect
    .poll(() => logOf('rollcall-repair@slow'))
    .toContain('because the service has just been started');
  await expect.poll(() => checksOf(server, 'web-1')).toMatchObject({ slow: 'passing' });
  expect(await stepsOf('slow')).toEqual([]);
});

step('a repair waits for a parent on another host, and a wrong id names its remedy', async () => {
  await server.write(
    '/etc/rollcall.d/db.yaml',
    'services: [{name: db, check: {tcp: "127.0.0.1:5432", interval: 1s}}]\n',
  );
  await server.run('rollcall reload');
  await expect.poll(() => checksOf(server, 'server-1')).toMatchObject({ 'service:db': 'critical' });
  await web.run('systemctl enable --now rollcall-repair@cart rollcall-repair@wiki');
  await expect.poll(() => logOf('rollcall-repair@cart')).toContain('waiting while service db is down');
  expect(await stepsOf('cart')).toEqual([]);
  await expect.poll(() => logOf('rollcall-repair@wiki')).toMatch(/Its checks are: .*cart.*CHECK=/s);
  expect(await logOf('rollcall-repair@wiki')).not.toContain('watching');
});

step('the units of the guide to Monit find their checks', async () => {
  const guide = 'docs/how-to/moving-from-blackbox-exporter-and-monit.md';
  await web.write('/usr/local/bin/check-queue', '#!/bin/sh\n', '755');
  await follow(web, guide, '1. Write the checks');
  await web.run(documentedCommand(guide, '2. Hand over the restarts', /systemctl enable/), { user: 'admin' });
  await expect.poll(() => logOf('rollcall-repair@redis-server')).toContain('watching');
  await expect.poll(() => logOf('rollcall-repair@shop')).toContain('waiting while service redis is down');
});

step('a container that Podman has restarted keeps its monitor when a unit of the repair stops', async () => {
  await web.run(importImage);
  await web.run(
    'podman run --detach --network=host --name box box /bin/busybox httpd -f -p 8090; podman stop --time=0 box',
  );
  await web.run('systemd-run --unit=own-box rollcall repair box --at-most 1/1h -- podman restart box');
  await expect.poll(() => stepsOf('box')).toEqual([expect.any(String), expect.stringContaining('succeeded')]);
  await web.run('systemctl stop own-box');
  const monitor = (await web.run("podman inspect --format '{{.State.ConmonPid}}' box")).trim();
  expect(await web.run(`cat /proc/${monitor}/comm`)).toContain('conmon');
  await web.run('podman rm --force --time=0 box');
});
