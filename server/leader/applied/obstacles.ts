/** Finds what the servers can know in advance will keep a check of `rollcall apply` from working. */

import { isListed, linkLocal } from '../../../proto/parse/address-lists.ts';
import { type AppliedRight, defaultAppliedPolicy, refusalOf } from '../../../proto/schema/applied-rights.ts';
import type { NodeRow } from '../../../proto/schema/catalog.ts';
import type { FleetCheckDefinition } from '../../../proto/schema/definitions/applied.ts';
import { endpointOf, isOwnHost } from '../../../proto/schema/definitions/own-address.ts';
import type { CheckSpec } from '../../../proto/schema/definitions.ts';
import { type HostLimit, hostLimits, limitsAgainst } from '../../../proto/schema/host-limits.ts';
import { refusalOn } from '../../state/fsm/applied/definitions.ts';

/** The servers do not know the HTTP ports of the agents, and assume the default. */
const apiPort = 8500;

/** What checks need from a host, apart from what `refusalOn` examines. */
interface Needs {
  readonly addressRights: readonly AppliedRight[];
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
      refusalOn(host, checks) ??
      refusalOf(host.settings?.appliedChecks ?? defaultAppliedPolicy, addressRights);
    if (reason !== null) return { effect: 'will not run', reason };
    const limit = limits.find((each) => host.settings?.limits?.includes(each));
    return limit === undefined ? null : { effect: 'will fail', reason: hostLimits[limit] };
  };
}

function addressRightsOf(spec: CheckSpec): AppliedRight[] {
  const endpoint = endpointOf(spec);
  if (endpoint === null) return [];
  if (isListed(endpoint.host, linkLocal)) return ['link_local'];
  return endpoint.port === apiPort && isOwnHost(endpoint.host) ? ['agent_api'] : [];
}
