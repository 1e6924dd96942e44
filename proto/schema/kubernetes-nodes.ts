/**
 * Connects a host with its Node in Kubernetes. The agent describes the Node in the metadata of its host, and
 * an item of the check `kubernetes` names the Node in its `depends_on`. Both use the UID of the Node, because
 * an unrelated host can have the same name.
 */
import type { Dependency } from './check-labels.ts';

export interface KubernetesNode {
  readonly name: string;
  readonly uid: string;
}

export type NodePhase = 'active' | 'cordoned' | 'removing';

/** The node metadata that an agent with `kubernetes_node` adds. */
export const nodeNameKey = 'kubernetes_node';
export const nodeUidKey = 'kubernetes_uid';
export const nodePhaseKey = 'kubernetes_phase';

/**
 * Whether the agent last saw its Node cordoned, as a drain leaves it. Such a host is expected to go away, and
 * may do so without a shutdown. So its silence counts as one, and it has its `missing_after` to return.
 */
export function isCordoned({ meta }: { readonly meta?: Readonly<Record<string, string>> | null }): boolean {
  return meta?.[nodePhaseKey] === 'cordoned';
}

/** One failed Node is enough to hold an item back, and the dependencies of a check have a limit. */
const failedNodesMax = 20;
const uidPrefix = '_kubernetes_node:';

/** Returns the dependency on the host that runs this Node. No check with that id exists. */
export function hostDependency({ name, uid }: KubernetesNode): Dependency {
  return { node: name, service: '', check: uidPrefix + uid };
}

export function isHostDependency({ check }: Dependency): boolean {
  return check.startsWith(uidPrefix);
}

/** Whether this is the id of the item for the Node `name`. */
export function isNodeItem(checkId: string, name: string): boolean {
  return checkId.endsWith(`:node/${name}`);
}

/** Returns what an item depends on: what its check depends on, and the host and item of each failed Node. */
export function itemDependencies(
  parent: { readonly id: string; readonly dependsOn?: readonly Dependency[] },
  item: { readonly name: string; readonly failedNodes?: readonly KubernetesNode[] },
): Dependency[] {
  const own = (item.failedNodes ?? []).slice(0, failedNodesMax).flatMap((node) => {
    const name = `node/${node.name}`;
    const onItem = { node: '', service: '', check: `${parent.id}:${name}` };
    return item.name === name ? [hostDependency(node)] : [hostDependency(node), onItem];
  });
  return [...(parent.dependsOn ?? []), ...own];
}

/** Returns the `failedNodes` from which `itemDependencies` has made these dependencies. */
export function failedNodesOf(dependencies: readonly Dependency[]): KubernetesNode[] {
  return dependencies
    .filter(isHostDependency)
    .map(({ node, check }) => ({ name: node, uid: check.slice(uidPrefix.length) }));
}
