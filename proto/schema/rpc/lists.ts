/** One page of a list, with the counts of the whole list. Only what the token may read is listed and counted. */
import { z } from 'zod';
import type {
  ListedCheck,
  ListedInstance,
  ListedNode,
  ListedService,
  ListPage,
  LockPage,
  ProblemCounts,
  ProblemGroup,
} from '../lists.ts';
import type { ListedProblem } from './problems.ts';
import { call } from './wire.ts';

/** '' selects all. */
const name = z.string().max(1_000);

const pageQuery = z.object({
  node: name,
  /** Name of a service. */
  service: name,
  /** Id of a check. */
  check: name,
  /** Words that must all be in the texts of a row. */
  text: name,
  offset: z.int().nonnegative(),
  limit: z.int().min(0).max(1_000),
  /** Longer outputs and notes are cut after so many characters. */
  outputMax: z.int().nonnegative(),
});
export type PageQuery = Readonly<z.infer<typeof pageQuery>>;

const listQuery = pageQuery.extend({
  /** Only checks with this id, or of the service with this id or name. */
  named: name,
  /** Checks as in Consul's API: also `serfHealth` and maintenance, and by their own status if their node has failed. */
  recorded: z.boolean(),
  statuses: z.array(name).max(16).readonly(),
  tag: name,
  /** `KEY=VALUE` of a check or of the metadata of a node. */
  label: name,
  /** `tag`, or the key of a label. */
  group: name,
  inGroup: name,
  withChoices: z.boolean(),
});
export type ListQuery = Readonly<z.infer<typeof listQuery>>;

const problemQuery = pageQuery.extend({
  /** Null: both, the expected ones last. */
  expected: z.boolean().nullable(),
  /** The same failure on many nodes is one entry. */
  grouped: z.boolean(),
  /** Key of a group: its problems, by node. */
  inGroup: name,
});
export type ProblemQuery = Readonly<z.infer<typeof problemQuery>>;

export interface ProblemPage {
  /** Of the problems of `node`, `service` and `check`. */
  readonly counts: ProblemCounts;
  /** Number of entries on all pages. */
  readonly matching: number;
  /** Of a group, `problem` is the newest. `causes` has ids. */
  readonly entries: ReadonlyArray<{ readonly problem: ListedProblem; readonly group: ProblemGroup | null }>;
}

const nameQuery = z.object({
  fields: z
    .array(z.enum(['Node', 'ServiceID', 'ServiceName', 'CheckID', 'Name']))
    .max(5)
    .readonly(),
  prefix: name,
  /** Only the most similar name, which is this one if it exists. */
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
  'lists.locks': call(lockQuery).returns<LockPage>(),
  /** Fails with PERMISSION_DENIED if the token may read nothing. */
  'lists.problems': call(problemQuery).returns<ProblemPage>(),
  /** The first 10,000 distinct names that match, sorted. `total` counts all names in these fields. */
  'lists.names': call(nameQuery).returns<{ names: readonly string[]; matching: number; total: number }>(),
};
