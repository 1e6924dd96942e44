import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { hostNetwork } from '../../../../agent/config/address/host-network.ts';
import { skipWithOneLoopbackAddress } from '../../../linux.ts';

const root = mkdtempSync(join(tmpdir(), 'host-network-'));
afterAll(() => rmSync(root, { recursive: true }));

function write(path: string, text = ''): void {
  mkdirSync(dirname(join(root, path)), { recursive: true });
  writeFileSync(join(root, path), text);
}

function bridge(name: string, ...ports: string[]): void {
  write(`sys/class/net/${name}/bridge/stp_state`);
  for (const port of ports)
    for (const entry of [`brif/${port}`, `lower_${port}`]) write(`sys/class/net/${name}/${entry}`);
}

// The files as Linux has them, on a little-endian machine.
for (const entry of ['eno1/device', 'bond0/lower_eno1', 'tap0/tun_flags']) write(`sys/class/net/${entry}`);
write('sys/class/net/veth0/uevent', 'INTERFACE=veth0\nIFINDEX=5\n');
write('sys/class/net/vx/uevent', 'DEVTYPE=vxlan\nINTERFACE=vx\nIFINDEX=9\n');
bridge('docker0', 'bond0', 'tap0');
bridge('apps', 'veth0', 'tap0');
bridge('empty');
bridge('overlay', 'veth0', 'vx');
bridge('inside4', 'veth0');
bridge('inside6', 'veth0');
write(
  'proc/net/route',
  `Iface\tDestination\tGateway \tFlags\tRefCnt\tUse\tMetric\tMask\t\tMTU\tWindow\tIRTT
inside4\t00000000\t017100CB\t0003\t0\t0\t0\t00000000\t0\t0\t0
apps\t0000080A\t020011AC\t0003\t0\t0\t0\t0000FFFF\t0\t0\t0
apps\t000011AC\t00000000\t0001\t0\t0\t0\t0000FFFF\t0\t0\t0
`,
);
const zeros = '0'.repeat(32);
write(
  'proc/net/ipv6_route',
  `${zeros} 00 ${zeros} 00 fd00${'0'.repeat(27)}1 00000400 00000001 00000000 00000003  inside6\n`,
);

test.each([
  ['eno1', 'hardware', 'a network card'],
  ['docker0', 'hardware', 'a bridge with a bond of network cards, whatever its name is'],
  ['apps', 'local-bridge', 'a bridge with containers and virtual machines, one of which is a router'],
  ['empty', 'local-bridge', 'a bridge without ports'],
  ['overlay', 'virtual', 'a bridge with a tunnel to other hosts'],
  ['inside4', 'virtual', 'a bridge inside a container that has the default route'],
  ['inside6', 'virtual', 'the same with IPv6'],
  ['veth0', 'virtual', 'the interface of a container'],
  ['unknown', 'virtual', 'an interface that /sys does not list'],
])('%s is %s: %s', async (name, kind) => {
  expect(await hostNetwork(root).kindOf(name)).toBe(kind);
});

test('the interface of an address is found by its subnet', async () => {
  expect(await hostNetwork(root).interfaceOfSubnet('172.17.0.1')).toBe('apps');
  expect(await hostNetwork(root).interfaceOfSubnet('10.8.0.1')).toBe('');
});

test('the kernel names the source address of a route', async (t) => {
  await skipWithOneLoopbackAddress(t);
  const network = hostNetwork();
  expect(await network.sourceFor('127.0.0.9')).toBe('127.0.0.1');
  expect(await network.addresses()).toContainEqual(
    expect.objectContaining({ address: '127.0.0.1', prefixLength: 8 }),
  );
});
