/**
 * Keeps applied checks away from addresses that would give their author more than a check result: the metadata service of a cloud,
 * which hands out credentials, and the API of this agent. The rules apply to each connection after its name was resolved, so that
 * neither a DNS record nor a redirect gets around them.
 */
import { BlockList, isIPv6 } from 'node:net';
import { networkInterfaces } from 'node:os';
import type { CheckType, CheckTypes } from '../../checks/types/check-type.ts';
import { type CheckHost, checkTypes } from '../../checks/types/index.ts';
import { refusal } from '../../checks/types/refused.ts';
import type { CheckSpec } from '../../proto/schema/definitions.ts';
import { type FleetPolicy, type FleetRight, refusalOf } from '../../proto/schema/fleet-rights.ts';

/** `BlockList` also finds an IPv4 address that is written as IPv6. */
function listOf(networks: readonly string[]): BlockList {
  const list = new BlockList();
  for (const [address = '', bits] of networks.map((network) => network.split('/'))) {
    list.addSubnet(address, Number(bits), familyOf(address));
  }
  return list;
}

function familyOf(address: string): 'ipv4' | 'ipv6' {
  return isIPv6(address) ? 'ipv6' : 'ipv4';
}

/** The last three are the metadata services of Alibaba Cloud, and of AWS and Google Cloud over IPv6. */
const linkLocal = listOf([
  '169.254.0.0/16',
  'fe80::/10',
  '100.100.100.200/32',
  'fd00:ec2::/32',
  'fd20:ce::254/128',
]);
/** A connection to an unspecified address goes to this host. */
const loopback = listOf(['127.0.0.0/8', '0.0.0.0/8', '::1/128', '::/128']);

/** The rights for a connection to this IP address. `apiPorts` are those of this agent. An unknown port may be one of them. */
export function rightsFor(
  withZone: string,
  port: number | undefined,
  apiPorts: ReadonlySet<number>,
): FleetRight[] {
  const address = withZone.replace(/%.*/, '');
  const isIn = (list: BlockList) => list.check(address, familyOf(address));
  const isApi = (port === undefined || apiPorts.has(port)) && (isIn(loopback) || isIn(ownAddresses()));
  return [...(isIn(linkLocal) ? (['link_local'] as const) : []), ...(isApi ? (['agent_api'] as const) : [])];
}

function ownAddresses(): BlockList {
  const all = Object.values(networkInterfaces()).flatMap((list) => list ?? []);
  return listOf(all.map(({ address }) => `${address}/${isIPv6(address) ? 128 : 32}`));
}

/** As `checkTypes(host)`. A run of an applied check that fails because an address was not allowed has a `refusal` as its result. */
export function guardedCheckTypes(
  host: CheckHost,
  policy: FleetPolicy,
  apiPorts: ReadonlySet<number>,
): CheckTypes {
  const unguarded = checkTypes(host);
  const guardedTypes = new WeakMap<CheckSpec, CheckType<CheckSpec>>();
  /** Each check has its own, to know what was refused in its run. Runs of one check do not overlap. */
  const guarded = (): CheckType<CheckSpec> => {
    let reason: string | null = null;
    const clients = host.restrictedTo((addresses, port) => {
      const reasons = addresses.map((address) => refusalOf(policy, rightsFor(address, port, apiPorts)));
      if (!reasons.includes(null)) reason = reasons[0] ?? null;
      return addresses.filter((_, at) => reasons[at] === null);
    });
    const types = checkTypes({ ...host, ...clients });
    return {
      run: async (spec, context) => {
        reason = null;
        const result = await (await types.load(spec.type)).run(spec, context);
        return reason === null ? result : refusal(reason);
      },
    };
  };
  const typeFor = (spec: CheckSpec) => {
    if (!guardedTypes.has(spec)) guardedTypes.set(spec, guarded());
    return guardedTypes.get(spec)!;
  };
  return {
    classOf: (name) => unguarded.classOf(name),
    load: async (name) => {
      const local = await unguarded.load(name);
      return {
        run: (spec, context) => (spec.applied === undefined ? local : typeFor(spec)).run(spec, context),
      };
    },
  };
}
