/**
 * The parent of a target whose checks all use the IP address of a gossip member: that member. It holds back
 * only messages, because a host chooses its own address, and must not change the uptime of a target.
 */
import { groupBy } from '../../../../proto/runtime/group-by.ts';
import { isReservedCheckId } from '../../../../proto/schema/built-in-checks.ts';
import { nodeDependenciesKey } from '../../catalog/dependents.ts';
import { parsedOrNull } from '../parsed-rows.ts';
import { nodeFailures } from './declared.ts';
import { checksOf } from './link.ts';
import {
  beforeParentMs,
  type CauseState,
  type Failure,
  onNode,
  type ParentKind,
  readNode,
  type Walk,
} from './parent-kind.ts';

export const member: ParentKind = {
  parents: (walk, child) => (walk.isForUptime ? [] : membersOf(walk, child).map(onNode)),
  failuresOf(walk, { node }, child) {
    const found = nodeFailures(walk, node);
    return found.length === 0 && stoppedHostOf(walk, child) ? [{ node, check: '' }] : found;
  },
  children({ state }, { node, check }) {
    const row = state.catalog.node(node);
    if (check !== '' || row?.external !== false) return [];
    return targetsAt(state, row.address).flatMap((target) => checksOf(state, target));
  },
  verdictMs: (state, child) => (membersOf({ state }, child).length > 0 ? beforeParentMs : 0),
};

/**
 * Returns the record of the member that this check pings, if that member was shut down and is expected back.
 * The ping then says nothing new, so it waits until the host is told as missing. Other checks do not wait,
 * because somebody has lost what they check.
 */
export function stoppedHostOf(walk: Walk, ping: Failure) {
  const { catalog, absentNodes } = walk.state;
  if (catalog.check(ping.node, ping.check)?.type !== 'icmp') return undefined;
  return membersOf(walk, ping).map((name) => absentNodes.get(name))[0];
}

/** Returns the member on which a check of a target depends, or [] if none or several have its address. */
function membersOf(walk: Walk, { node, check }: Failure): string[] {
  const address = isReservedCheckId(check) ? undefined : hostAddressOf(walk.state, node);
  if (address === undefined) return [];
  walk.inputs?.nodeSettings.add(address);
  const members = [...walk.state.catalog.lookups.nodeAddress.nodes(address).keys()]
    .map((name) => readNode(walk, name)!)
    .filter(({ external, remote }) => !external && remote === undefined);
  // A host that has left may have passed its address on to its successor.
  const present = members.length > 1 ? members.filter(({ state }) => state !== 'left') : members;
  if (present.length !== 1) return [];
  // A member that depends on the target would close a cycle, and nothing behind a cycle is held back.
  const { name, meta } = present[0]!;
  return meta?.[nodeDependenciesKey]?.split(',').some((each) => each.trim() === node) ? [] : [name];
}

/** Matches a part of each IPv4 and IPv6 address. */
const addressPattern = /\d\.\d+\.\d+\.\d|::|(:[\da-f]+){7}/i;

function hostAddressOf({ fleet }: CauseState, target: string): string | undefined {
  const row = fleet.targets.get(target);
  // Parsing takes long for thousands of websites, and most have no IP address.
  const mayHaveOne = row && addressPattern.test(row.source);
  return mayHaveOne ? parsedOrNull('targets', row)?.hostAddress : undefined;
}

const caches = new WeakMap<object, { revision: number; targets: Map<string | undefined, string[]> }>();

function targetsAt(state: CauseState, address: string): readonly string[] {
  const { fleet, fleetRevision: revision } = state;
  if (caches.get(fleet)?.revision !== revision) {
    const targets = groupBy([...fleet.targets.keys()].sort(), (name) => hostAddressOf(state, name));
    caches.set(fleet, { revision, targets });
  }
  return caches.get(fleet)!.targets.get(address) ?? [];
}
