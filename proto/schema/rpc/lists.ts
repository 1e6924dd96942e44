/**
 * RPC methods that return one page of a list (of checks, nodes, services and so on), together with counts for the whole
 * list. Only rows that the ACL token may read are listed and counted.
 */
import { z } from 'zod';
import type {
  FleetMap,
  ListedCheck,
  ListedInstance,
  ListedNode,
  ListedService,
  ListPage,
  LockPage,
  ProblemCounts,
  ProblemGroup,
} from '../lists.ts';
import { type NodeKind, nodeKinds } from '../node-kind.ts';
import type { ListedProblem } from './problems.ts';
import { call } from './wire.ts';

/** A value to filter by, where '' selects everything. */
const name = z.string().max(1_000);

const pageQuery = z.object({
  node: name,
  /** Name of a service. */
  service: name,
  /** Id of a check. */
  check: name,
  /** Search words, each of which must occur in one of the row's texts. */
  text: name,
  offset: z.int().nonnegative(),
  limit: z.int().min(0).max(1_000),
  /** Maximum number of characters to return of each output and of notes. */
  outputMax: z.int().nonnegative(),
});
export type PageQuery = Readonly<z.infer<typeof pageQuery>>;

const listQuery = pageQuery.extend({
  /** Selects only the rows of hosts, of targets or of cron jobs. Other rows are not counted either. */
  kind: z.enum(['', ...nodeKinds]).optional(),
  /** Selects only checks that have this ID, or that belong to a service with this ID or name. */
  named: name,
  /**
   * Lists checks as Consul's API does: including `serfHealth` and maintenance checks, and with their last recorded
   * status even if their node has failed.
   */
  recorded: z.boolean(),
  statuses: z.array(name).max(16).readonly(),
  tag: name,
  /** Selects rows by a check label or by node metadata, given as `KEY=VALUE`. */
  label: name,
  /** What to group the rows by: `tag`, or the key of a label. */
  group: name,
  inGroup: name,
  withChoices: z.boolean(),
});
export type ListQuery = Readonly<z.infer<typeof listQuery>>;

const problemQuery = pageQuery.extend({
  /**
   * Filters by whether a problem is expected, that is, needs no action because its node or check is starting, stopping,
   * silenced or in maintenance. True selects only expected problems, and false only the others. Null selects both, with
   * the expected problems last.
   */
  expected: z.boolean().nullable(),
  /** Whether to combine a service with its causes, and the same failure on many nodes, into one entry. */
  grouped: z.boolean(),
  /**
   * The key of a group, which is the same failure on many nodes. If it is set, the page lists the problems of that
   * group by node.
   */
  inGroup: name,
});
export type ProblemQuery = Readonly<z.infer<typeof problemQuery>>;

export interface ProblemPage {
  /** Counts of the problems that match the query's `node`, `service` and `check`. */
  readonly counts: ProblemCounts;
  /** Number of entries on all pages. */
  readonly matching: number;
  /**
   * The entries of this page. If an entry combines the same failure on many nodes (`group`), `problem` is the newest of
   * those problems. In this list, `problem.causes` contains problem IDs instead of problem keys.
   */
  readonly entries: ReadonlyArray<{
    readonly problem: ListedProblem;
    readonly nodeKind: NodeKind;
    readonly group: ProblemGroup | null;
    /** The first problems that are combined with this one: the checks of a service, or the services of a failed host. */
    readonly related: readonly ListedProblem[];
    readonly relatedCount: number;
  }>;
}

const nameQuery = z.object({
  fields: z
    .array(z.enum(['Node', 'ServiceID', 'ServiceName', 'CheckID', 'Name']))
    .max(5)
    .readonly(),
  prefix: name,
  /** If set, only the name most similar to this value is returned, which is the value itself if such a name exists. */
  near: name,
});
export type NameQuery = Readonly<z.infer<typeof nameQuery>>;

const lockQuery = pageQuery.pick({ text: true, offset: true, limit: true }).extend({ status: name });
export type LockQuery = Readonly<z.infer<typeof lockQuery>>;

export const listRpc = {
  'lists.checks': call(listQuery).returns<ListPage<ListedCheck>>(),
  'lists.instances': call(listQuery).returns<ListPage<ListedInstance>>(),
  'lists.nodes': call(listQuery).returns<ListPage<ListedNode>>(),
  'lists.services': call(listQuery).returns<ListPage<ListedService>>(),
  /** Returns the status of every host, grouped by the key `group` of the hosts' metadata. */
  'lists.map': call(z.object({ group: name })).returns<FleetMap>(),
  'lists.locks': call(lockQuery).returns<LockPage>(),
  /** Returns one page of the problem list. Rejects with PERMISSION_DENIED if the token may not read anything. */
  'lists.problems': call(problemQuery).returns<ProblemPage>(),
  /** The first 10,000 distinct names that match, sorted. `total` counts all names in these fields. */
  'lists.names': call(nameQuery).returns<{ names: readonly string[]; matching: number; total: number }>(),
};
