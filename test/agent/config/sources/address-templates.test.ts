import { expect, test } from 'vitest';
import { formatProblem, Problems } from '../../../../agent/config/problems.ts';
import { resolveAddressTemplates } from '../../../../agent/config/sources/address-templates.ts';
import type { HostAddress } from '../../../../agent/config/sources/host-addresses.ts';
import { fromPlain, type SourceObject, toPlain } from '../../../../agent/config/sources/source-tree.ts';

const address = (name: string, ip: string): HostAddress => {
  return { interface: name, address: ip, family: ip.includes(':') ? 6 : 4, loopback: name === 'lo' };
};
const host = {
  hostname: 'web',
  folder: '/',
  env: {},
  defaultInterface: 'eth0',
  addresses: [
    address('lo', '127.0.0.1'),
    address('eth0', '2001:db8::1'),
    address('eth0', '10.1.2.3'),
    address('docker0', '172.17.0.1'),
    address('eth1', '8.8.4.4'),
  ],
};

function resolve(settings: object, complete = true) {
  const problems = new Problems();
  const tree = fromPlain(settings, { file: 'a.hcl', line: 1, column: 1 }) as SourceObject;
  const resolved = toPlain(resolveAddressTemplates(tree, { host, complete }, problems));
  return { resolved, problems: problems.sorted([]).map(formatProblem) };
}

// Consul 1.8.7 chose the same addresses on a host with these interfaces; the last form is for several
// listeners.
test.each([
  ['{{ GetPrivateIP }}', '10.1.2.3'],
  ['{{ GetPublicIP }}', '8.8.4.4'],
  ['{{GetInterfaceIP "docker0"}}', '172.17.0.1'],
  ['{{ GetInterfaceIP `eth0` }}', '10.1.2.3'],
  ['{{ GetAllInterfaces | include "network" "172.17.0.0/16" | attr "address" }}', '172.17.0.1'],
  ['{{ GetPrivateInterfaces | include "network" "10.0.0.0/8" | attr "address" }}', '10.1.2.3'],
  ['{{ GetAllInterfaces | include "name" "^dock" | attr "address" }}', '172.17.0.1'],
  ['127.0.0.1 {{ GetPrivateInterfaces | join "address" " " }}', '127.0.0.1 10.1.2.3 172.17.0.1'],
])('the template %s', (template, expected) => {
  expect(resolve({ client_addr: template, addresses: { http: template }, retry_join: ['{{'] })).toEqual({
    resolved: { client_addr: expected, addresses: { http: expected }, retry_join: ['{{'] },
    problems: [],
  });
});

test.each([
  ['{{ GetInterfaceIP "eth9" }}', 'matches no IPv4 address of this host'],
  ['{{ GetDefaultInterfaces }}', 'is not supported: write the address'],
  ['{{ GetPrivateIP | sort "size" }}', 'is not supported because of "sort size": write the address'],
  ['{{ GetAllInterfaces | attr "address" }}', 'matches 127.0.0.1 and 10.1.2.3: write the address'],
  [
    '{{ GetAllInterfaces | include "name" "(" }}',
    'is not valid: error parsing regexp: missing closing ): `(`',
  ],
  ['{{ GetAllInterfaces | include "network" "x" }}', 'matches no IPv4 address of this host'],
])('an unusable template is an error: %s', (template, message) => {
  expect(resolve({ bind_addr: template })).toEqual({
    resolved: {},
    problems: [`a.hcl:1:1: error: bind_addr: ${template} ${message}`],
  });
  // The file may be for another host.
  expect(resolve({ bind_addr: template }, false).problems).toEqual([expect.stringContaining('warning')]);
});

test.each(['retry_join', 'start_join', 'recursors'])('templates in the list %s are applied', (key) => {
  const items = ['{{ GetPrivateIP }}:1', 'other', '{{ GetPrivateInterfaces | join "address" " " }}'];
  expect(resolve({ [key]: items }).resolved).toEqual({
    [key]: ['10.1.2.3:1', 'other', '10.1.2.3', '172.17.0.1'],
  });
});
