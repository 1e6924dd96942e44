/**
 * Three hosts with a real Consul follow the guide "Moving from Consul", go back once, and move again. All the
 * time, a customer on each host resolves and requests the shop, Traefik reads the catalog, and two programs
 * compete for a lock.
 */
import { copyFile } from 'node:fs/promises';
import { expect } from 'vitest';
import { enroll, init } from '../cluster.ts';
import { run } from '../commands.ts';
import { documentedBlock, documentedCommand, follow } from '../documents.ts';
import type { Host } from '../host.ts';
import { install } from '../packages.ts';
import { Scenario } from '../scenario.ts';

const scenario = new Scenario('consul');
const { step } = scenario;
const hosts = [1, 2, 3].map((number) =>
  scenario.host(`host-${number}`, { interfaces: { eth0: `10.20.0.1${number}` }, hasDnsmasq: true }),
);
const [server, ...clients] = hosts as [Host, Host, Host];
const guide = 'docs/how-to/moving-from-consul.md';
const secrets = {
  management: '11111111-0000-4000-8000-000000000001',
  traefik: '11111111-0000-4000-8000-000000000002',
  jobs: '11111111-0000-4000-8000-000000000003',
  autopilot: '11111111-0000-4000-8000-000000000004',
};
const autopilotId = '22222222-0000-4000-8000-000000000004';

const onEach = (script: string) => Promise.all(hosts.map((host) => host.run(script)));
const consul = (command: string, host = server) =>
  host.run(`CONSUL_HTTP_TOKEN=${secrets.management} consul ${command}`);
/** Runs the first command under a heading of the guide on the server. */
const guideStep = (heading: string, more = '') =>
  server.attempt(`${documentedCommand(guide, heading, /^sudo rollcall consul/)} ${more}`, { user: 'admin' });
const compare = () => guideStep('4. Compare for a day');

const settings = (host: Host) => `
node_name = "old-${host.name}"
datacenter = "berlin"
data_dir = "/var/lib/consul"
bind_addr = "${host.interfaces.eth0}"
${host === server ? 'server = true\nbootstrap_expect = 1' : 'retry_join = ["10.20.0.11"]'}
encrypt = "aPuGh+5UDskRAbkLaXRzFoSOcSM+5vAK+NEYOWHJH7w="
enable_local_script_checks = true
acl {
  enabled = true
  default_policy = "deny"
  tokens { master = "${secrets.management}", agent = "${secrets.management}"${host === hosts[2] ? `, default = "${secrets.traefik}"` : ''} }
}
watches = [{ type = "key", key = "shop/color", token = "${secrets.management}", args = ["sh", "-c", "touch /tmp/watch-of-$(id -un)"] }]
service {
  name = "shop"
  port = 8080
  tags = ["v1"]
  meta { team = "sales" }
  token = "${secrets.management}"
  checks = [{ http = "http://localhost:8080/", interval = "2s" }, { args = ["test", "!", "-e", "/srv/closed"], interval = "2s" }]
}`;

/** Prints how many instances DNS and Traefik know, after a request to each, or else the error. */
const customer = `
import { Resolver } from 'node:dns/promises';
import { existsSync } from 'node:fs';
import { setTimeout } from 'node:timers/promises';
// Like every resolver, it repeats a query without an answer: dnsmasq drops those that are open when it reloads.
const resolver = new Resolver();
resolver.setServers(['127.0.0.1']);
for (;; await setTimeout(100)) {
  try {
    const addresses = await resolver.resolve4('shop.service.consul');
    await Promise.all(addresses.map(async (address) => (await fetch('http://' + address + ':8080/')).text()));
    console.log('dns', addresses.length);
    if (!existsSync('/run/traefik-ready')) continue;
    const service = await (await fetch('http://127.0.0.1:8090/api/http/services/shop@consulcatalog')).json();
    console.log('traefik', service.loadBalancer.servers.length);
  } catch (error) {
    console.log(new Date().toISOString(), error.message);
  }
}`;

/** Holds the lock for a second at a time, and counts in a key. mkdir fails if the other program has the lock too. */
const job = `#!/bin/sh
mkdir /run/holder || { echo 'two holders' >>/run/turns; exit; }
count=$(($(consul kv get jobs/count) + 1))
consul kv put jobs/count $count && echo $count >>/run/turns
sleep 1
rmdir /run/holder`;

step('Consul serves the shop, Traefik and two programs with a lock', async () => {
  const program = (name: string) =>
    run(['sh', '-c', `PATH=$PATH:.rollcall/peers:.rollcall/conda/bin command -v ${name}`]);
  await copyFile(await program('traefik'), `${server.disk}/usr/bin/traefik`);
  for (const host of hosts) {
    await copyFile(await program('consul'), `${host.disk}/usr/bin/consul`);
    await host.write('/etc/consul.d/consul.hcl', settings(host));
    await host.write(
      '/etc/systemd/system/consul.service',
      '[Service]\nExecStart=/usr/bin/consul agent -config-dir /etc/consul.d\n[Install]\nWantedBy=multi-user.target\n',
    );
    await host.write('/etc/dnsmasq.d/consul.conf', 'no-resolv\nservers-file=/etc/dnsmasq.servers\n');
    await host.write('/etc/dnsmasq.servers', 'server=/consul/127.0.0.1#8600\n');
    await host.write('/root/customer.mjs', customer);
  }
  await onEach(`systemd-run python3 -m http.server --directory /srv 8080
    systemctl restart dnsmasq; systemctl enable --now consul`);
  await server.write('/root/consul.token', secrets.management, '600');
  await expect.poll(() => consul('kv put jobs/count 0')).toContain('Success');
  const read =
    'node_prefix "" { policy = "read" }\nservice_prefix "" { policy = "read" intentions = "read" }';
  const write = 'key_prefix "jobs/" { policy = "write" }\nsession_prefix "" { policy = "write" }';
  for (const command of [
    'kv put shop/color red',
    'kv put -flags 18446744073709551615 shop/old gone',
    `acl policy create -name viewer -rules '${read}'`,
    `acl policy create -name jobs -rules '${write}\nagent_prefix "" { policy = "read" }\nquery_prefix "" { policy = "read" }'`,
    `acl policy create -name autopilot -rules 'operator = "write"'`,
    'acl role create -name worker -policy-name jobs -policy-name viewer',
    'acl role create -name admin -policy-name autopilot',
    'acl token update -id anonymous -policy-name viewer',
    `acl token create -secret ${secrets.traefik} -policy-name viewer`,
    `acl token create -secret ${secrets.jobs} -role-name worker`,
    `acl token create -secret ${secrets.autopilot} -accessor ${autopilotId} -role-name admin`,
  ])
    await consul(command);
  await Promise.all(hosts.map((host) => install(host)));
  // Each agent of Consul caches the rights of the anonymous token for 30 seconds.
  for (const host of hosts)
    await expect
      .poll(() =>
        host.run(
          'curl --silent 127.0.0.1:8500/v1/health/service/shop?passing | grep -o \'"Port":8080\' | wc -l',
        ),
      )
      .toBe('3');
  await onEach(
    'systemd-run --unit=customer --property=StandardOutput=append:/run/lookups /usr/lib/rollcall/bin/node /root/customer.mjs',
  );
  await server.write('/root/job', job, '755');
  await startTraefik(8500);
  await startJobs(8500);
});

step('rollcall runs beside Consul with the same definitions, and without its watch', async () => {
  await Promise.all(hosts.map((host) => follow(host, guide, '1. Run rollcall beside Consul')));
  const { tokens, output } = await init(server);
  const outputs = await Promise.all(clients.map((host) => enroll(host, tokens.client)));
  expect([output, ...outputs].join()).not.toContain('export ');
  const { exitCode, stdout } = await compare();
  expect(exitCode).toBe(1);
  expect(stdout).toContain('key shop/color: only in Consul');
  expect(stdout).toContain('requests without a token: see services in Consul, but nothing in rollcall');
});

step(
  'the tokens keep their secrets, and those that would gain rights are copied only on request',
  async () => {
    const { exitCode, output: stdout } = await guideStep('2. Copy the tokens');
    expect(exitCode, stdout).toBe(0);
    expect(stdout).not.toContain('11111111-');
    expect(stdout).toMatch(/Policy jobs: rollcall cannot express query_prefix/);
    expect(stdout).toMatch(/Policy viewer: rollcall cannot express the intentions/);
    expect(stdout.match(/is not copied: it could store checks/g)).toHaveLength(2);
    const works = async (secret: string) =>
      (await server.attempt(`rollcall members --token ${secret}`)).exitCode === 0;
    expect(await Promise.all(Object.values(secrets).map(works))).toEqual([false, true, true, false]);
    expect(await guideStep('2. Copy the tokens', `--include ${autopilotId}`)).toMatchObject({ exitCode: 0 });
    await expect.poll(() => works(secrets.autopilot)).toBe(true);
    expect((await guideStep('2. Copy the tokens')).output).toContain('Nothing was copied');
    await server.run('rollcall acl token create --viewer');
    await server.run(documentedCommand(guide, '2. Copy the tokens', /--id anonymous/));
    await guideStep('2. Copy the tokens', `--include ${autopilotId}`);
    expect(await server.run('rollcall acl token read --id anonymous')).toMatch(/consul-viewer.*allow-node/s);
  },
);

step('after the copy of the keys, the comparison finds only what really differs', async () => {
  await guideStep('3. Copy the keys');
  await consul('kv delete shop/old');
  await consul('kv put shop/color blue');
  await clients[0]!.run(`curl --fail --silent --request PUT --header 'X-Consul-Token: ${secrets.management}' \\
    --data '{"Name": "api", "Check": {"TTL": "1h"}}' 127.0.0.1:8500/v1/agent/service/register`);
  const differences = async () =>
    (await compare()).stdout.split('\n').filter((line) => !/jobs\/|^Diff|^$/.test(line));
  await expect
    .poll(differences)
    .toEqual([
      'check service:api on old-host-2: only in Consul',
      'instance api on old-host-2: only in Consul',
      'key shop/color: the values differ',
      'key shop/old: only in rollcall',
    ]);
  await consul('services deregister -id api', clients[0]);
  await stopJobs();
  await guideStep('3. Copy the keys');
  await expect
    .poll(compare)
    .toMatchObject({ exitCode: 0, stdout: expect.stringContaining('none (instances: 3, checks: 6,') });
  await startJobs(8500);
});

step('no command and no unit reaches Consul, whoever runs it', async () => {
  const variables = `export CONSUL_HTTP_ADDR=127.0.0.1:8500 CONSUL_HTTP_SSL=true CONSUL_HTTP_TOKEN=${secrets.jobs}\n`;
  for (const user of ['root', 'admin'] as const) {
    await clients[0]!.run(`${variables} rollcall kv put jobs/${user} 1`, { user });
    expect(await server.run(`rollcall kv get jobs/${user}`)).toBe('1');
  }
  // This user cannot read the ports, and so tries the port of Consul.
  await clients[0]!.run('chgrp rollcall /etc/rollcall.d/ports.yaml; chmod 640 /etc/rollcall.d/ports.yaml');
  const left = await clients[0]!.attempt(`CONSUL_HTTP_TOKEN=${secrets.management} rollcall leave`, {
    user: 'admin',
  });
  expect(left.output).toContain('another program answers there');
  await clients[0]!.run('chmod 644 /etc/rollcall.d/ports.yaml');
  expect(await consul('kv get -keys jobs/')).not.toMatch(/root|admin/);

  await server.write('/etc/rollcall/subscribers/pager', '#!/bin/sh\n', '755');
  await server.run(`rollcall acl token create --subscriber pager --secret-file /etc/rollcall/subscribers/pager.token
    systemctl start rollcall-subscriber@pager`);
  const cursors = `curl --silent --header "X-Consul-Token: $(cat /etc/rollcall.d/operator.token)" 127.0.0.1:18500/v1/events/cursors`;
  await expect.poll(() => server.run(cursors)).toContain('pager');
});

step('DNS, Traefik and the lock move to rollcall', () => moveToRollcall());

step('they go back to Consul', async () => {
  await stopJobs();
  expect(await guideStep('Go back')).toMatchObject({ exitCode: 0 });
  await onEach("sed -i 's/#18600/#8600/' /etc/dnsmasq.servers; systemctl reload dnsmasq");
  await startTraefik(8500);
  // Nothing may depend on rollcall any more.
  await onEach('systemctl stop rollcall');
  await startJobs(8500);
  await onEach('systemctl start rollcall');
  await expect.poll(async () => (await compare()).stdout).toMatch(/^(key jobs\/.*\n|Locked.*\n)*Differences/);
});

step(
  'they move again, and Consul stops: no lookup has lost an instance, and the lock never had two holders',
  async () => {
    await moveToRollcall();
    for (const host of [...clients, server]) await host.run(documentedBlock(guide, '7. Stop Consul', 'sh'));
    await awaitProgress();
    await stopJobs();
    await onEach('systemctl stop customer');
    expect(await onEach('sort --unique /run/lookups')).toEqual(['dns 3\ntraefik 3', 'dns 3', 'dns 3']);
    const counts = await turns();
    expect(counts).toEqual(counts.map((_, at) => String(at + 1)));
    expect(await onEach('echo /tmp/watch-of-*')).toEqual(hosts.map(() => '/tmp/watch-of-root'));
  },
);

step("rollcall takes over Consul's ports, and the commands follow", async () => {
  for (const host of hosts) await follow(host, guide, "Take over Consul's ports");
  await expect.poll(() => onEach('rollcall checks shop | grep --count passing')).toEqual(['6', '6', '6']);
  expect(await server.run(`CONSUL_HTTP_TOKEN=${secrets.jobs} consul kv get jobs/count`)).toBe(
    (await turns()).at(-1),
  );
  expect((await compare()).output).toContain('is not Consul');
});

async function moveToRollcall(): Promise<void> {
  await Promise.all(hosts.map((host) => follow(host, guide, '5. Switch DNS and the readers')));
  await startTraefik(18500);
  await stopJobs();
  const { exitCode, stdout } = await guideStep('6. Move the writers and the locks');
  expect([exitCode, stdout]).toEqual([0, expect.not.stringContaining('Locked')]);
  await startJobs(18500);
}

async function startTraefik(port: number): Promise<void> {
  const catalog = '--providers.consulcatalog';
  // The customer needs a moment to end a request that it has begun.
  await server.run(`rm -f /run/traefik-ready; sleep 1; systemctl stop traefik || true
    systemd-run --collect --unit=traefik traefik --api.insecure --entrypoints.traefik.address=127.0.0.1:8090 \\
      ${catalog}.endpoint.address=127.0.0.1:${port} ${catalog}.endpoint.token=${secrets.traefik} ${catalog}.refreshinterval=1s`);
  await expect.poll(() => server.run('curl --silent 127.0.0.1:8090/api/http/services')).toContain('shop@');
  await server.run('touch /run/traefik-ready');
}

async function startJobs(port: number): Promise<void> {
  await server.run('rm -f /run/stop-jobs; touch /run/turns');
  for (const name of ['job-a', 'job-b'])
    await server.run(`systemd-run --collect --unit=${name} --setenv=CONSUL_HTTP_ADDR=127.0.0.1:${port} \\
      --setenv=CONSUL_HTTP_TOKEN=${secrets.jobs} sh -c 'until [ -e /run/stop-jobs ]; do consul lock jobs/lock /root/job; done'`);
  await awaitProgress();
}

async function stopJobs(): Promise<void> {
  await server.run('touch /run/stop-jobs; while systemctl --quiet is-active job-a job-b; do sleep 0.2; done');
}

/** Waits for five more turns of the lock, during which the customers go on. */
async function awaitProgress(): Promise<void> {
  const before = (await turns()).length;
  await expect.poll(async () => (await turns()).length).toBeGreaterThanOrEqual(before + 5);
}

async function turns(): Promise<string[]> {
  return (await server.run('cat /run/turns')).split('\n');
}
