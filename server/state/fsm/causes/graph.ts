/**
 * Walks between failures and their parents. A problem is held back by its root: a failed parent that has no
 * failed parent. This file names no kind of parent; see `kinds.ts`.
 */
import type { Dependency } from '../../../../proto/schema/check-labels.ts';
import { afterParentMs } from '../../../../proto/schema/constants.ts';
import { parentKinds } from './kinds.ts';
import { byStart, type CauseState, type Failure, type ParentKind, type Walk } from './parent-kind.ts';

/** Maximum number of failed parents that are examined for one failure. Without a root by then, it is notified. */
const visitsMax = 500;
/**
 * Maximum number of parents that are examined for the failures of one node, with the same result. Otherwise one
 * host whose checks all depend on each other could keep the leader from notifying anything for minutes.
 */
const parentsPerNodeMax = 300;
/** Maximum number of children that are examined for one root. */
const childrenMax = 5_000;
/** The same for the children on the node of a failed check, because all checks of a node can fail at once. */
const ownChildrenMax = 100;

export interface Root extends Failure {
  readonly kind: ParentKind;
  /** The parent that this failure makes count as down. */
  readonly dependency: Dependency;
  /** The direct parent through which the root was found. Missing if the root is a direct parent. */
  readonly via?: Dependency;
}

export interface RootOptions extends Omit<Walk, 'state'> {
  /** The failures of a node for which this returns false count as having no parents. */
  isFollowed?(node: string): boolean;
  /** A failure for which this returns true is no parent of `child`. */
  isIgnored?(failure: Failure, child: Failure, kind: ParentKind): boolean;
  /** Whether a failure is silenced or in maintenance. */
  isPlanned?(failure: Failure): boolean;
}

/**
 * Returns the root of a failure, or null if there is none, as for failures that only depend on each other. Of
 * several roots, one that is not planned wins, then the nearest, and then the oldest.
 */
export function rootOf(state: CauseState, failure: Failure, options: RootOptions = {}): Root | null {
  const { inputs, isFollowed, isIgnored, isPlanned } = options;
  const walk = { ...options, state };
  const parentsByNode = new Map<string, number>();
  const canBeNotified = (each: Failure) => failedParentsOf(each).length === 0 && !isPlanned?.(each);
  const failedParentsOf = (child: Failure): Root[] => {
    if (isFollowed?.(child.node) === false) return [];
    const found: Root[][] = [];
    for (const kind of parentKinds) {
      for (const dependency of kind.parents(walk, child)) {
        const { node, service } = dependency;
        inputs?.nodes.add(child.node);
        if (service === '') inputs?.nodes.add(node || child.node);
        else inputs?.services.add(service);
        parentsByNode.set(child.node, (parentsByNode.get(child.node) ?? 0) + 1);
        const all = kind.failuresOf?.(walk, dependency, child, canBeNotified) ?? [{ node, check: '' }];
        const roots = all
          .filter((each) => !isIgnored?.(each, child, kind))
          .map((each) => ({ ...each, kind, dependency }));
        if (roots.length > 0) found.push(roots);
      }
    }
    return found.sort(([a], [b]) => byStart(state, 'oldest')(a!, b!)).flat();
  };
  const open = failedParentsOf(failure);
  if (open.length === 0) return null;
  // A site stands for its hosts even if it depends on one of them, and so is part of a cycle.
  const certain = open.find(({ kind }) => kind.cutsOff);
  let planned: Root | undefined;
  const seen = new Set([keyOf(failure)]);
  // Breadth-first search: the loop appends to `open` while it iterates over it.
  for (const parent of open) {
    if (seen.has(keyOf(parent))) continue;
    if (seen.size >= visitsMax || (parentsByNode.get(parent.node) ?? 0) > parentsPerNodeMax) break;
    seen.add(keyOf(parent));
    inputs?.nodes.add(parent.node);
    const next = failedParentsOf(parent);
    if (next.length === 0 && !isPlanned?.(parent)) return parent;
    if (next.length === 0) planned ??= parent;
    for (const each of next) open.push({ ...each, via: parent.via ?? parent.dependency });
  }
  return planned ?? certain ?? null;
}

/** Returns what fails with this node for certain, such as the hosts of a site. */
export function cutOffWith(state: CauseState, root: Failure): Failure[] {
  const kinds = parentKinds.filter(({ cutsOff }) => cutsOff);
  const children = kinds.flatMap((kind) => [...kind.children({ state }, root)]);
  return children.flatMap(([node, check, isCutOff]) => (isCutOff ? { node, check } : []));
}

/**
 * Returns every node and check that has this root, directly or through others. The list also has some that
 * work, or that have another root.
 */
export function behind(state: CauseState, root: Failure, inputs?: Walk['inputs']): Failure[] {
  const found = new Map([[keyOf(root), root]]);
  const counts = { all: 0, own: 0 };
  // The loop also visits what it adds to `found`.
  for (const parent of found.values()) {
    for (const kind of parentKinds) {
      for (const [node, check] of kind.children({ state, inputs }, parent)) {
        const isOwn = node === root.node && root.check !== '';
        if (++counts.all > childrenMax || (isOwn && ++counts.own > ownChildrenMax)) break;
        found.set(keyOf({ node, check }), { node, check });
      }
    }
  }
  return [...found.values()].slice(1);
}

/**
 * Returns times in milliseconds, each the longest of all kinds:
 * - `verdictMs`: how long a failure waits for the verdict about its parents;
 * - `contactMs`: the same without the time that the checks of parents need;
 * - `recoveryMs`: how long it gets to recover after its root has recovered.
 */
export function waitOf(state: CauseState, child: Failure & { readonly status?: string }) {
  const all = (time: 'verdictMs' | 'detectionMs' | 'recoveryMs') =>
    parentKinds.map((kind) => kind[time]?.(state, child) ?? 0);
  // A failed host has already had its `remote.failed_after` to return.
  const usualMs = child.status === 'failed' ? 0 : afterParentMs;
  const contactMs = Math.max(...all('verdictMs'));
  const verdictMs = Math.max(contactMs, ...all('detectionMs'));
  return { verdictMs, contactMs, recoveryMs: Math.max(usualMs, ...all('recoveryMs')) };
}

function keyOf({ node, check }: Failure): string {
  return JSON.stringify([node, check]);
}
