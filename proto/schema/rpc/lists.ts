/**
 * RPC methods that return one page of a list (of checks, nodes, services and so on), together with counts for
 * the whole list. Only rows that the ACL token may read are listed and counted.
 */
import { listRoutes } from '../../rpc/forwarded-routes.ts';
import type { ProblemCounts, ProblemGroup } from '../lists.ts';
import type { NodeKind } from '../node-kind.ts';
import { rpcOfRoutes } from './forwarded.ts';
import type { ListedProblem } from './problems.ts';

export interface ProblemPage {
  /** Counts of the problems that match the query's `node`, `service` and `check`. */
  readonly counts: ProblemCounts;
  /** Number of entries on all pages. */
  readonly matching: number;
  /**
   * The entries of this page. If an entry combines the same failure on many nodes (`group`), `problem` is the
   * newest of those problems. In this list, `problem.causes` contains problem IDs instead of problem keys.
   */
  readonly entries: ReadonlyArray<{
    readonly problem: ListedProblem;
    readonly nodeKind: NodeKind;
    readonly group: ProblemGroup | null;
    /**
     * The first problems that are combined with this one: the checks of a service, or the services of a
     * failed host.
     */
    readonly related: readonly ListedProblem[];
    readonly relatedCount: number;
  }>;
}

export type { ListQuery, LockQuery, NameQuery, PageQuery, ProblemQuery } from '../api/lists.ts';
export const listRpc = rpcOfRoutes(listRoutes);
