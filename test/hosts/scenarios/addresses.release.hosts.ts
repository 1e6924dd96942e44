/**
 * Hosts with several addresses choose the one that the others reach, keep it when bridges appear, and fit
 * their gossip into a tunnel.
 */
import { expect } from 'vitest';
import {
  aliveMembers,
  enroll,
  eventLog,
  failuresIn,
  get,
  init,
  type JoinTokens,
  waitUntilHealthy,
} from '../cluster.ts';
import { install } from '../packages.ts';
import { Scenario } from '../scenario.ts';

const scenario = new Scenario('addresses');
const { step, router } = scenario;

const server = scenario.host('server-1', { interfaces: { eth0: '10.20.0.11' } });
const rented = scenario.host('rented-1', {
  interfaces: { ens3: '203.0.113.20' },
  bridges: { docker0: '172.17.0.1/16' },
});
const laptop = scenario.host('laptop-1', { interfaces: { eth0: '10.20.0.100' } });
const branch = scenario.host('branch-1', { interfaces: { eth0: '192.168.1.50', wg0: '100.64.0.50' } });

const clients = [rented, laptop, branch];
const addresses: Record<string, string> = {
  'server-1': '10.20.0.11',
  'rented-1': '203.0.113.20',
  'laptop-1': '10.20.0.100',
  'branch-1': '100.64.0.50',
};
let tokens: JoinTokens;

step('init prints the address that it has chosen', async () => {
  await Promise.all([server, ...clients].map((host) => install(host)));
  const result = await init(server);
  tokens = result.tokens;
  expect(result.output).toContain(addresses[server.name]);
});

step(
  'enroll chooses and prints the public address instead of docker0, and the tunnel instead of the office',
  async () => {
    for (const host of clients) expect(await enroll(host, tokens.client)).toContain(addresses[host.name]);
    await expectAddresses();
  },
);

step('bridges that are added later change nothing, also after a restart or a reboot', async () => {
  await server.addBridge('docker0', '172.17.0.1/16');
  await server.addBridge('virbr0', '192.168.122.1/24');
  await laptop.addBridge('br-5f1c2d3e4a5b', '172.18.0.1/16');
  // No program is known by this name, and the address is lower than that of eth0.
  await laptop.addBridge('guests', '10.0.3.1/24');
  await server.run('systemctl restart rollcall');
  await expectAddresses();
  await laptop.reboot();
  await expectAddresses();
});

step('a host that gets a new address from DHCP comes back with that address', async () => {
  addresses[laptop.name] = '10.20.0.177';
  laptop.changeAddresses({ eth0: '10.20.0.177' });
  await laptop.reboot();
  await expectAddresses();
});

step('gossip with full packets passes the tunnel in both directions', async () => {
  // Gossip puts as many waiting user events into a packet as fit. Events of many sizes fill packets up to
  // their limit.
  const before = await router.tunnelPackets();
  const options = `-fsS -H 'X-Consul-Token: ${await server.run('cat /etc/rollcall.d/operator.token')}'`;
  const url = 'http://127.0.0.1:8500/v1/event';
  const payloads = Array.from({ length: 12 }, (_, index) => 'x'.repeat(40 + 25 * index));
  const requests = payloads.map((payload) => `${options} -X PUT -d ${payload} ${url}/fire/test`);
  for (const host of [server, branch]) await host.run(`curl --parallel ${requests.join(' --next ')}`);
  for (const host of [server, branch]) {
    const received = async () => JSON.parse(await host.run(`curl ${options} ${url}/list`));
    await expect.poll(received).toHaveLength(2 * payloads.length);
  }
  const after = await router.tunnelPackets();
  expect(after.dropped).toBe(0);
  expect(after.large).toBeGreaterThan(before.large);
});

step('the tunnel does drop larger packets and fragments', async () => {
  // With the headers of ICMP and IP, 1,252 bytes of data make a packet of 1,280 bytes.
  await server.run('ping -c 1 -s 1252 100.64.0.50');
  expect((await server.attempt('ping -c 1 -W 1 -s 1253 100.64.0.50')).exitCode).toBe(1);
  expect((await branch.attempt('ping -c 1 -W 1 -s 1253 10.20.0.11')).exitCode).toBe(1);
  // The server has sent one packet, and the host behind the tunnel two fragments.
  expect((await router.tunnelPackets()).dropped).toBe(3);
});

step('the event log has no failure', async () => {
  expect(failuresIn(await eventLog(server))).toEqual([]);
});

/** Waits until gossip and the catalog have the expected address of every host. */
async function expectAddresses(): Promise<void> {
  await waitUntilHealthy([server], clients);
  for (const host of [server, ...clients]) await expect.poll(() => aliveMembers(host)).toEqual(addresses);
  const inCatalog = async () => {
    const nodes = await get<Array<{ Node: string; Address: string }>>(server, '/v1/catalog/nodes');
    return Object.fromEntries(nodes.map(({ Node, Address }) => [Node, Address]));
  };
  await expect.poll(inCatalog).toEqual(addresses);
}
