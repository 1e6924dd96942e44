/**
 * Decides which services an enrolled host may register. One instance can make a whole service count as
 * healthy or as down, so an operator can limit each host to its own services. The state machine applies the
 * limit, so that it holds for every caller.
 */

import { matchesPatterns } from '../../../../proto/parse/glob.ts';
import { refusedServicesMax } from '../../../../proto/schema/journal.ts';
import { joinNames } from '../../../../proto/wording/join-names.ts';
import type { EnrolledNodes } from '../enrolled-nodes.ts';
import type { CheckInput } from './checks.ts';

/** The part of the enrollment table that has the allowed services of each host. */
export interface AllowedServices {
  readonly enrolledNodes: EnrolledNodes;
}

/** Whether the node may have an instance of the service `name`. Case is ignored, as in DNS. */
export function mayRegister({ enrolledNodes }: AllowedServices, node: string, name: string): boolean {
  const patterns = enrolledNodes.get(node)?.services;
  return patterns === undefined || (name !== '' && matchesPatterns(patterns, [name]));
}

/**
 * Whether the check belongs to its node, or to a service that the node may register. The check of a refused
 * service has no `serviceName`.
 */
export function mayRegisterCheck(
  state: AllowedServices,
  { node, serviceId, serviceName }: CheckInput,
): boolean {
  return (serviceId === '' && serviceName === '') || mayRegister(state, node, serviceName);
}

/** Tells an operator which services were refused, and what to do. Returns '' if there are no `names`. */
export function refusalText(node: string, names: Iterable<string>): string {
  const sorted = [...names].sort();
  const list =
    sorted.length < refusedServicesMax ? joinNames(sorted) : `${sorted.slice(0, 5).join(', ')} and many more`;
  if (list === '') return '';
  return `${node} may not register these services: ${list}. They are not in the catalog or in DNS, and their problems are not reported. Remove them from the host, or run \`rollcall allowed-services set ${node} SERVICE...\` on a server with all services of the host.`;
}
