/**
 * The host of a target without `depends_on`: the gossip member whose IP address all its checks use, or the only
 * host that checks it at `localhost`.
 */

import { isReservedCheckId } from '../../../../proto/schema/built-in-checks.ts';
import { nodeDependenciesKey } from '../../catalog/dependents.ts';
import { ruleOf } from '../former-rules.ts';
import { parsedOrNull } from '../parsed-rows.ts';
import { nodeFailures } from './declared.ts';
import { checksOf, targetsOf } from './link.ts';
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
  parents: (walk, child) => ruleOf(walk.state, membersOf)(walk, child).map(onNode),
  failuresOf(walk, { node }, child) {
    const found = nodeFailures(walk, node);
    return found.length === 0 && stoppedHostOf(walk, child) ? [{ node, check: '' }] : found;
  },
  children({ state }, { node, check }) {
    const row = state.catalog.node(node);
    if (check !== '' || row?.external !== false) return [];
    const local = targetsOf(state, [node]).filter((target) => localHostOf(state, target));
    return [...targetsAt(state, row.address), ...local].flatMap((target) => checksOf(state, target));
  },
  // A host that reports a failure at its own `localhost` is running, so there is no verdict to wait for.
  verdictMs: (state, child) =>
    !localHostOf(state, child.node) && membersOf({ state }, child).length > 0 ? beforeParentMs : 0,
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

/** Returns the host on which a check of a target depends, or [] if none or several have its address. */
export function membersOf(walk: Walk, { node, check }: Failure): string[] {
  if (isReservedCheckId(check)) return [];
  const [local, address] = [localHostOf(walk.state, node), targetOf(walk.state, node)?.hostAddress];
  if (address !== undefined) walk.inputs?.nodeSettings.add(address);
  const names = local ? [local] : address ? walk.state.catalog.lookups.nodeAddress.nodes(address).keys() : [];
  const members = [...names]
    .flatMap((name) => readNode(walk, name) ?? [])
    .filter(({ external, remote }) => !external && (local || remote === undefined));
  // A host that has left may have passed its address on to its successor.
  const present = members.length > 1 ? members.filter(({ state }) => state !== 'left') : members;
  if (present.length !== 1) return [];
  // A member that depends on the target would close a cycle, and nothing behind a cycle is held back.
  const { name, meta } = present[0]!;
  return meta?.[nodeDependenciesKey]?.split(',').some((each) => each.trim() === node) ? [] : [name];
}

/** Returns the only agent of a target whose checks all use `localhost`. */
function localHostOf(state: CauseState, target: string): string | undefined {
  const agents = state.targetAgents.get(target);
  return agents?.length === 1 && targetOf(state, target)?.isLocal ? agents[0] : undefined;
}

/** Matches a part of each IPv4 and IPv6 address, and of each name of the own host. */
const addressPattern = /\d\.\d+\.\d+\.\d|::|(:[\da-f]+){7}|localhost|loopback/i;

/** Returns the definition of a target that may be at the address of a host. */
function targetOf({ applied }: CauseState, name: string) {
  const row = applied.targets.get(name);
  // Parsing takes long for thousands of websites, and most have no IP address.
  return row && addressPattern.test(row.source) ? parsedOrNull('targets', row) : null;
}

const caches = new WeakMap<object, { revision: number; targets: Map<string | undefined, string[]> }>();

function targetsAt(state: CauseState, address: string): readonly string[] {
  const { applied, appliedRevision: revision } = state;
  if (caches.get(applied)?.revision !== revision) {
    const targets = Map.groupBy(
      [...applied.targets.keys()].sort(),
      (name) => targetOf(state, name)?.hostAddress,
    );
    caches.set(applied, { revision, targets });
  }
  return caches.get(applied)!.targets.get(address) ?? [];
}
