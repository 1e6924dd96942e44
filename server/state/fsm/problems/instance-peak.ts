/**
 * Remembers how much each host has added to the number of instances that a service should have. When an
 * operator revokes a host, the service then stops waiting for replacements of that host's instances, even if
 * the host has deregistered them before.
 */
import type { ServiceInstances } from '../../catalog/discovery.ts';
import type { InstancePeak } from './state.ts';

/**
 * Returns the peak that includes the present instances. One command can remove hundreds of instances, so each
 * `index` counts once.
 */
export function peakWith(
  known: InstancePeak | undefined,
  { up, down, maintenance }: ServiceInstances,
  index: number,
): InstancePeak {
  const registered = up.size + down.size + maintenance.size;
  const before = known ?? { count: 0, shares: [], index: -1 };
  const isHigher = registered > before.count;
  const mayChange = isHigher || before.shares.some(([, share]) => before.count - share < registered);
  if (!mayChange || (before.index === index && !isHigher)) return before;
  const present = new Map<string, number>();
  for (const instances of [up, down, maintenance])
    for (const { row } of instances) present.set(row.node, (present.get(row.node) ?? 0) + 1);
  const earlier = new Map(before.shares);
  const count = Math.max(before.count, registered);
  const shares: InstancePeak['shares'] = [];
  for (const node of isHigher ? [...present.keys()].sort() : earlier.keys()) {
    const ofOthers = Math.max(before.count - (earlier.get(node) ?? 0), registered - (present.get(node) ?? 0));
    if (ofOthers < count) shares.push([node, count - ofOthers]);
  }
  return { count, shares, index };
}

/** Returns the peak that the service would have had without the instances of `node`. */
export function peakWithout({ count, shares, index }: InstancePeak, node: string): InstancePeak {
  const share = shares.find(([name]) => name === node)?.[1] ?? 0;
  return { count: Math.max(1, count - share), shares: shares.filter(([name]) => name !== node), index };
}
