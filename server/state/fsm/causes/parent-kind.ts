/**
 * What a kind of parent must answer. A parent is something whose failure explains the failure of its
 * children, such as a switch, a site or a Kubernetes node. `kinds.ts` lists the kinds, and `graph.ts` walks
 * over them.
 */

import type { NodeRow } from '../../../../proto/schema/catalog.ts';
import type { Dependency } from '../../../../proto/schema/check-labels.ts';
import type { CoreState } from '../core-state.ts';
import type { SourceRow } from '../parsed-rows.ts';
import type { Inputs } from '../problems/change-feed.ts';
import type { GoneNodes } from '../problems/nodes.ts';
import type { ProblemsState } from '../problems/state.ts';
import type { Limits } from '../silences/maintenance.ts';
import type { MemberState } from '../site-members.ts';

interface DetectionTime {
  readonly check: string;
  readonly failureMs: number;
  readonly recoveryMs: number;
}

interface CronRuns {
  readonly remoteHost?: string | undefined;
  readonly createdWallMs: number;
  readonly past: readonly { result: string; atWallMs: number }[];
  readonly lastEnd: { atWallMs: number } | null;
}

/** What the rules about causes read of the state. */
export interface CauseState
  extends MemberState,
    GoneNodes,
    Pick<CoreState, 'index' | 'formerRules'>,
    Pick<ProblemsState, 'absentNodes' | 'problems'> {
  readonly applied: {
    readonly targets: ReadonlyMap<string, SourceRow & { readonly detection?: readonly DetectionTime[] }>;
  };
  readonly appliedRevision: number;
  readonly siteFailures: ReadonlyMap<string, { readonly returns: object | null }>;
  readonly remoteOutage: { readonly isOpen: boolean } | null;
  readonly remoteSilentMs: ReadonlyMap<string, number>;
  readonly maintenanceLimits: Limits['maintenanceLimits'];
  readonly cronRuns: ReadonlyMap<string, CronRuns>;
}

/** Identifies a failed check, or a node if `check` is ''. */
export interface Failure {
  readonly node: string;
  readonly check: string;
  /** Set if the node counts as down only because of its maintenance, or that of its instance of `service`. */
  readonly maintenance?: { readonly service: string };
}

/** A child that is cut off fails with its parent for certain, even if it has no problem of its own. */
export type Child = readonly [node: string, check: string, isCutOff?: boolean];

/** One walk of `graph.ts`. */
export interface Walk {
  readonly state: CauseState;
  /** Collects the nodes and services on which the result depends. */
  readonly inputs?: Inputs | undefined;
}

export interface ParentKind {
  /** Returns the parents of a check or node. Parents that are up may be left out. */
  parents(walk: Walk, child: Failure): readonly Dependency[];
  /** Returns the failures that make a parent count as down. Default: each parent is a node that is down. */
  failuresOf?(
    walk: Walk,
    parent: Dependency,
    child: Failure,
    canBeNotified: (failure: Failure) => boolean,
  ): readonly Failure[];
  /** The reverse of the two above. It may list more, but must list each child that has this failed parent. */
  children(walk: Walk, parent: Failure): Iterable<Child>;
  /** Set if children can be cut off with such a parent. */
  readonly cutsOff?: true;
  /** How many milliseconds after the child a parent may be found to have failed. Default: 0. */
  verdictMs?(state: CauseState, child: Failure): number;
  /** The same for a parent whose own check needs several runs to fail. Default: 0. */
  detectionMs?(state: CauseState, child: Failure): number;
  /** How many milliseconds the child gets to recover after such a parent, if that is more than usual. */
  recoveryMs?(state: CauseState, child: Failure & { readonly status?: string }): number;
  /** Words a failed parent. Default: `node NAME` and `NAME is down`, or the same for a check. */
  describe?(state: CauseState, parent: Failure): { name: string; reason: string } | undefined;
}

/** The time that gossip or the check of a parent may need to find a failure. */
export const beforeParentMs = 10_000;

/** Returns the row of a node, and notes that the result of the walk depends on that row. */
export function readNode({ state, inputs }: Walk, name: string): NodeRow | undefined {
  inputs?.nodeSettings.add(name);
  return state.catalog.node(name);
}

export function onNode(node: string): Dependency {
  return { node, service: '', check: '' };
}

/** Compares failures by their start, and puts those without a problem last, so that names decide no order. */
export function byStart({ problems }: CauseState, first: 'oldest' | 'newest') {
  const rankOf = ({ node, check }: Failure) => {
    const row = problems.get(node)?.get(check);
    if (row?.ended !== null) return Number.MAX_SAFE_INTEGER;
    return first === 'oldest' ? row.severityOffset : -row.severityOffset;
  };
  return (a: Failure, b: Failure) => rankOf(a) - rankOf(b);
}
