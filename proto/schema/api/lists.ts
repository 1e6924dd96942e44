/**
 * Schemas of the routes that return one page of a list, with counts for the whole list. Only rows that the
 * token may read count.
 */
import * as z from 'zod';
import { listedNamesMax } from '../limits.ts';
import {
  listedCheck,
  listedInstance,
  listedNode,
  listedService,
  listSummary,
  nodeKind,
  problemCounts,
  problemGroup,
} from '../lists.ts';
import { nodeKinds } from '../node-kind.ts';
import { count, text } from './fields.ts';
import {
  flagParameter,
  type JsonOf,
  parameter,
  queryText,
  textParameter,
  type ValuesOf,
  validated,
} from './operation.ts';
import { problem } from './problem.ts';

export { fleetMap, lockPage } from '../lists.ts';

/** A whole number with a default. A value above `max` counts as `max`. */
const countOr = (fallback: number, max = Infinity) =>
  parameter((query, name) => Math.min(max, query.count(name, 0) ?? fallback));
const optionalFlag = parameter((query, name) => (query.has(name) ? query.flag(name) : null));

const page = {
  node: textParameter('node', 'Only the rows of this node.'),
  service: textParameter('service', 'Only the rows of the service with this name.'),
  text: textParameter(
    'q',
    'Only rows that contain all of these words. Upper and lower case are treated alike.',
  ),
  offset: countOr(0)('offset', 'Number of rows to skip.'),
  limit: countOr(100, 1_000)('limit', 'Maximum number of rows: at most 1,000; default 100.'),
  check: textParameter('check', 'Only the rows of the check with this id.'),
  outputMax: countOr(500)('output', 'Outputs are cut after this number of characters; default 500.'),
};
export type PageQuery = ValuesOf<typeof page>;

export const listQuery = {
  ...page,
  kind: validated(z.enum(['', ...nodeKinds]))(
    'kind',
    'List and count only the rows of this kind of node: `host`, `target`, `job` (a cron job) or `site`.',
  ),
  statuses: validated(z.array(queryText).max(16))('status', 'Only rows with this status; repeatable.'),
  tag: textParameter('tag', 'Only rows with this tag of a service.'),
  label: textParameter(
    'label',
    'Only rows whose check has this label, or whose node has this metadata. Write it as `KEY=VALUE`.',
  ),
  group: textParameter(
    'group',
    'Group the rows by `tag` or by the label with this key, and list the groups instead of the rows.',
  ),
  inGroup: textParameter('in-group', 'With `group`: lists the rows of the group with this name.'),
  withChoices: flagParameter('choices', 'Also return all tags and labels by which the list can be filtered.'),
  named: textParameter(
    'named',
    'Only the checks that this text names. The text may be the id of a check, which also selects its items, or the id or name of a service, which selects all checks of that service.',
  ),
  types: validated(z.array(queryText).max(16))(
    'type',
    'In the list of checks: only those of this type, such as `disk`; repeatable.',
  ),
  recorded: flagParameter(
    'recorded',
    'List the checks as the catalog stores them: include `serfHealth` and maintenance checks, and show each check with its own status even if its node has failed. The checks of a failed remote host are still counted and sorted as `failed`.',
  ),
};
export type ListQuery = ValuesOf<typeof listQuery>;

const withFigures = flagParameter(
  'figures',
  'Add current figures, such as response times, to the first 100 rows. The servers ask the agents for them.',
);

export const checkQuery = {
  ...listQuery,
  ids: validated(z.array(queryText).max(100))('id', 'Only the checks with these ids; repeatable.'),
  withoutService: flagParameter('no-service', 'Only the checks that belong to no service.'),
  withFigures,
  withHistory: flagParameter('history', 'Add the recent history and the uptime to the first 20 rows.'),
};

export const nodeQuery = {
  ...listQuery,
  withFigures,
  names: validated(z.array(queryText).max(listedNamesMax))(
    'name',
    `Only the nodes with these names; repeatable, up to ${listedNamesMax} times.`,
  ),
  remote: flagParameter('remote', 'List and count only the hosts that run a remote agent.'),
  site: textParameter('site', 'List and count only this site and the nodes that belong to it.'),
  withContacts: flagParameter(
    'contacts',
    'Ask all servers for their last contact with the remote hosts of this page.',
  ),
};

export const problemQuery = {
  ...page,
  expected: optionalFlag(
    'expected',
    'With `true`, list only the expected problems, such as silenced ones. With `false`, list only the others. Default: all problems.',
  ),
  grouped: flagParameter(
    'grouped',
    'Combine related problems into one row: a failing service with its causes, or the same problem on four or more nodes.',
  ),
  inGroup: textParameter(
    'in-group',
    'List the single problems of one combined row, sorted by node. The value is the key of that row.',
  ),
};
export type ProblemQuery = ValuesOf<typeof problemQuery>;

export const lockQuery = {
  text: page.text,
  status: textParameter('status', 'Only rows with this status.'),
  offset: page.offset,
  limit: page.limit,
};
export type LockQuery = ValuesOf<typeof lockQuery>;

export const nameQuery = {
  fields: validated(z.array(z.enum(['Node', 'ServiceID', 'ServiceName', 'CheckID', 'Name'])).max(5))(
    'field',
    'Which names to list: `Node`, `ServiceID`, `ServiceName`, `CheckID`, or `Name` for the names of checks. Repeatable.',
  ),
  prefix: textParameter('prefix', 'Only names that begin with this text.'),
  near: textParameter('near', 'Return only one name: this name if it exists, or else the most similar name.'),
};
export type NameQuery = ValuesOf<typeof nameQuery>;

const pageOf = <Row extends z.ZodType>(row: Row) => listSummary.extend({ Rows: z.array(row) });

export const problemPage = z.object({
  Counts: problemCounts.describe('Of all problems of `node`, `service` and `check`.'),
  Matching: count.describe('Rows that match, on all pages.'),
  Rows: z.array(
    z.object({
      Problem: problem.describe('Of a group: the newest.'),
      NodeKind: nodeKind.describe('Of the node of the problem; `host` if it has none.'),
      Group: problemGroup
        .nullable()
        .describe('The same problem on many nodes, or the many checks of a service.'),
      Related: z
        .array(problem)
        .describe(
          'With `grouped`: the first critical checks of a service, or the first 8 services, remote hosts and targets that fail because of this row.',
        ),
      RelatedCount: count,
    }),
  ),
});
export type ApiProblemPage = JsonOf<typeof problemPage>;

export const checkPage = pageOf(listedCheck);

export const instancePage = pageOf(listedInstance);

export const nodePage = pageOf(listedNode);

export const servicePage = pageOf(listedService);

export const mapQuery = {
  group: textParameter(
    'group',
    'The key of `node_meta` to group by. If no host has it, the servers choose one.',
  ),
};

export const nameList = z.object({
  Names: z.array(text).describe('The first 10,000.'),
  Matching: count,
  Total: count.describe('Before `prefix` and `near`.'),
});
