/** `rollcall discover` on a host with Debian's servers: docs/how-to/discover-checks.md, and then failures. */
import { expect } from 'vitest';
import { get, init, put, runFromReadme } from '../cluster.ts';
import { follow } from '../documents.ts';
import { install } from '../packages.ts';
import { Webhook } from '../receivers.ts';
import { Scenario } from '../scenario.ts';
import { configureServers, issueCertificate } from '../servers.ts';

const scenario = new Scenario('discover');
const { step } = scenario;
const host = scenario.host('web-1', { interfaces: { eth0: '10.20.0.11' }, hasServers: true });
const webhook = new Webhook();

const expiring = 'nginx-certificate-soon.example';
/** The expected checks by their unit. The first of each is the one that is notified. */
const checksOfUnit = {
  nginx: [
    'nginx',
    'http-127.0.0.2',
    'https-shop.example',
    'https-soon.example',
    'https-intern.example-8443',
    'http-six.example-8006',
    'nginx-certificate-shop.example',
    'nginx-certificate-intern.example',
    'http-status.example',
    expiring,
  ],
  apache2: [
    'apache',
    'http-wiki.example-8080',
    'http-docs.example-8080',
    'https-secure.example-8444',
    'apache-certificate-secure.example',
  ],
  caddy: ['caddy', 'https-app.example-8445', 'http-plain.example-8082', 'caddy-certificate-app.example'],
  haproxy: ['haproxy', 'https-proxy.example-8446', 'haproxy-certificate-proxy.example'],
  'postgresql@15-main': ['postgresql', 'postgresql-certificate-db.example'],
  mariadb: ['mariadb'],
  'redis-server': ['redis'],
  memcached: ['memcached'],
  'postfix@-': ['postfix', 'postfix-certificate-mail.example'],
  dovecot: ['dovecot', 'dovecot-certificate-mail.example'],
  ssh: ['sshd'],
};
const ids = [...Object.values(checksOfUnit).flat(), 'mosquitto'];

const saveChecks = () => follow(host, 'docs/how-to/discover-checks.md', 'Save the checks');
const signalAll = (signal: string) =>
  host.run(`systemctl kill --signal=${signal} ${Object.keys(checksOfUnit).join(' ')}`);
const runNow = (some: readonly string[]) =>
  Promise.all(some.map((id) => put(host, `/v1/agent/check/run/${id}`)));
const each = (status: string) => Object.fromEntries(ids.map((id) => [id, status]));

/** Resolves with the status of each check that is not a default of the package. */
async function statuses(): Promise<Record<string, string>> {
  const checks = await get<Record<string, { RollcallStatus: string }>>(host, '/v1/agent/checks');
  const own = Object.entries(checks).filter(([id]) => !/^(host-|_)/.test(id));
  return Object.fromEntries(own.map(([id, check]) => [id, check.RollcallStatus]));
}

step('init names the command, which says what it leaves out', async () => {
  await configureServers(host);
  await install(host);
  await webhook.start(scenario.router, [host]);
  expect((await init(host)).output).toContain('sudo rollcall discover');
  const file = await runFromReadme(host, /^sudo rollcall discover/);
  expect(file).toContain('tried as the user rollcall');
  expect(file).toMatch(/# \*\.users\.example: this name is a pattern/);
  expect(file).toMatch(/# https:\/\/broken\.example: fails now: .* 502/);
  expect(file).toMatch(/# \[::1\]:443 answers with another .*https:\/\/soon\.example/);
  expect(file).toMatch(/# Port 3307: no site/);
  expect(file).toMatch(/name: mosquitto\n +listening: 1883\n/);
  expect(file).not.toContain('${');
  expect(await host.journal('--unit=mariadb')).not.toContain('Access denied');
  expect(await host.run('cat /var/log/mosquitto/mosquitto.log')).not.toContain('New connection');
  expect(await host.run('rollcall discover', { user: 'admin' })).toMatch(/# Without root.* 3306/s);
});

step('each proposal passes in the service, except a certificate that expires soon', async () => {
  await saveChecks();
  await runNow(ids);
  await expect.poll(statuses).toEqual({ ...each('passing'), [expiring]: 'warning' });
});

step('a second run proposes nothing, and a third only a new site', async () => {
  await saveChecks();
  expect(await host.run('cat "$(ls /etc/rollcall.d/discovered-* | tail -n 1)"')).toContain('No new check');
  const site = (name: string) => `server { listen 80; server_name ${name}.example; return 200 new; }\n`;
  await host.write('/etc/nginx/sites-enabled/new', site('new') + site('fleet'));
  await host.write(
    '/root/fleet.yaml',
    'fleet_checks: [{id: host-site, http: "http://127.0.0.2/", header: {Host: [fleet.example]}, interval: 1h}]',
  );
  // In the other order, the first run of the new check could find nginx stopped.
  await host.run('systemctl restart nginx && rollcall apply fleet.yaml');
  await expect.poll(() => host.run('cat /var/lib/rollcall/local/applied.state.json')).toContain('host-site');
  await saveChecks();
  ids.push('http-new.example');
  await runNow(ids);
  await expect.poll(statuses).toEqual({ ...each('passing'), [expiring]: 'warning' });
});

step('each check fails when its program is frozen, and each program is one message', async () => {
  await signalAll('STOP');
  // Checks with an interval of minutes start now, which is the earliest that they could notice.
  await runNow(ids.filter((id) => /certificate|sshd|postfix|dovecot|mariadb/.test(id)));
  await expect.poll(statuses, { timeout: 280_000 }).toEqual({ ...each('critical'), mosquitto: 'passing' });
  await signalAll('CONT');
  await expect.poll(statuses).toEqual({ ...each('passing'), [expiring]: 'warning' });
  const roots = Object.values(checksOfUnit).map(([first]) => first);
  const heard = (kind: string) => webhook.heard.filter((line) => line.startsWith(kind)).sort();
  await expect.poll(() => heard('resolved')).toEqual(roots.map((id) => `resolved web-1 ${id}`).sort());
  expect(heard('firing')).toEqual(roots.map((id) => `firing web-1 ${id}`).sort());
});

step('a certificate that runs out is notified, also after a renewal on disk', async () => {
  await issueCertificate(host, 'secure', '2 days');
  await host.run('systemctl restart apache2');
  await issueCertificate(host, 'secure', '60 days');
  await runNow(['apache-certificate-secure.example']);
  await expect.poll(() => webhook.heard).toContain('firing web-1 apache-certificate-secure.example');
});
