import { expect, test } from 'vitest';
import {
  monitorChosenAddress,
  monitorConfiguredAddress,
} from '../../../../agent/config/address/address-monitor.ts';
import { chooseAddress, type SavedAddress } from '../../../../agent/config/address/choose-address.ts';
import type { HostNetwork } from '../../../../agent/config/address/host-network.ts';
import { VirtualClock } from '../../../sim/machine/clock.ts';
import { fakeNetwork } from './fake-network.ts';

const lan = (address = '10.0.0.5', more = {}, routes = {}) =>
  fakeNetwork(
    { eth0: `${address}/24`, ...more },
    { routes: { '0.0.0.0/0': address, ...routes }, kinds: { apps: 'local-bridge' } },
  );
const fullTunnel = () => lan('10.0.0.5', { vpn: '100.64.0.7/32' }, { '0.0.0.0/0': '100.64.0.7' });

function hostWith(first: HostNetwork) {
  const clock = new VirtualClock();
  const network = { ...first };
  const warnings: string[] = [];
  const logger = { debug() {}, info() {}, error() {}, warn: (text: string) => void warnings.push(text) };
  return {
    warnings,
    ports: { clock, logger, network, signal: new AbortController().signal },
    async changeTo(next: HostNetwork, forMs: number) {
      Object.assign(network, next);
      await clock.settleFor(forMs);
    },
  };
}

async function agentWith(first: HostNetwork, servers: string[], saved: SavedAddress | null = null) {
  const host = hostWith(first);
  const agent = { ...host, saved, movedTo: undefined as string | undefined };
  const choice = await chooseAddress({ servers, families: [4, 6], saved }, first);
  const save = async (address: SavedAddress) => {
    agent.saved = address;
  };
  void monitorChosenAddress(choice!, { ...host.ports, servers: () => servers, save }).then((next) => {
    agent.movedTo = next?.address;
  });
  await host.changeTo(first, 10_000);
  return agent;
}

test.each([[[]], [['10.9.0.1']]])(
  'with the servers %j, a bridge and a VPN change nothing, and DHCP does',
  async (servers) => {
    const agent = await agentWith(lan(), servers);
    await agent.changeTo(lan('10.0.0.5', { apps: '172.17.0.1/16' }), 200_000);
    await agent.changeTo(fullTunnel(), 200_000);
    expect(agent).toMatchObject({ movedTo: undefined, saved: { address: '10.0.0.5', interface: 'eth0' } });
    await agent.changeTo(lan('10.0.0.6'), 10_000);
    expect(agent.movedTo).toBe('10.0.0.6');
  },
);

test('an address that exists only for a moment, or is only a guess, is not taken', async () => {
  const agent = await agentWith(lan(), ['10.0.0.1']);
  await agent.changeTo(lan('10.0.0.6'), 3_000);
  await agent.changeTo(fakeNetwork({ eth1: '192.168.1.2/24' }), 200_000);
  await agent.changeTo(lan(), 200_000);
  expect(agent.movedTo).toBeUndefined();
});

test('the agent waits a minute for a VPN that goes down, and returns to it after a boot without it', async () => {
  const servers = ['10.9.0.1'];
  const agent = await agentWith(fullTunnel(), servers);
  await agent.changeTo(lan(), 50_000);
  expect(agent.movedTo).toBeUndefined();
  await agent.changeTo(lan(), 20_000);
  expect(agent.movedTo).toBe('10.0.0.5');
  const next = await agentWith(lan(), servers, agent.saved);
  await next.changeTo(fullTunnel(), 10_000);
  expect(next.movedTo).toBe('100.64.0.7');
});

test('a name that DNS resolves only after the start corrects the choice', async () => {
  const interfaces = { eth0: '203.0.113.10/24', eth1: '10.0.0.5/24' };
  const routes = { '0.0.0.0/0': '203.0.113.10' };
  const agent = await agentWith(fakeNetwork(interfaces, { routes }), ['server.example']);
  expect(agent.saved).toBeNull();
  await agent.changeTo(
    fakeNetwork(interfaces, { routes, names: { 'server.example': ['10.0.0.1'] } }),
    10_000,
  );
  expect(agent.movedTo).toBe('10.0.0.5');
});

test('a bridge that is added later and takes the route to the servers is logged once', async () => {
  const agent = await agentWith(lan(), ['172.17.3.4']);
  await agent.changeTo(lan('10.0.0.5', { apps: '172.17.0.1/16' }), 200_000);
  expect(agent).toMatchObject({
    movedTo: undefined,
    warnings: [expect.stringContaining('into the bridge apps')],
  });
});

test.each([
  ['10.0.0.5', [expect.stringContaining('no longer has the address 10.0.0.5')]],
  ['203.0.113.10', []],
])('the loss of the configured address %s is logged if the host had it', async (address, expected) => {
  const host = hostWith(lan());
  void monitorConfiguredAddress(address, host.ports);
  await host.changeTo(lan(), 10_000);
  await host.changeTo(lan('10.0.0.6'), 60_000);
  expect(host.warnings).toEqual(expected);
});
