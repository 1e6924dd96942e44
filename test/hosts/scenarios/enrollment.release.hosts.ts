/**
 * Mistakes during the setup show when they are made, and an enrolled host finds its way back after it has
 * missed a new gossip key.
 */
import { expect } from 'vitest';
import { enroll, get, init, type JoinTokens, start, waitUntilHealthy } from '../cluster.ts';
import { documentedBlock, follow } from '../documents.ts';
import { install } from '../packages.ts';
import { Scenario } from '../scenario.ts';

const scenario = new Scenario('enrollment');
const { step } = scenario;
const server = scenario.host('server-1', { interfaces: { eth0: '10.20.0.11' } });
const web = scenario.host('web-1', { interfaces: { eth0: '10.20.0.21' } });
let tokens: JoinTokens;

/** Reports `pass` or `fail` for the TTL check `queue` of web-1. */
const report = (result: string) =>
  web.run(
    `curl -fsS -X PUT -H "X-Consul-Token: $(cat /etc/rollcall.d/admin.token)" http://127.0.0.1:8500/v1/agent/check/${result}/queue`,
  );

step('before enroll, the service starts only with trust_network, and logs that it is alone', async () => {
  await Promise.all([install(server), install(web)]);
  ({ tokens } = await init(server));
  expect((await web.attempt('systemctl start rollcall')).exitCode).toBe(1);
  await expect.poll(() => web.journal('--unit=rollcall')).toMatch(/rollcall enroll TOKEN.*trust_network/);
  await web.write('/etc/rollcall.d/open.yaml', 'trust_network: true\n');
  await start(web);
  await expect.poll(() => web.journal('--unit=rollcall')).toMatch(/alone/);
  expect(await server.journal('--unit=rollcall')).not.toMatch(/alone/);
});

step('enroll then asks for a restart, after which the host joins', async () => {
  expect(await enroll(web, tokens.client)).toContain('sudo systemctl restart rollcall');
  expect((await web.attempt('rollcall status')).output).toContain(
    'still runs without its enrollment: `sudo systemctl restart rollcall`',
  );
  await web.run('sudo rm /etc/rollcall.d/open.yaml; sudo systemctl restart rollcall', { user: 'admin' });
  await waitUntilHealthy([server], [web]);
});

step('validate refuses a file that only root can read, as the start of the service does', async () => {
  const validate = () => web.attempt('sudo rollcall validate /etc/rollcall.d', { user: 'admin' });
  await web.write('/etc/rollcall.d/private.yaml', 'node_meta: {rack: a1}\n', '600');
  expect(await validate()).toMatchObject({ exitCode: 1, output: expect.stringContaining('private.yaml') });
  expect((await web.attempt('systemctl restart rollcall')).exitCode).toBe(1);

  await web.run('chgrp rollcall /etc/rollcall.d/private.yaml; chmod 640 /etc/rollcall.d/private.yaml');
  expect(await validate()).toMatchObject({ exitCode: 0 });
  await web.run('systemctl restart rollcall');
  await waitUntilHealthy([server], [web]);
});

step('after the three commands of the guide, a script gets a failure and its recovery', async () => {
  const guide = 'docs/how-to/subscribe-to-failures.md#run-a-script-for-every-failure';
  await server.write('/home/admin/pager.sh', documentedBlock(guide, 'Write the script', 'bash'));
  await follow(server, guide, 'Start it on a server');
  await expect.poll(() => get(server, '/v1/events/cursors')).toMatchObject([{ Name: 'pager', Taken: true }]);

  const withoutSudo = 'rollcall problems --token-file /etc/rollcall/subscribers/pager.token';
  expect((await server.attempt(withoutSudo, { user: 'admin' })).output).toContain(
    'Run the command with sudo',
  );

  const secret = await server.run('cat /etc/rollcall/subscribers/pager.token');
  const processes = await server.run('ps -e -ww -o args e');
  expect(processes).toMatch(/ events --follow .* USER=rollcall-subscriber\b/);
  expect(processes).not.toContain(secret);

  const heard = async () =>
    (await server.run('cat /var/lib/rollcall-subscribers/events.ndjson || true'))
      .split('\n')
      .filter((line) => line.includes('"queue"'))
      .map((line) => JSON.parse(line).Kind);
  await web.write(
    '/etc/rollcall.d/queue.yaml',
    'checks: [{id: queue, name: queue, ttl: 1h, status: passing}]\n',
  );
  await web.run('rollcall reload');
  await report('pass');
  await report('fail');
  await expect.poll(heard).toEqual(['alert.opened']);

  // The cursor keeps the events of the time in which the subscriber is stopped.
  await server.run('systemctl stop rollcall-subscriber@pager');
  await report('pass');
  await expect
    .poll(() => server.run('rollcall events --kind alert.resolved --check queue'))
    .toContain('queue');
  await server.run('systemctl start rollcall-subscriber@pager');
  await expect.poll(heard).toEqual(['alert.opened', 'alert.resolved']);

  await follow(server, guide, 'Remove it');
  expect(await get(server, '/v1/events/cursors')).toEqual([]);
});

step('a subscriber without a token names the command that creates one', async () => {
  expect((await web.attempt('systemctl start rollcall-subscriber@pager')).exitCode).toBe(1);
  await web.run('systemctl stop rollcall-subscriber@pager; systemctl reset-failed');
  await expect
    .poll(() => web.journal('--unit=rollcall-subscriber@pager'))
    .toContain('sudo rollcall acl token create --subscriber pager');
});

step('on a client, a script can do what ordinary scripts do, and gets no secret of the agent', async () => {
  const token = await server.run('rollcall acl token create --subscriber tools --secret-file -');
  await web.write('/etc/rollcall/subscribers/tools.token', token, '600');
  await web.write('/etc/rollcall/subscribers/tools.env', 'PAGER_KEY=own\n', '600');
  await web.run('echo AGENT_KEY=secret >>/etc/default/rollcall');
  // These hosts have no mail server. Like its sendmail, this copy of tee is setgid and writes to /var/spool.
  await web.run(
    'install -d -m 770 -g mail /var/spool/outbox; install -m 2755 -g mail /usr/bin/tee /usr/local/bin/send',
  );
  const script = `#!/bin/sh -e
    send /var/spool/outbox/message >/dev/null
    curl -fsS http://127.0.0.1:8500/v1/status/leader >/dev/null
    ssh -G server-1 >/dev/null
    rollcall problems >"$HOME/problems"
    test ! -r /etc/rollcall.d/admin.token
    logger "finished as $(whoami) with the keys [$PAGER_KEY] [$AGENT_KEY]"`;
  await web.write('/etc/rollcall/subscribers/tools', script, '755');
  // A unit that is not enabled would count as lost in the reboot below, unless `host-units` happens to run
  // after its stop.
  await web.run('systemctl enable --now rollcall-subscriber@tools');
  await expect.poll(() => get(server, '/v1/events/cursors')).toMatchObject([{ Name: 'tools', Taken: true }]);

  await report('fail');
  await expect
    .poll(() => web.journal('--lines=100'))
    .toContain('finished as rollcall-subscriber with the keys [own] []');
  expect(await web.run('cat /var/spool/outbox/message')).toContain('alert.opened');
});

step(
  'a subscriber that runs as root begins with the open problem, and does not disturb the other one',
  async () => {
    const token = await server.run('rollcall acl token create --subscriber repair --secret-file -');
    await web.write('/etc/rollcall/subscribers/repair.token', token, '600');
    await web.write('/etc/rollcall/subscribers/repair', '#!/bin/sh\ncat >>/etc/repaired\n', '755');
    await web.write(
      '/etc/systemd/system/rollcall-subscriber@repair.service.d/override.conf',
      documentedBlock(
        'docs/how-to/subscribe-to-failures.md#run-a-script-for-every-failure',
        'Change the service',
        'ini',
      ),
    );
    await web.run('systemctl daemon-reload; systemctl enable --now rollcall-subscriber@repair');
    await expect.poll(() => web.run('cat /etc/repaired || true')).toContain('alert.opened');

    await web.run('rm /var/lib/rollcall-subscribers/problems');
    await report('pass');
    await expect.poll(() => web.run('cat /var/spool/outbox/message')).toContain('alert.resolved');
    await expect
      .poll(() => web.run('cat /var/lib/rollcall-subscribers/problems || true'))
      .toContain('hosts alive');
    const units = 'rollcall-subscriber@tools rollcall-subscriber@repair';
    await web.run(`systemctl stop ${units}; systemctl disable ${units}`);
  },
);

step('a host that was off during keyring rotate comes back by itself, with the new key', async () => {
  const keysOf = async (host: typeof web) =>
    JSON.parse(await host.run('rollcall keyring list --format json')).Keys;
  const newKey = await server.run('rollcall keygen');
  await web.shutDown();
  await waitUntilHealthy([server], []);
  await server.run(`sudo rollcall keyring rotate --to '${newKey}'`, { user: 'admin' });
  expect(await keysOf(server)).toEqual({ [newKey]: 1 });

  await web.boot();
  await waitUntilHealthy([server], [web]);
  await expect.poll(() => keysOf(server)).toEqual({ [newKey]: 2 });
});

step('it still has the new key after a loss of power', async () => {
  await web.powerOff();
  await waitUntilHealthy([server], []);
  await web.boot();
  await waitUntilHealthy([server], [web]);
});

step('the service stays stopped after leave, and is not restarted after a start by mistake', async () => {
  const state = async () =>
    (await web.run('systemctl show rollcall -p SubState -p ExecMainStatus')).split('\n').sort();
  await web.run('rollcall leave');
  await expect.poll(state).toEqual(['ExecMainStatus=79', 'SubState=dead']);
  await web.attempt('systemctl start rollcall');
  await expect.poll(state).toEqual(['ExecMainStatus=78', 'SubState=failed']);
});

step('a purge deletes the user of the subscribers only when its files are gone', async () => {
  await server.run('dpkg --purge rollcall');
  expect(await server.run('stat -c %U /var/lib/rollcall-subscribers/events.ndjson')).toContain(
    'rollcall-subscriber',
  );
  await web.run('find /var/lib/rollcall-subscribers -mindepth 1 -delete; dpkg --purge rollcall');
  expect(await web.run('cat /etc/passwd; ls /var/lib')).not.toContain('rollcall');
});
