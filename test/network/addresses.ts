/**
 * Tests the choice of the advertised address with the interfaces and routes of the kernel, and with real
 * agents:
 *
 *     sudo npm run test:network -- addresses
 *
 * Each host is a network namespace. A veth pair without a peer outside stands for a container, or for a VPN.
 */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdirSync } from 'node:fs';
import { setTimeout as pause } from 'node:timers/promises';
import { Host } from '../launcher/host.ts';
import { prepareNamespaces } from './namespaces.ts';

const waitMs = 90_000;

class NetworkHost extends Host {
  /** `eth0` is connected to all other hosts. */
  constructor(name: string, ...commands: string[]) {
    super(name, `/run/${name}`, { prefix: ['ip', 'netns', 'exec', name] });
    mkdirSync(`/run/${name}/etc`, { recursive: true });
    hosts.push(this);
    ip(`netns add ${name}`, `link add ${name} master lan up type veth peer name eth0 netns ${name}`);
    this.ip('link set lo up', 'link set eth0 up', ...commands);
  }

  ip(...commands: string[]): void {
    ip(...commands.map((command) => `-n ${this.name} ${command}`));
  }

  async startAndWait(): Promise<void> {
    this.start();
    await until(`${this.name} starts`, () => this.log().includes('this host advertises'));
  }

  async stop(): Promise<void> {
    await this.agent!.kill('SIGTERM');
    assert.equal(await this.agent!.ended, 0);
  }
}

const hosts: Host[] = [];
// The logs of the agents explain a failure.
process.once('exit', () => {
  for (const { name, agent, log } of hosts) if (agent) console.log(`The log of ${name}:\n${log()}`);
});

function ip(...commands: string[]): void {
  for (const command of commands) execFileSync('ip', command.split(' '));
}

async function until(what: string, isDone: () => boolean | Promise<boolean>): Promise<void> {
  for (const endMs = performance.now() + waitMs; !(await isDone()); await pause(500))
    assert(performance.now() < endMs, `expected that ${what}`);
  console.log(`ok: ${what}`);
}

const device = (name: string, cidr: string) => [
  `link add ${name} up type veth peer name ${name}-end`,
  `link set ${name}-end up`,
  `addr add ${cidr} dev ${name}`,
];
const emptyBridge = (name: string, cidr: string) => [
  `link add ${name} up type bridge`,
  `addr add ${cidr} dev ${name}`,
];
const containerBridge = (name: string, cidr: string) => [
  ...emptyBridge(name, cidr),
  `link add ${name}-port master ${name} up type veth peer name ${name}-end`,
  `link set ${name}-end up`,
];
const uplink = (last: number) => [
  `addr add 203.0.113.${last}/24 dev eth0`,
  'route add default via 203.0.113.1',
];
/** As wg-quick does it: the main routing table stays as it is. */
const fullTunnel = [
  ...device('vpn', '100.64.0.7/32'),
  'route add default dev vpn table 51820',
  'rule add priority 101 table 51820',
  'rule add priority 100 table main suppress_prefixlength 0',
];

/** The commands that set up a host, its `retry_join`, and what `config explain` must print. */
const cases: ReadonlyArray<readonly [commands: string[], join: string[], ...expected: RegExp[]]> = [
  [[...containerBridge('apps', '10.88.0.1/16'), 'addr add 203.0.113.20/24 dev eth0'], [], /"203.0.113.20"/],
  [[...uplink(21), ...fullTunnel], ['10.5.0.1'], /"100.64.0.7"/],
  [[...uplink(22), 'addr add 203.0.113.200/24 dev eth0 label eth0:1'], ['203.0.113.5'], /"203.0.113.22"/],
  [
    [...uplink(23), ...device('lte', '10.1.0.2/24'), 'route add default via 10.1.0.1 metric 700'],
    [],
    /"203.0.113.23"/,
  ],
  [
    [...uplink(24), ...containerBridge('apps', '10.5.0.1/16')],
    ['10.5.3.3'],
    /"203.0.113.24"/,
    /into the bridge apps/,
  ],
  [
    [
      ...uplink(25),
      ...emptyBridge('apps', '10.5.0.1/16'),
      'link add down master apps type veth peer name down-end',
    ],
    ['10.5.3.3'],
    /"203.0.113.25"/,
    /into the bridge apps/,
  ],
  [
    [
      ...containerBridge('apps', '10.88.0.1/16'),
      ...emptyBridge('vmbr0', '203.0.113.26/24'),
      'link set eth0 master vmbr0',
      'route add default via 203.0.113.1',
    ],
    [],
    /"203.0.113.26"/,
  ],
  [uplink(27), ['server.invalid'], /"203.0.113.27"/],
  [containerBridge('apps', '10.88.0.1/16'), [], /this host has no address that other hosts could reach/],
  [
    [...containerBridge('apps', '10.88.0.1/16'), 'addr add 2001:db8::28/64 dev eth0 nodad'],
    ['2001:db8::1'],
    /advertise_addr +"2001:db8::28"/,
    /bind_addr +"::"/,
  ],
];

async function testChoices(): Promise<void> {
  for (const [index, [commands, join, ...expected]] of cases.entries()) {
    const host = new NetworkHost(`case${index}`, ...commands);
    const output = await host.run(
      'config',
      'explain',
      ...host.flags,
      ...join.flatMap((server) => ['--join', server]),
    );
    for (const pattern of expected) assert.match(output, pattern);
    console.log(`ok: case ${index}`);
  }
}

async function expectMembers(asked: Host, ...members: string[]): Promise<void> {
  await until(`${asked.name} lists ${members.join(', ')}`, async () => {
    const table = await asked.run('members');
    return members.every((member) =>
      new RegExp(`${member}:8301 +alive`).test(table.replaceAll(/[[\]]/g, '')),
    );
  });
}

async function testChangingNetwork(): Promise<void> {
  const server = new NetworkHost('server', ...containerBridge('apps', '172.17.0.1/16'), ...uplink(10));
  const init = JSON.parse(await server.setUp('init', '--format', 'json'));
  assert.deepEqual([init.Address, init.Interface], ['203.0.113.10', 'eth0']);
  server.ip(...fullTunnel);
  await server.startAndWait();
  assert.match(
    server.log(),
    /advertises 203.0.113.10 \(eth0\), because it has advertised that address before/,
  );

  const client = new NetworkHost('client', ...uplink(11));
  assert.match(
    await client.setUp('enroll', init.ClientToken),
    /advertises 203.0.113.11 \(eth0\), because its route/,
  );
  client.ip(...containerBridge('apps', '10.88.0.1/16'));
  await client.startAndWait();
  await expectMembers(server, '203.0.113.10', '203.0.113.11');

  console.log('The client gets a new address while it runs.');
  client.ip('addr del 203.0.113.11/24 dev eth0', ...uplink(12));
  await expectMembers(server, '203.0.113.12');

  console.log('The only server gets a new address while it runs, and then another one while it is stopped.');
  server.ip('addr del 203.0.113.10/24 dev eth0', ...uplink(13));
  await expectMembers(client, '203.0.113.13');
  await server.stop();
  server.ip('addr del 203.0.113.13/24 dev eth0', ...uplink(14));
  await server.startAndWait();
  await expectMembers(client, '203.0.113.14');

  console.log('The client starts before it has an address, and then gets a new one.');
  await client.stop();
  client.ip('addr del 203.0.113.12/24 dev eth0');
  await client.startAndWait();
  client.ip(...uplink(15));
  await expectMembers(client, '203.0.113.14', '203.0.113.15');
  await Promise.all([client.stop(), server.stop()]);
}

async function testIPv6Only(): Promise<void> {
  const address = (last: number) => [`addr add fd00::${last}/64 dev eth0 nodad`];
  const [server, client] = [
    new NetworkHost('server6', ...address(1)),
    new NetworkHost('client6', ...address(2)),
  ];
  const init = JSON.parse(await server.setUp('init', '--format', 'json'));
  await server.startAndWait();
  assert.match(await client.setUp('enroll', init.ClientToken), /advertises fd00::2 /);
  await client.startAndWait();
  await expectMembers(client, 'fd00::1', 'fd00::2');
  await Promise.all([client.stop(), server.stop()]);
}

prepareNamespaces();
ip('link add lan up type bridge');
await testChoices();
await testChangingNetwork();
await testIPv6Only();
