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
let publishedSeconds = Math.floor(Date.now() / 1_000);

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
  }
  await publish(1);
  await publishTool(1);
  await onEach('apt-get install --yes shop tool; echo changed >/etc/tool.conf');
  await Promise.all(webs.map((web) => enroll(web, tokens.client)));
  await Promise.all(webs.map((web) => follow(web, guide, 'With unattended-upgrades')));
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
  // The changed configuration file leaves this package out.
  await publishTool(2);
  await publish(2, { postinst: `[ $(hostname) != ${rebooting.name} ] || touch /run/reboot-required` });
  await Promise.all([...webs.map((web) => follow(web, guide, 'Try it')), rebooting.awaitReboot()]);
  await expect
    .poll(() => onEach(`systemctl is-active ${unit} || true`), allTurns)
    .toEqual(webs.map(() => 'inactive'));
  await waitUntilHealthy([server], webs);
  expect(await versions()).toEqual(['2', '2', '2']);
  expect(await maintained()).toEqual(['web-1', 'web-2', 'web-3']);
  expect(await requests()).toEqual(['2 answered', '3 answered']);
  expect(webhook.heard).toEqual([]);
  expect(await onEach('dpkg-query --show tool | cut --fields=2')).toEqual(['1', '1', '1']);
  await onEach('apt-mark hold tool');
});

step('a package that breaks at the reboot reaches one host, and is the only thing that is told', async () => {
  await onEach("sed --in-place 's/--for 30m --wait 2h/--for 100s --wait 2m/' /usr/local/lib/patch-host.sh");
  await publish(3, {
    postinst: 'sed -i s/8080/8081/ /lib/systemd/system/shop.service; touch /run/reboot-required',
  });
  broken = webs[2]!;
  const others = webs.slice(0, 2);
  const rebooted = broken.awaitReboot();
  await follow(broken, guide, 'Try it');
  await expect.poll(maintained).toHaveLength(4);
  await Promise.all([rebooted, ...others.map((web) => web.run(`systemctl start ${unit}`))]);
  expect(await versions()).toEqual(['2', '2', '3']);
  await expect.poll(() => webhook.heard).toEqual([`firing ${broken.name} service:shop`]);
  expect(webhook.texts[0]).toContain('Still failing after maintenance: patching');
  expect(await requests()).toEqual(['2 answered', '3 answered']);
});

step('after three days, a host warns and names the host that blocks it', async () => {
  expect(await checkAfter(webs[0]!, 71)).toContain('passing');
  expect(await checkAfter(webs[0]!, 73)).toMatch(
    /warning.*three days.*no turn within .*web-3 has a critical/s,
  );
  await checkAfter(webs[0]!, 0);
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

step('a failed upgrade is told, and blocks through a silence and a reboot until it is repaired', async () => {
  const [failed, waiting] = webs as [Host, Host];
  await waiting.run("sed --in-place 's/--wait 2m/--wait 10s/' /usr/local/lib/patch-host.sh");
  const waitsFor = () => waiting.run(`systemctl start ${unit}; cat /var/lib/patch-host/cause`);
  await publish(5, { postinst: 'touch /run/reboot-required; exit 1' });
  await failed.run(`systemctl start ${unit}; test -e /run/reboot-required`);
  expect(await waitsFor()).toContain('web-1 has a critical check');
  await expect.poll(() => webhook.heard.slice(2), allTurns).toEqual(['firing web-1 patching']);

  await server.run('rollcall silence add --node web-1 --for 1h --reason known');
  await failed.reboot();
  expect(await waitsFor()).toMatch(/no turn within .*web-1/);
  expect(await versions()).toEqual(['5', '4', '4']);

  await publish(6);
  await failed.run(`systemctl start ${unit}`);
  expect(await checkAfter(failed, 0)).toContain('passing');
  await waiting.run(`systemctl start ${unit}`);
  expect(await versions()).toEqual(['6', '6', '4']);
});

step('the warning names an interrupted dpkg, and a failed command', async () => {
  const web = webs[0]!;
  await web.run(`touch /var/lib/dpkg/updates/0000; systemctl start ${unit}`);
  expect(await checkAfter(web, 73)).toMatch(/warning.*dpkg was interrupted/s);
  await web.run(`dpkg --configure -a; systemctl start ${unit}`);
  expect(await web.run('rollcall check run patching')).toContain('passing');
  await web.run(`echo 'deb http://10.20.0.11:1 ./' >/etc/apt/sources.list; systemctl start ${unit}`);
  expect(await checkAfter(web, 73)).toMatch(/warning.*apt-get has failed/s);
});

step('the check of updates warns of what has waited for three days, also after a reboot', async () => {
  const web = webs[1]!;
  await web.run('rollcall enroll --allow programs; systemctl restart rollcall');
  const recipe = ['docs/how-to/monitor-hosts.md', 'Check for updates and pending reboots'] as const;
  await server.write('/home/admin/debian-updates.yaml', documentedBlock(...recipe, 'yaml apply'));
  await follow(server, ...recipe);
  await expect.poll(() => checksOf(server, web.name)).toHaveProperty('updates');
  const check = async () => (await web.attempt('rollcall check run updates')).output;
  const checkAged = async (hours: number) => {
    await check();
    await web.run(`find /var/lib/rollcall/updates -type f -exec touch -r {} -d '-${hours} hours' {} ';'`);
    return check();
  };

  // Each run finds an update, but never the same one for three days.
  await publish(7);
  expect(await checkAged(48)).toContain('passing');
  await web.run('rollcall maint --enable; apt-get upgrade --yes');
  await publish(8);
  expect(await checkAged(48)).toContain('passing');

  // A still newer version does not begin the three days anew.
  await publish(9);
  await web.reboot();
  await web.run('touch /run/reboot-required');
  expect(await checkAged(23)).toContain('passing');
  expect(await checkAged(2)).toMatch(/warning.*three days or more: shop\[7\]\n/s);
  await web.run('apt-get upgrade --yes');
  expect(await check()).toContain('passing');
  expect(await checkAged(48)).toMatch(/warning.*three days or more: reboot\n/s);

  await web.run('rm /run/reboot-required; echo nonsense >/etc/apt/sources.list');
  expect(await checkAged(73)).toMatch(/warning.*apt-get-fails/s);
});

/** Resolves with the result of the guide's check, if the host was last patched that many hours ago. */
async function checkAfter(web: Host, hours: number): Promise<string> {
  await web.run(`touch --date='-${hours} hours' /var/lib/patch-host/patched`);
  return (await web.attempt('rollcall check run patching')).output;
}

/**
 * Publishes a version of `shop`, and refreshes the hosts' package lists. As with a database, its service is
 * stopped for some seconds during an upgrade.
 */
async function publish(version: number, { postinst = '' } = {}): Promise<void> {
  const files = {
    'DEBIAN/control': `Package: shop\nVersion: ${version}\nArchitecture: all\nMaintainer: -\nDescription: -`,
    'DEBIAN/prerm': '#!/bin/sh\nsystemctl stop shop',
    'DEBIAN/postinst': `#!/bin/sh
      sleep 5
      systemctl daemon-reload
      systemctl enable --now shop
      ${postinst}`,
    'lib/systemd/system/shop.service': `[Service]
      ExecStart=python3 -m http.server --directory /srv 8080
      StandardError=null
      [Install]
      WantedBy=multi-user.target`,
  };
  await publishFiles('shop', files);
}

/** Publishes a package whose configuration file differs in each version. */
function publishTool(version: number): Promise<void> {
  return publishFiles('tool', {
    'DEBIAN/control': `Package: tool\nVersion: ${version}\nArchitecture: all\nMaintainer: -\nDescription: -`,
    'DEBIAN/conffiles': '/etc/tool.conf',
    'etc/tool.conf': `version ${version}`,
  });
}

async function publishFiles(name: string, files: Record<string, string>): Promise<void> {
  for (const [path, text] of Object.entries(files))
    await server.write(`/root/${name}/${path}`, `${text}\n`, path.includes('/p') ? '755' : '644');
  await server.run(`dpkg-deb --build ${name} /srv/apt`);
  await run(['sh', '-c', `cd ${server.disk}/srv/apt && apt-ftparchive packages . >Packages`]);
  // apt would miss a second change within one second.
  await server.run(`touch --date=@${++publishedSeconds} /srv/apt/Packages`);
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
