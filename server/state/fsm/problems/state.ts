/**
 * The data that the servers keep about problems. A problem is one period in which a check, a node or a whole
 * service is failing. The catalog only has the current status; a problem adds since when, for how long and
 * why, which is what notifications need.
 */

import * as z from 'zod';
import { resultCause } from '../../../../proto/schema/result-cause.ts';
import { type ByNode, deleteIn, setIn } from '../../catalog/by-node.ts';
import type { CatalogChanges } from '../../catalog/catalog.ts';
import type { Change } from '../change.ts';
import { count } from '../table.ts';
import type { ProblemIndex } from './problem-index.ts';

const texts = z.record(z.string(), z.string());
const names = z.array(z.string()).readonly();

/**
 * The check, node or service that a problem is about. `ProblemSubject` in `proto/schema/rpc/problems.ts`
 * explains the fields.
 */
const subject = z.object({
  node: z.string(),
  service: z.string(),
  serviceName: z.string(),
  check: z.string(),
  checkName: z.string(),
  tags: names,
  datacenter: z.string(),
  labels: texts,
  meta: texts,
  nodes: names.optional(),
});

/**
 * The time in which a failure is not notified, because the check or service is still starting. See
 * `start-period.ts`.
 */
const startPeriod = z.object({
  /**
   * When the period began. After a restart this time is moved forward, so that the break does not use up the
   * period.
   */
  clusterMs: z.number(),
  /** The length of the period. */
  periodMs: z.number(),
  /** Set if nothing has started, and the period is the wait of `late-failures.ts`. */
  isLateReport: z.boolean().optional(),
});
export type StartPeriod = Readonly<z.infer<typeof startPeriod>>;

/**
 * One stored problem. `Problem` in `proto/schema/rpc/problems.ts` explains the fields that have no comment
 * here.
 */
export const problemRow = z.object({
  subject,
  key: z.string(),
  id: z.string(),
  status: z.string(),
  output: z.string(),
  resultCause: resultCause.optional(),
  offset: count,
  severityOffset: count,
  sinceWallMs: z.number(),
  criticalSinceWallMs: z.number().nullable(),
  failingMs: z.number(),
  criticalMs: z.number(),
  earlierMs: z.number(),
  healthyMs: z.number().optional(),
  reopenedWallMs: z.number().optional(),
  /** The offset of the event with which the check last improved to a warning, and the end of that outage. */
  improved: z.object({ offset: count, clusterMs: z.number() }).optional(),
  /** Null while the check has only been stale in this failure. */
  downOffset: count.nullable().optional(),
  /**
   * The time up to which `failingMs` and `criticalMs` have been counted; `counted` adds the time since then.
   * For a problem that is paused or has ended, this is the last moment at which the check, node or service
   * was failing.
   */
  countedClusterMs: z.number(),
  paused: z.enum(['', 'deregistered', 'left', 'pending']),
  /** The start period in which the problem began, or null if there was none. */
  start: startPeriod.nullable(),
  /**
   * How often the check was restarted in its start period without having passed. Too many restarts end the
   * period.
   */
  restarts: count,
  /**
   * The highest number of instances that were in service discovery during the start period of a service. The
   * period begins again whenever this number rises. Unused for problems of checks and nodes.
   */
  upMax: count,
  /**
   * How many instances the service had when the problem began, including those in maintenance. Not set for
   * problems of checks and nodes.
   */
  instances: count.optional(),
  /**
   * The name of the fleet check from which a check comes, or ''. It is stored because the catalog has no
   * checks of a host that is shut down.
   */
  fleetCheck: z.string().optional(),
  /** Set if the servers have learned late that a service has failed, or that it has recovered. */
  isLate: z.boolean().optional(),
  /** See `failedInSilenceOrMaintenance`. */
  isMarked: z.boolean(),
  causes: names,
  ended: z.object({ atWallMs: z.number(), status: z.string(), output: z.string() }).nullable(),
  /**
   * When a paused problem will end, or when an ended problem may be deleted. Null if the problem has no such
   * deadline.
   */
  expiresClusterMs: z.number().nullable(),
});
export type ProblemRow = Readonly<z.infer<typeof problemRow>>;

/** A service instance that is no longer in the catalog. */
const formerInstance = z.object({
  node: z.string(),
  subject,
  minPassing: z.union([z.number(), z.string()]).nullable(),
});

/**
 * A node that is expected back: its agent was shut down, or the node failed and was reaped after
 * `reconnect_timeout`. The catalog no longer has the services and checks of such a node, so this record keeps
 * what is needed to report the node and its services.
 */
export const absentNode = z.object({
  subject,
  /**
   * When the node will be reported as missing. Null if the node has been reported as missing or failed
   * already.
   */
  missingClusterMs: z.number().nullable(),
  /** The `missing_after` of the node's agent. */
  missingAfterMs: z.number(),
  /** Set if the servers were down, so that the enrolled agent may have crashed instead. */
  isUnconfirmed: z.boolean().optional(),
  /**
   * Whether the node ran a rollcall agent, which sends its changes as a journal. The agents of Consul and
   * Serf send none.
   */
  hadJournal: z.boolean().optional(),
  /**
   * The service name of each instance that ran on the node. A name occurs twice if the node had two instances
   * of that service.
   */
  services: names,
  /**
   * The service instances of the node. Those that are not in maintenance count as failed once
   * the node is reported as missing. `subject` has the names and labels for the problem of their service.
   */
  instances: z.array(formerInstance.extend({ id: z.string() })),
  /**
   * The maintenance modes that were enabled on the node or its services when the node stopped. Maps the id of
   * each maintenance check to the reason that the operator gave.
   */
  maintenance: texts,
});
export type AbsentNode = Readonly<z.infer<typeof absentNode>>;

/** The most instances that a service had when a failed instance was deregistered. See `instance-peak.ts`. */
const instancePeak = z.object({
  count,
  /**
   * For each host, by how much `count` would be lower without that host. Sorted by node, and without shares
   * of 0.
   */
  shares: z.array(z.tuple([z.string(), count])),
  /** The Raft index of the command that last counted the instances. */
  index: count,
});
export type InstancePeak = Readonly<z.infer<typeof instancePeak>>;

/**
 * The failed instances that were deregistered while their service was down. They still count as failed, until
 * the service has enough instances again or an operator retires them. See `removed-instances.ts`.
 */
export const removedInstances = z.object({
  /** The name, tags and labels of the service, by which routes and silences select its problem. */
  subject,
  /** The node of the instance that was removed last. */
  node: z.string(),
  minPassing: z.union([z.number(), z.string()]).nullable(),
  /**
   * How many instances the service should have, including those in maintenance. If this is 3 and two
   * instances are registered, one removed instance still counts as failed.
   */
  expected: count,
  peak: instancePeak,
  /** The keys of the problems that kept the last removed instance out of service discovery. */
  causes: names,
  /**
   * For each host, the instance that it removed last, how many it has removed, and the size that
   * `host-limits.ts` counts. The newest comes last.
   */
  hosts: z.array(formerInstance.extend({ count, bytes: count })),
  /** Set if the instance had not failed, but did not return from a shutdown. See `awaited-services.ts`. */
  isAfterShutdown: z.boolean().optional(),
});
export type RemovedInstances = Readonly<z.infer<typeof removedInstances>>;

/** The last instance of a service, which was removed at `goneWallMs`. See `awaited-services.ts`. */
export const awaitedService = formerInstance.extend({
  goneWallMs: z.number(),
  /** When the instance counts as failed. Null unless its host has gone down with it. */
  missingClusterMs: z.number().nullable(),
});
export type AwaitedService = Readonly<z.infer<typeof awaitedService>>;

/**
 * How often in a row a check of a service was deregistered in its start period without having passed. See
 * `failed-starts.ts`.
 */
export const failedStarts = z.object({
  count,
  /** Only a run that begins at or after this time is counted. */
  nextClusterMs: z.number(),
  /** The node of the last run that was counted. */
  node: z.string(),
});
export type FailedStarts = Readonly<z.infer<typeof failedStarts>>;

export interface ProblemsState {
  /**
   * The newest problem of each check, node and service, whether open or ended. The problem of a check is
   * stored under its node and check id, the problem of a node under the node and '', and the problem of a
   * whole service under '' and the service name.
   */
  problems: ByNode<ProblemRow>;
  /**
   * Ended problems that a newer problem of the same check, node or service has replaced, by problem id. They
   * are kept because the leader may still have to send notifications about them.
   */
  earlierProblems: Map<string, ProblemRow>;
  /**
   * The indexes of the two maps above. Change these maps only with `storeRow`, `storeEarlierRow` and
   * `deleteRow`.
   */
  problemIndex: ProblemIndex<ProblemRow>;
  /**
   * The cluster time at which each check was registered or its agent started. The entry is deleted when the
   * check passes.
   */
  checkStarts: ByNode<number>;
  /**
   * The failed starts of service checks, by service name and check name. The check that failed to start last
   * comes last.
   */
  failedStarts: Map<string, FailedStarts>;
  /** The nodes that are expected back, by name, in the order in which they stopped. */
  absentNodes: Map<string, AbsentNode>;
  /**
   * The failed instances that were deregistered while their service was down, by service name, oldest first.
   */
  removedInstances: Map<string, RemovedInstances>;
  /** The services without an instance that may have to return, by name, oldest first. */
  awaitedServices: Map<string, AwaitedService>;
  /**
   * The nodes on which `rollcall leave` is running, each with a deadline in cluster time. A node that leaves
   * by then is not expected back.
   */
  retiringNodes: Map<string, number>;
}

/** The Raft command that is being applied, with access to the problems. */
export type ProblemChange = Change<ProblemsState>;

/** Whether the check, node or service is failing right now: the problem has not ended and is not paused. */
export function isFailing(row: ProblemRow): boolean {
  return row.ended === null && row.paused === '';
}

/**
 * Returns a copy of the problem whose durations `failingMs` and `criticalMs` include the time up to
 * `clusterMs`. The stored durations lag behind, because a stored problem is only updated when something
 * happens to it.
 */
export function counted(row: ProblemRow, clusterMs: number): ProblemRow {
  const { failingMs, criticalMs, countedClusterMs } = durationsOf(row, clusterMs);
  return countedClusterMs === row.countedClusterMs
    ? row
    : { ...row, failingMs, criticalMs, countedClusterMs };
}

/**
 * Returns the fields that `counted` changes. This saves a copy of the problem where thousands of them are
 * handled at once.
 */
export function durationsOf(
  row: ProblemRow,
  clusterMs: number,
): Pick<ProblemRow, 'failingMs' | 'criticalMs' | 'countedClusterMs'> {
  const addedMs = clusterMs - row.countedClusterMs;
  if (!isFailing(row) || addedMs <= 0) return row;
  const criticalMs = row.criticalMs + (row.status === 'warning' ? 0 : addedMs);
  return { failingMs: row.failingMs + addedMs, criticalMs, countedClusterMs: clusterMs };
}

/** The open `ChangeFeed` of each state. There is one only on the leader. See `change-feed.ts`. */
export const feeds = new WeakMap<
  ProblemsState,
  {
    addRow(id: string, row: ProblemRow | null): void;
    addInputs(change: ProblemChange, changed: CatalogChanges): void;
  }
>();

/** Stores `row` as the newest problem of its check, node or service. */
export function storeRow(state: ProblemsState, row: ProblemRow): void {
  const { problems, problemIndex } = state;
  const [node, place] = placeOf(row.subject);
  problemIndex.delete(problems.get(node)?.get(place));
  setIn(problems, node, place, row);
  problemIndex.add(row);
  feeds.get(state)?.addRow(row.id, row);
}

/** Stores an ended problem that a newer problem has replaced. */
export function storeEarlierRow({ earlierProblems, problemIndex }: ProblemsState, row: ProblemRow): void {
  problemIndex.delete(earlierProblems.get(row.id));
  earlierProblems.set(row.id, row);
  problemIndex.add(row);
}

/** Deletes a stored problem, whether it is the newest of its check, node or service or an earlier one. */
export function deleteRow(state: ProblemsState, row: ProblemRow): void {
  const { problems, earlierProblems, problemIndex } = state;
  if (earlierProblems.get(row.id) === row) earlierProblems.delete(row.id);
  else deleteIn(problems, ...placeOf(row.subject));
  problemIndex.delete(row);
  feeds.get(state)?.addRow(row.id, null);
}

/**
 * The newest problems of a node and its checks. For the node name '', the newest problems of whole services.
 */
export function rowsOf({ problems }: ProblemsState, node: string): ProblemRow[] {
  return [...(problems.get(node)?.values() ?? [])];
}

/**
 * Returns the newest problem with this key, such as `web-1/disk`. A key begins with the name of the node, in
 * which `/` and `%` are escaped.
 */
export function rowWithKey({ problems, problemIndex }: ProblemsState, key: string): ProblemRow | undefined {
  const slash = key.indexOf('/');
  const rows = problems.get(key.slice(0, slash).replaceAll('%2F', '/').replaceAll('%25', '%'));
  const row = rows?.get(key.slice(slash + 1));
  // A key normally ends with the id of the check. But when a scheduler registers a restarted check under a
  // new id, the problem moves to the new id and keeps its old key. Such a problem is found only by searching
  // all problems of the node.
  if (row?.key === key) return row;
  return problemIndex.hasMoved(key)
    ? [...(rows?.values() ?? [])].find((each) => each.key === key)
    : undefined;
}

/** Returns the newest problem of every check, node and service, whether open or ended. */
export function newestRows({ problems }: ProblemsState): ProblemRow[] {
  const all: ProblemRow[] = [];
  for (const rows of problems.values()) for (const row of rows.values()) all.push(row);
  return all;
}

/** Returns every stored problem, including ended problems that a newer problem has replaced. */
export function allRows(state: ProblemsState): ProblemRow[] {
  return [...state.earlierProblems.values()].concat(newestRows(state));
}

/**
 * Returns the outer and the inner key under which the two-level map `ProblemsState.problems` stores the
 * problem of this check, node or service.
 */
export function placeOf({ node, check, serviceName }: ProblemRow['subject']): [node: string, key: string] {
  return [node, node === '' ? serviceName : check];
}
