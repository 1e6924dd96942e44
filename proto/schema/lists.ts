/**
 * The types of the rows that `/v1/lists/…` returns. The servers build these rows, and the web page shows
 * them.
 */
import * as z from 'zod';
import { job } from './api/applied.ts';
import { acknowledgement } from './api/problem.ts';
import { httpPhases } from './http-phases.ts';
import { nodeKinds } from './node-kind.ts';

const text = z.string();
const count = z.int().nonnegative();
const names = z.array(text).readonly();
const texts = z.record(text, text);
const nodeTitle = text.optional().describe('Of a target or cron job that has a title.');
const maintenance = {
  Maintenance: text.nullable().describe('The reason; null if it is not in maintenance.'),
  MaintenanceUntil: text
    .optional()
    .describe('When the maintenance ends by itself. Missing if it has no time limit.'),
};
export const nodeKind = z
  .enum(nodeKinds)
  .describe(
    'A `target` is checked by agents from outside, a `job` is a cron job, and a `site` is a group of remote hosts.',
  );

const recentHistory = z.object({
  From: text.describe('When the first part begins.'),
  PartSeconds: count,
  Parts: names.describe("The worst status in each of 40 equal periods, oldest first; '' if it is unknown."),
  Uptime: z.number().nullable().describe('Of the last 30 days, from 0 to 1; null if it is unknown.'),
});
export type RecentHistory = Readonly<z.infer<typeof recentHistory>>;

const networkFigures = {
  ResponseMs: z.number().nullable().describe('Null if the newest run got no response.'),
  CertificateEnd: text.describe("When the TLS certificate expires; '' if that is unknown."),
};

const checkFigures = z.object({
  Time: text.describe('Of the newest result.'),
  Output: text,
  IntervalSeconds: z.number().nullable(),
  ...networkFigures,
  Phases: z
    .array(z.object({ Name: z.enum(httpPhases), Ms: z.number() }))
    .optional()
    .describe(
      'For an `http` check: the phases that the newest run has begun, each summed over all redirects.',
    ),
});
export type CheckFigures = Readonly<z.infer<typeof checkFigures>>;

const usage = z.object({ Percent: z.number(), Status: text }).nullable();
const nodeFigures = z.object({
  ...networkFigures,
  Disk: usage.describe('The fullest file system; null if none is checked.'),
  Memory: usage,
  CheckCount: count,
  Failing: z.object({ Name: text, Output: text }).nullable().describe('The worst failing check.'),
  History: recentHistory.nullable().describe('Of a target or site.'),
  Job: job.nullable(),
});
export type NodeFigures = Readonly<z.infer<typeof nodeFigures>>;

const estimated = z
  .boolean()
  .optional()
  .describe('True if that time is an estimate, because nobody saw the host go down.');

export const listedCheck = z
  .object({
    Node: text,
    NodeTitle: nodeTitle,
    NodeState: text,
    NodeKind: nodeKind,
    NodeSince: text.describe("When the node got that state; '' if that is unknown."),
    NodeSinceEstimated: estimated,
    ID: text,
    Name: text,
    Type: text,
    Address: text.optional().describe('What the check of a target tests, without secrets.'),
    Notes: text,
    ServiceID: text,
    ServiceName: text,
    Tags: names,
    Labels: texts,
    Status: text.describe('The last recorded one, also if the node has failed.'),
    Since: text,
    Output: text.describe('Of the last change of status.'),
    ...maintenance,
    Figures: checkFigures.optional().describe('With `figures`, if an agent has answered in time.'),
    History: recentHistory.optional().describe('With `history`.'),
  })
  .meta({ id: 'ListedCheck' });
export type ListedCheck = Readonly<z.infer<typeof listedCheck>>;

const remoteHost = z.object({
  ID: text.describe("The node id; '' if the catalog no longer has the host."),
  Datacenter: text,
  Version: text.describe("The version of rollcall on the host; '' if that is unknown."),
  Site: text.describe("'' if the host belongs to no site."),
  Server: text.describe(
    "With `contacts`: the server that had the last contact with a host that is alive. Otherwise ''.",
  ),
  LastContact: text.describe(
    "When a server last had contact with the host; '' if that is unknown. For a host that is alive, it needs `contacts`.",
  ),
});
export type RemoteHost = Readonly<z.infer<typeof remoteHost>>;

export const listedNode = z.object({
  Name: text,
  Title: nodeTitle,
  Address: text,
  Addresses: names.optional().describe('Of a target: the first 5 that its checks test, without secrets.'),
  Meta: texts,
  Labels: texts.optional().describe('Of the checks of a target or cron job.'),
  Kind: nodeKind,
  State: text,
  Since: text.describe("When it got that state; '' if that is unknown."),
  SinceEstimated: estimated,
  Status: text.describe(
    'That of its worst check, or failed, missing, left or maintenance. `shutdown` is a host that was shut down and is expected back.',
  ),
  ExpectedBy: text.describe(
    "With the status `shutdown`: when the host will be reported as missing. Otherwise ''.",
  ),
  ShutdownUnconfirmed: z
    .boolean()
    .optional()
    .describe('True if no server could confirm the shutdown of this host, so it may have crashed.'),
  ...maintenance,
  Services: names.describe('The first 100 names. Of a host that is away: those that it had.'),
  ServiceCount: count,
  Remote: remoteHost.optional().describe('Only a host that runs a remote agent has this key.'),
  Figures: nodeFigures.optional().describe('With `figures`.'),
});
export type ListedNode = Readonly<z.infer<typeof listedNode>>;

export const listedService = z.object({
  Name: text,
  Status: text.describe('`degraded` if some instances have failed and enough others are healthy.'),
  Healthy: count,
  Expected: count.describe('Includes the instances of hosts that were shut down and not retired.'),
  Tags: names.describe('The first 20.'),
  TagCount: count,
});
export type ListedService = Readonly<z.infer<typeof listedService>>;

export const listedInstance = z.object({
  Node: text,
  NodeState: text,
  ID: text,
  Address: text.describe('With the port, if it has one.'),
  Status: text,
  ...maintenance,
  HasOwnMaintenance: z.boolean().describe('False if only its node is in maintenance.'),
  Checks: z.array(listedCheck).readonly().describe('The worst 20 of the instance and its node.'),
  CheckCount: count,
});
export type ListedInstance = Readonly<z.infer<typeof listedInstance>>;

const choices = z.object({ Values: names.describe('The first 300.'), Count: count });

export const listSummary = z.object({
  Total: count.describe('Rows that the token may read, before `q`, `status`, `tag` and `label`.'),
  Statuses: z
    .array(z.object({ Status: text, Count: count }))
    .readonly()
    .describe('Of these rows, the worst first.'),
  Matching: count.describe('Rows that match, on all pages.'),
  Groups: z
    .array(z.object({ Name: text, Status: text, Passing: count, Count: count }))
    .readonly()
    .describe('With `group` and without `in-group`, they replace the rows.'),
  GroupCount: count,
  Choices: z
    .object({ Tags: choices, Labels: choices, LabelKeys: choices })
    .nullable()
    .describe('With `choices`: the values for `tag`, `label` and `group`.'),
});
export type ListPage<Row> = Readonly<z.infer<typeof listSummary>> & { readonly Rows: readonly Row[] };

export const problemCounts = z.object({
  Open: count.describe('Problems that are not expected. A service and its causes count as one.'),
  Expected: count.describe('As `Open`, of the expected problems.'),
  ExpectedReasons: z.record(text, count).optional().describe('`Expected`, counted by `Withheld.Reason`.'),
  Unrouted: count
    .optional()
    .describe('Those of `Open` that no route matches now. Missing if there are none.'),
  Unreported: count.optional().describe('Hosts that have not yet reported since all servers were down.'),
  Severity: text.describe("The worst of the open problems; '' without any."),
  UnhealthyInstances: count,
  Nodes: z.object({ Alive: count, Expected: count }),
});
export type ProblemCounts = Readonly<z.infer<typeof problemCounts>>;

export const problemGroup = z.object({
  Key: text,
  Count: count,
  Nodes: count,
  FirstNodes: names.describe('The first 5 titles or names.'),
  Since: text.describe('Of its oldest problem.'),
  SinceEstimated: estimated,
  SharedMeta: names.describe('`KEY=VALUE` that all its nodes have.'),
  Services: names.describe('The first 8 of the affected services.'),
  ServiceCount: count,
  Notifications: z
    .array(z.object({ Text: text, Count: count }))
    .readonly()
    .describe('Who was notified, or why not: the three most frequent answers.'),
  Unacknowledged: count,
  Acknowledgements: z
    .array(acknowledgement.extend({ Count: count }))
    .readonly()
    .exactOptional()
    .describe('The 20 most frequent ones, each with its number of problems. Absent if there is none.'),
});
export type ProblemGroup = Readonly<z.infer<typeof problemGroup>>;

const fleetMapGroup = z.object({
  Value: text.describe("'' for the hosts without the key."),
  Statuses: z
    .array(z.object({ Status: text, Hosts: names }))
    .readonly()
    .describe('The worst first.'),
});
export type FleetMapGroup = Readonly<z.infer<typeof fleetMapGroup>>;

export const fleetMap = z.object({
  Total: count.describe('Hosts, including those that are expected back.'),
  Targets: count,
  Jobs: count,
  Sites: count.optional(),
  Statuses: z
    .array(z.object({ Status: text, Count: count }))
    .readonly()
    .describe('Of the hosts, the worst first. A host is `expected` if all its problems are.'),
  Key: text.describe("The key of `node_meta` by which the hosts are grouped; '' if no host has any."),
  Keys: names.describe('Up to 100 values for `group`.'),
  Groups: z.array(fleetMapGroup).readonly().describe('Those with problems first.'),
  Omitted: count.describe('Hosts that are in no group, because only the worst 20,000 are listed.'),
});
export type FleetMap = Readonly<z.infer<typeof fleetMap>>;

const listedLock = z.object({
  Key: text.describe('Cut after 512 characters.'),
  Status: z
    .enum(['held', 'restarting', 'delayed'])
    .describe(
      '`restarting`: the session waits for its agent, which was shut down. `delayed`: in its lock delay.',
    ),
  DelaySeconds: z.number().describe('Whole length of the lock delay; 0 unless it is `delayed`.'),
  Session: z
    .object({
      ID: text,
      Name: text,
      Node: text,
      Created: text,
      TTL: text.describe("'' for none."),
      Checks: names,
    })
    .nullable()
    .describe('The holder; null in a lock delay.'),
});
export type ListedLock = Readonly<z.infer<typeof listedLock>>;

export const lockPage = z.object({
  Total: count,
  Matching: count.describe('Rows that match, on all pages.'),
  Rows: z.array(listedLock),
});
export type LockPage = Readonly<z.infer<typeof lockPage>>;
