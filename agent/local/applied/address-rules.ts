/**
 * Keeps checks that are distributed with `rollcall apply` away from addresses that would give their author
 * more than a check result: a cloud's metadata service, which hands out credentials, and this agent's API.
 * The rules are applied to every connection after the host name is resolved, so that neither a DNS record nor
 * a redirect can bypass them. The checks of editors are also kept away from loopback, whatever the host allows.
 */
import { isIPv6 } from 'node:net';
import { networkInterfaces } from 'node:os';
import type { CheckType, CheckTypes } from '../../../checks/types/check-type.ts';
import { type CheckHost, checkTypes } from '../../../checks/types/index.ts';
import { refusal } from '../../../checks/types/refused.ts';
import {
  type AddressList,
  isListed,
  linkLocal,
  listOf,
  loopback,
} from '../../../proto/parse/address-lists.ts';
import {
  type AppliedPolicy,
  type AppliedRight,
  editorAddressText,
  refusalOf,
} from '../../../proto/schema/applied-rights.ts';
import type { CheckSpec } from '../../../proto/schema/definitions.ts';
import { runForEditor } from './editor-checks.ts';

/**
 * Returns the permissions that this host's configuration must grant before a check distributed with
 * `rollcall apply` may connect to this IP address and port. `apiPorts` are this agent's API ports. An unknown
 * port is treated as an API port.
 */
export function rightsFor(
  address: string,
  port: number | undefined,
  apiPorts: ReadonlySet<number>,
): AppliedRight[] {
  const isIn = (list: AddressList) => isListed(address, list);
  const isApi = (port === undefined || apiPorts.has(port)) && (isIn(loopback) || isIn(ownAddresses()));
  return [...(isIn(linkLocal) ? (['link_local'] as const) : []), ...(isApi ? (['agent_api'] as const) : [])];
}

function ownAddresses(): AddressList {
  const all = Object.values(networkInterfaces()).flatMap((list) => list ?? []);
  return listOf(all.map(({ address }) => `${address}/${isIPv6(address) ? 128 : 32}`));
}

/**
 * Returns the check types like `checkTypes(host)`, but keeps checks distributed with `rollcall apply` from
 * connecting to forbidden addresses. If a run was denied a connection, its result is replaced by a warning
 * that gives the reason.
 */
export function guardedCheckTypes(
  host: CheckHost,
  policy: AppliedPolicy,
  apiPorts: ReadonlySet<number>,
): CheckTypes {
  const unguarded = checkTypes(host);
  const guardedTypes = new WeakMap<CheckSpec, CheckType<CheckSpec>>();
  /**
   * Creates a separate instance of the check type for one check. The instance remembers why a connection was
   * denied during the current run. One variable is enough for that, because runs of one check never overlap.
   */
  const guarded = (isRestricted: boolean): CheckType<CheckSpec> => {
    let reason: string | null = null;
    const clients = host.restrictedTo((addresses, port) => {
      const reasons = addresses.map((address) => {
        const rights = rightsFor(address, port, apiPorts);
        if (!isRestricted) return refusalOf(policy, rights);
        return rights.length > 0 || isListed(address, loopback) ? editorAddressText : null;
      });
      if (!reasons.includes(null)) reason = reasons[0] ?? null;
      return addresses.filter((_, at) => reasons[at] === null);
    });
    const guardedHost = { ...host, ...clients };
    const types = checkTypes(guardedHost);
    return {
      run: async (spec, context) => {
        reason = null;
        const type = await types.load(spec.type);
        const result = await (isRestricted
          ? runForEditor(guardedHost, type, spec, context)
          : type.run(spec, context));
        return reason === null ? result : refusal(reason);
      },
    };
  };
  const typeFor = (spec: CheckSpec) => {
    if (!guardedTypes.has(spec)) guardedTypes.set(spec, guarded(spec.applied?.isRestricted === true));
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
