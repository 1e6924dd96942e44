/**
 * Three web hosts follow the guide "Patch and reboot hosts", and get the package `shop` from an apt
 * repository on the server. A customer there keeps requesting all addresses that DNS gives out.
 */
import { mkdtemp, readFile, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { expect } from 'vitest';
import { checksOf, enroll, eventLog, init, waitUntilHealthy } from '../cluster.ts';
import { run } from '../commands.ts';
import { documentedBlock, follow } from '../documents.ts';
import type { Host } from '../host.ts';
import { install } from '../packages.ts';
import { Webhook } from '../receivers.ts';
import { Scenario } from '../scenario.ts';

const scenario = new Scenario('patching');
const { step, router } = scenario;
const server = scenario.host('server-1', { interfaces: { eth0: '10.20.0.11' } });
const webs = [1, 2, 3].map((number) =>
  scenario.host(`web-${number}`, { interfaces: { eth0: `10.20.0.2${number}` }, hasUpdates: true }),
);
const webhook = new Webhook();
const guide = 'docs/how-to/patch-and-reboot-hosts.md';
const unit = 'apt-daily-upgrade';
/** Each turn takes more than a minute. */
const allTurns = { timeout: 540_000, interval: 2_000 };
/** The host that the broken package has reached. */
let broken: Host;

const onEach = (script: string) => Promise.all(webs.map((web) => web.run(script)));
const versions = () => onEach('dpkg-query --show shop | cut --fields=2');

/** Prints each address that has answered, and each failure. */
const customer = `
import { Resolver } from 'node:dns/promises';
import { get } from 'node:http';
import { setTimeout } from 'node:timers/promises';
const resolver = new Resolver();
resolver.setServers(['127.0.0.1:8600']);
const request = (host) => new Promise((resolve, reject) =>
  get({ host, port: 8080, agent: false, signal: AbortSignal.timeout(20_000) }, (response) =>
    resolve(response.resume())).on('error', reject));
for (;; await setTimeout(200)) {
  try {
    const addresses = await resolver.resolve4('shop.service.consul');
    await Promise.all(addresses.map(request));
    console.log(addresses.length + ' answered');
  } catch (error) {
    console.log(new Date().toISOString(), error.message);
  }
}`;

step('three hosts serve the shop, and have the files of the guide', async () => {
  await Promise.all([server, ...webs].map((host) => install(host)));
  await webhook.start(router, [server]);
  const { tokens } = await init(server);
  await server.run('mkdir /srv/apt; systemd-run python3 -m http.server --directory /srv/apt 8000');
  await expect.poll(() => server.run('curl --silent http://127.0.0.1:8000')).toContain('html');
  for (const web of webs) {
    await web.write('/etc/apt/sources.list', 'deb [trusted=yes] http://10.20.0.11:8000 ./\n');
    await web.write(
      '/etc/apt/apt.conf.d/60shop',
      'Unattended-Upgrade::Origins-Pattern {"site=10.20.0.11";};',
    );
    await web.write(
      '/etc/rollcall.d/shop.yaml',
      documentedBlock('README.md', 'Set up a secure cluster', 'yaml'),
    );
    await follow(web, guide, 'With unattended-upgrades');
  }
  await publish(1);
  await onEach('apt-get install --yes shop');
  await Promise.all(webs.map((web) => enroll(web, `${tokens.client} --allow programs`)));
  await waitUntilHealthy([server], webs);

  await server.write('/root/customer.mjs', customer);
  await server.run(`systemd-run --property=StandardOutput=append:/root/requests \\
    "$(readlink /proc/$(systemctl show --value --property=MainPID rollcall)/exe)" /root/customer.mjs`);
  await expect.poll(requests).toEqual(['3 answered']);
});

step('a day without updates takes no turn', async () => {
  await onEach(`systemctl start ${unit}`);
  for (const web of webs) expect(await web.journal(`--unit=${unit}`)).not.toContain('rollcall');
  expect(await maintained()).toEqual([]);
});

step('all upgrade in the same second, and one reboots: no request fails, and nobody is told', async () => {
  const rebooting = webs[1]!;
  await publish(2, { postinst: `[ $(hostname) != ${rebooting.name} ] || touch /run/reboot-required` });
  await Promise.all([...webs.map((web) => follow(web, guide, 'Try it')), rebooting.awaitReboot()]);
  await expect
    .poll(() => onEach(`systemctl is-active ${unit} || true`), allTurns)
    .toEqual(webs.map(() => 'inactive'));
  await waitUntilHealthy([server], webs);
  expect(await versions()).toEqual(['2', '2', '2']);
  expect(await maintained()).toEqual(['web-1', 'web-2', 'web-2', 'web-3']);
  expect(await requests()).toEqual(['2 answered', '3 answered']);
  expect(webhook.heard).toEqual([]);
});

step('a broken package reaches one host, and is the only thing that is told', async () => {
  await onEach("sed --in-place 's/--for 30m --wait 2h/--for 1m --wait 2m/' /usr/local/lib/patch-host.sh");
  await publish(3, { port: 8081, postinst: 'touch /run/reboot-required' });
  // This fails if a unit fails.
  await onEach(`systemctl start ${unit}`);
  const installed = await versions();
  expect(installed.toSorted()).toEqual(['2', '2', '3']);
  broken = webs[installed.indexOf('3')]!;
  for (const web of webs.filter((each) => each !== broken))
    expect(await web.journal(`--unit=${unit}`)).toMatch(new RegExp(`no turn within .*${broken.name}`));
  await expect.poll(() => webhook.heard).toEqual([`firing ${broken.name} service:shop`]);
  expect(webhook.texts[0]).toContain('Still failing after maintenance: unattended-upgrade');
  expect(await requests()).toEqual(['2 answered', '3 answered']);
});

step('the broken host does not reboot, not even on the next day', async () => {
  const before = await maintained();
  await broken.run(`systemctl start ${unit}; rm /run/reboot-required`);
  expect(await maintained()).toEqual(before);
});

step('the playbook installs the repaired package, and reboots a host', async () => {
  const hosts = [broken, ...webs.filter((web) => web !== broken)];
  await publish(4, { postinst: `[ $(hostname) != ${hosts[1]!.name} ] || touch /run/reboot-required` });
  const folder = await mkdtemp(`${tmpdir()}/patching-`);
  await run(['ssh-keygen', '-q', '-t', 'ed25519', '-N', '', '-f', `${folder}/key`]);
  const input = await readFile(`${folder}/key.pub`, 'utf8');
  for (const web of webs) await web.run('mkdir .ssh; cat >.ssh/authorized_keys', { user: 'admin', input });
  const inventory = [
    ...hosts.map(({ name, interfaces }) => `${name} ansible_host=${interfaces.eth0}`),
    '[all:vars]',
    'ansible_user=admin',
    `ansible_ssh_private_key_file=${folder}/key`,
    'ansible_ssh_common_args="-F none -o StrictHostKeyChecking=no -o UserKnownHostsFile=/dev/null"',
  ];
  await writeFile(`${folder}/inventory.ini`, `${inventory.join('\n')}\n`);
  await writeFile(`${folder}/patch.yaml`, documentedBlock(guide, 'With Ansible', 'yaml ansible'));
  const command = `cd ${folder} && ${documentedBlock(guide, 'With Ansible', 'sh')}`;
  const env = { HOME: folder, ANSIBLE_HOME: folder, LC_ALL: 'C.UTF-8' };
  await Promise.all([run(router.inside(['sh', '-c', command]), { env }), hosts[1]!.awaitReboot()]);
  await waitUntilHealthy([server], webs);
  expect(await versions()).toEqual(['4', '4', '4']);
  expect(await requests()).toEqual(['2 answered', '3 answered']);
  await expect.poll(() => webhook.heard.slice(1)).toEqual([`resolved ${broken.name} service:shop`]);
});

step('the check of updates warns of what has waited for three days, also after a reboot', async () => {
  const web = webs[0]!;
  const recipe = ['docs/how-to/monitor-hosts.md', 'Check for updates and pending reboots'] as const;
  await server.write('/home/admin/debian-updates.yaml', documentedBlock(...recipe, 'yaml apply'));
  await follow(server, ...recipe);
  await expect.poll(() => checksOf(server, web.name)).toHaveProperty('updates');
  const check = async () => (await web.attempt('rollcall check run updates')).output;
  const checkAfter = async (hours: number) => {
    await check();
    await web.run(`find /var/lib/rollcall/updates -type f -exec touch -r {} -d '-${hours} hours' {} ';'`);
    return check();
  };

  // Each run finds an update, but never the same one for three days.
  await publish(5);
  expect(await checkAfter(48)).toContain('passing');
  await web.run('rollcall maint --enable; apt-get upgrade --yes');
  await publish(6);
  expect(await checkAfter(48)).toContain('passing');

  // A still newer version does not begin the three days anew.
  await publish(7);
  await web.reboot();
  await web.run('touch /run/reboot-required');
  expect(await checkAfter(23)).toContain('passing');
  expect(await checkAfter(2)).toMatch(/warning.*three days or more: shop\[5\]\n/s);
  await web.run('apt-get upgrade --yes');
  expect(await check()).toContain('passing');
  expect(await checkAfter(48)).toMatch(/warning.*three days or more: reboot\n/s);

  await web.run('rm /run/reboot-required; echo nonsense >/etc/apt/sources.list');
  expect(await checkAfter(73)).toMatch(/warning.*apt-get-fails/s);
});

/**
 * Publishes a version of `shop`, and refreshes the hosts' package lists. As with a database, its service is
 * stopped for some seconds during an upgrade.
 */
async function publish(version: number, { port = 8080, postinst = '' } = {}): Promise<void> {
  const files = {
    'DEBIAN/control': `Package: shop\nVersion: ${version}\nArchitecture: all\nMaintainer: -\nDescription: -`,
    'DEBIAN/prerm': '#!/bin/sh\nsystemctl stop shop',
    'DEBIAN/postinst': `#!/bin/sh
      sleep 5
      systemctl daemon-reload
      systemctl enable --now shop
      ${postinst}`,
    'lib/systemd/system/shop.service': `[Service]
      ExecStart=python3 -m http.server --directory /srv ${port}
      StandardError=null
      [Install]
      WantedBy=multi-user.target`,
  };
  for (const [path, text] of Object.entries(files))
    await server.write(`/root/shop/${path}`, `${text}\n`, path.includes('/p') ? '755' : '644');
  await server.run('dpkg-deb --build shop /srv/apt');
  await run(['sh', '-c', `cd ${server.disk}/srv/apt && apt-ftparchive packages . >Packages`]);
  await onEach('apt-get update');
}

/** Resolves with the different lines that the customer has printed. */
async function requests(): Promise<string[]> {
  return (await server.run('sort --unique /root/requests')).split('\n');
}

/** Resolves with the name of a host for each maintenance that has begun. */
async function maintained(): Promise<string[]> {
  const events = await eventLog(server);
  return events.flatMap(({ Kind, Node }) => (Kind === 'maintenance.started' ? Node : [])).sort();
}
