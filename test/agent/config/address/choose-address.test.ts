import { expect, test } from 'vitest';
import {
  type AddressRequest,
  chooseAddress,
  describeChoice,
} from '../../../../agent/config/address/choose-address.ts';
import type { HostNetwork } from '../../../../agent/config/address/host-network.ts';
import { fakeNetwork } from './fake-network.ts';

const kinds = { apps: 'local-bridge', vpn: 'virtual' } as const;
const rented = { apps: '172.17.0.1/16', eth0: '203.0.113.10/24' };
const viaEth0 = { '0.0.0.0/0': '203.0.113.10' };
const viaVpn = { '0.0.0.0/0': '100.64.0.7' };
const withVpn = { ...rented, vpn: '100.64.0.7/32' };

function choose(network: HostNetwork, request: Partial<AddressRequest> = {}) {
  return chooseAddress({ servers: [], families: [4, 6], saved: null, ...request }, network);
}

async function addressOf(network: HostNetwork, request: Partial<AddressRequest> = {}) {
  return (await choose(network, request))?.address;
}

test('the first server takes the address of its default route, also a public one', async () => {
  const choice = await choose(fakeNetwork({ eth1: '10.0.0.5/24', ...rented }, { kinds, routes: viaEth0 }));
  expect(describeChoice(choice!)).toBe('203.0.113.10 (eth0), because its default route starts there');
  expect(choice).toMatchObject({ warnings: [], isProvisional: false });
});

test('other hosts take the address of their route to the servers', async () => {
  const network = fakeNetwork(withVpn, { kinds, routes: { ...viaEth0, '100.64.0.0/10': '100.64.0.7' } });
  expect(describeChoice((await choose(network, { servers: ['100.64.0.1'] }))!)).toBe(
    '100.64.0.7 (vpn), because its route to the server 100.64.0.1 starts there',
  );
  expect(await addressOf(network, { servers: ['198.51.100.1'] })).toBe('203.0.113.10');
});

test('the route to most servers wins, and their order does not matter', async () => {
  const network = fakeNetwork({ eth0: '10.0.0.5/24', eth1: '10.0.1.5/24' });
  expect(await addressOf(network, { servers: ['10.0.0.1', '10.0.1.1', '10.0.1.2'] })).toBe('10.0.1.5');
  expect(await addressOf(network, { servers: ['10.0.1.1', '10.0.0.1'] })).toBe('10.0.0.5');
  expect(await addressOf(network, { servers: ['10.0.0.1', '10.0.1.1'] })).toBe('10.0.0.5');
});

test('names are resolved, and a name of the host itself on loopback is ignored', async () => {
  const names = { self: ['127.0.1.1'], other: ['10.0.0.2'] };
  const network = fakeNetwork({ ...rented, eth1: '10.0.0.5/24' }, { kinds, names, routes: viaEth0 });
  expect(await addressOf(network, { servers: ['self', 'other'] })).toBe('10.0.0.5');
});

test('while DNS does not work, the saved address is used, or else the default route', async () => {
  const network = fakeNetwork({ ...rented, eth1: '10.0.0.5/24' }, { kinds, routes: viaEth0 });
  const servers = ['server.example'];
  expect(await choose(network, { servers })).toMatchObject({ address: '203.0.113.10', isProvisional: true });
  const saved = { address: '10.0.0.5', interface: 'eth1', servers };
  expect(await addressOf(network, { servers, saved })).toBe('10.0.0.5');
});

test.each([[[]], [['198.51.100.1']]])(
  'a VPN that takes over the default route changes nothing, with the servers %j',
  async (servers) => {
    const network = fakeNetwork(withVpn, { kinds, routes: viaVpn });
    const saved = { address: '203.0.113.10', interface: 'eth0', servers };
    expect(await addressOf(network, { servers })).toBe('100.64.0.7');
    expect(await choose(network, { servers, saved })).toMatchObject({
      address: '203.0.113.10',
      reason: 'it has advertised that address before',
    });
    // DHCP has assigned a new address as well.
    expect(await addressOf(network, { servers, saved: { ...saved, address: '203.0.113.99' } })).toBe(
      '203.0.113.10',
    );
  },
);

test('the saved address gives way to a route of its own to the servers, and to other servers', async () => {
  const servers = ['100.64.0.1'];
  const saved = { address: '203.0.113.10', interface: 'eth0', servers };
  const lateVpn = fakeNetwork(withVpn, { kinds, routes: { ...viaEth0, '100.64.0.0/10': '100.64.0.7' } });
  expect(await addressOf(lateVpn, { servers, saved })).toBe('100.64.0.7');
  const sameSubnet = fakeNetwork({ ...rented, vpn: '100.64.0.7/24' }, { kinds, routes: viaVpn });
  expect(await addressOf(sameSubnet, { servers, saved })).toBe('100.64.0.7');
  const fullTunnel = fakeNetwork(withVpn, { kinds, routes: viaVpn });
  expect(await addressOf(fullTunnel, { servers: ['10.9.0.1'], saved })).toBe('100.64.0.7');
});

test('a floating address is not taken', async () => {
  const network = fakeNetwork({ eth0: '10.0.0.5/24 10.0.0.100/32', lo: '10.0.0.200/32' });
  expect(await addressOf(network, { servers: ['10.0.0.1'] })).toBe('10.0.0.5');
  expect(await addressOf(network)).toBe('10.0.0.5');
});

test.each([[[]], [['apps']]])(
  'a route to a server that leads into a local bridge is reported and not used, with the links %j down',
  async (down) => {
    const choice = await choose(fakeNetwork(rented, { kinds, down, routes: viaEth0 }), {
      servers: ['172.17.3.4'],
    });
    expect(choice).toMatchObject({
      address: '203.0.113.10',
      warnings: [
        expect.stringMatching(/^the route to the server 172.17.3.4 leads into the bridge apps .* overlaps/),
      ],
    });
  },
);

test('without a default route a network card is preferred, and other interfaces are named', async () => {
  expect(await choose(fakeNetwork(rented, { kinds }))).toMatchObject({
    address: '203.0.113.10',
    warnings: [],
  });
  expect(await choose(fakeNetwork({ vpn: '100.64.0.7/32', ...rented }, { kinds }))).toMatchObject({
    address: '203.0.113.10',
    warnings: [expect.stringContaining('only a guess, because this host also has 100.64.0.7 (vpn):')],
  });
});

test('a host with only loopback, link-local and bridge addresses has nothing to advertise, unless it had before', async () => {
  const network = fakeNetwork({ apps: '172.17.0.1/16', eth0: '169.254.3.3/16' }, { kinds });
  expect(await choose(network, { servers: ['10.0.0.1'] })).toBeNull();
  const saved = { address: '10.0.0.5', interface: 'eth0', servers: ['10.0.0.1'] };
  expect(await addressOf(network, { servers: ['10.0.0.1'], saved })).toBe('10.0.0.5');
});

test('IPv4 is preferred, and IPv6 is used if the host or the servers have nothing else', async () => {
  const routes = { ...viaEth0, '::/0': 'fd00::5' };
  const names = { both: ['fd00::1', '198.51.100.1'] };
  const dual = fakeNetwork({ eth0: '203.0.113.10/24 fd00::5/64' }, { routes, names });
  expect(await addressOf(dual)).toBe('203.0.113.10');
  expect(await addressOf(dual, { servers: ['both'] })).toBe('203.0.113.10');
  expect(await addressOf(dual, { servers: ['fd00::1'] })).toBe('fd00::5');
  expect(await addressOf(dual, { families: [6, 4] })).toBe('fd00::5');
  const only = fakeNetwork(
    { apps: '172.17.0.1/16', eth0: 'fd00::5/64' },
    { kinds, routes: { '::/0': 'fd00::5' } },
  );
  expect(await addressOf(only)).toBe('fd00::5');
  expect(await choose(only, { families: [4] })).toBeNull();
});

test('a temporary or newly added IPv6 address is replaced by the one that stays', async () => {
  const interfaces = { eth0: '2001:db8::abcd/64 2001:db8::5/64' };
  const servers = ['2001:db8::1'];
  expect(await addressOf(fakeNetwork(interfaces, { shortLived: ['2001:db8::abcd'] }), { servers })).toBe(
    '2001:db8::5',
  );
  const saved = { address: '2001:db8::5', interface: 'eth0', servers };
  expect(await addressOf(fakeNetwork(interfaces), { servers, saved })).toBe('2001:db8::5');
});
