/** Finds what the servers can know in advance will keep a check of `rollcall apply` from working. */

import type { Endpoint } from '../../../proto/runtime/host.ts';
import type { NodeRow } from '../../../proto/schema/catalog.ts';
import type { FleetCheckDefinition } from '../../../proto/schema/definitions/fleet.ts';
import type { CheckSpec } from '../../../proto/schema/definitions.ts';
import { defaultFleetPolicy, type FleetRight, refusalOf } from '../../../proto/schema/fleet-rights.ts';
import { type HostLimit, hostLimits, limitsAgainst } from '../../../proto/schema/host-limits.ts';
import { isListed, linkLocal, loopback } from '../../../proto/text/address-lists.ts';
import { refusalOn } from '../../state/fsm/fleet/definitions.ts';

/** The servers do not know the HTTP ports of the agents, and assume the default. */
const apiPort = 8500;
/** The address of systemd-resolved, which answers for other name servers. */
const localResolver = '127.0.0.53';

/** What checks need from a host, apart from what `refusalOn` examines. */
interface Needs {
  readonly addressRights: readonly FleetRight[];
  readonly limits: readonly HostLimit[];
}

export function needsOf(checks: readonly FleetCheckDefinition[]): Needs {
  const specs = checks.map(({ definition }) => definition.spec);
  return {
    addressRights: [...new Set(specs.flatMap(addressRightsOf))],
    limits: [...new Set(specs.flatMap(limitsAgainst))],
  };
}

export interface Obstacle {
  /**
   * What happens to the check. A host refuses a check that it does not allow, but runs a check that it is
   * unable to perform.
   */
  readonly effect: 'will not run' | 'will fail';
  /** Worded as the end of a sentence. */
  readonly reason: string;
}

/** Returns a function that says why one of the checks cannot work on a host, or returns null. */
export function obstacleFinder(checks: readonly FleetCheckDefinition[]): (host: NodeRow) => Obstacle | null {
  const { addressRights, limits } = needsOf(checks);
  return (host) => {
    const reason =
      refusalOn(host, checks) ?? refusalOf(host.settings?.appliedChecks ?? defaultFleetPolicy, addressRights);
    if (reason !== null) return { effect: 'will not run', reason };
    const limit = limits.find((each) => host.settings?.limits?.includes(each));
    return limit === undefined ? null : { effect: 'will fail', reason: hostLimits[limit] };
  };
}

/**
 * Returns the address, such as `localhost`, with which this check reaches the host that runs it. Undefined if
 * there is none.
 */
export function ownAddressIn(spec: CheckSpec): string | undefined {
  if (spec.type === 'icmp') return [spec.host].find(isOwnHost);
  // Finds `-H localhost`, `--host=localhost`, `localhost:80` and URLs.
  if (spec.type === 'script') {
    const words = spec.args.flatMap((arg) => arg.split(/[\s=]/));
    // These programs pass their arguments to another host, where `localhost` is right.
    if (words.some((word) => /(^|\/)(ssh|check_by_ssh)$/.test(word))) return undefined;
    return words
      .map((word) => endpointOfUrl(word)?.host ?? word.replace(/^([^:]+):\d+$/, '$1'))
      .find(isOwnHost);
  }
  const host = endpointOf(spec)?.host ?? '';
  return isOwnHost(host) && !(spec.type === 'dns' && host === localResolver) ? host : undefined;
}

function isOwnHost(host: string): boolean {
  return (
    /^((.+\.|ip6-)?localhost|localhost\.localdomain|ip6-loopback)\.?$/i.test(host) || isListed(host, loopback)
  );
}

function addressRightsOf(spec: CheckSpec): FleetRight[] {
  const endpoint = endpointOf(spec);
  if (endpoint === null) return [];
  if (isListed(endpoint.host, linkLocal)) return ['link_local'];
  return endpoint.port === apiPort && isOwnHost(endpoint.host) ? ['agent_api'] : [];
}

/**
 * Returns the server that the agent connects to in order to check it. Null if there is none, or if a proxy
 * connects.
 */
function endpointOf(spec: CheckSpec): Endpoint | null {
  if (spec.type === 'http') return spec.proxy ? null : endpointOfUrl(spec.url);
  if (spec.type === 'dns') return spec.server;
  return 'target' in spec ? spec.target : null;
}

/** The port is 0 if it is the default of the URL's scheme. */
function endpointOfUrl(text: string): Endpoint | null {
  if (!text.includes('://') || !URL.canParse(text)) return null;
  const { hostname, port } = new URL(text);
  return { host: hostname.replace(/^\[|\]$/g, ''), port: Number(port) };
}
