/** What the servers remember about problems, beyond the catalog. Names with `Elapsed` are times of the cluster. */
import { z } from 'zod';
import { count } from '../table.ts';

const texts = z.record(z.string(), z.string());
const names = z.array(z.string()).readonly();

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

/** `Problem` explains the fields that it has too. */
export const problemRow = z.object({
  subject,
  key: z.string(),
  id: z.string(),
  status: z.string(),
  output: z.string(),
  offset: count,
  severityOffset: count,
  sinceWallMs: z.number(),
  criticalSinceWallMs: z.number().nullable(),
  failingMs: z.number(),
  criticalMs: z.number(),
  earlierMs: z.number(),
  /** The two durations are counted up to here. If the problem is paused or has ended, it last failed then. */
  countedClusterMs: z.number(),
  paused: z.enum(['', 'deregistered', 'left', 'pending']),
  start: z.object({ clusterMs: z.number(), periodMs: z.number() }).nullable(),
  /** How often a restart has renewed or continued the start period. */
  restarts: count,
  /** Of a service: the most instances that were in discovery during the start period. */
  upMax: count,
  isMarked: z.boolean(),
  causes: names,
  ended: z.object({ atWallMs: z.number(), status: z.string(), output: z.string() }).nullable(),
  /** When a paused problem ends, or an ended one can be deleted. */
  expiresClusterMs: z.number().nullable(),
});
export type ProblemRow = Readonly<z.infer<typeof problemRow>>;

export const absentNode = z.object({
  subject,
  /** Null if the node is a problem already. */
  missingClusterMs: z.number().nullable(),
  missingAfterMs: z.number(),
  /** Its agent has written a journal, which those of Consul and Serf do not. */
  hadJournal: z.boolean().optional(),
  /** The service name of each instance that it had. */
  services: names,
  /** Those that were not in maintenance. `subject` is that of the whole service. */
  instances: z.array(
    z.object({ node: z.string(), subject, minPassing: z.union([z.number(), z.string()]).nullable() }),
  ),
  /** The ids and reasons of the maintenance checks that it had. */
  maintenance: texts,
});
export type AbsentNode = Readonly<z.infer<typeof absentNode>>;

/** By node name, then by another key. */
export type ByNode<Value> = Map<string, Map<string, Value>>;

export interface ProblemsState {
  /** The newest problem of each check id; '' is the node itself. The node '' has those of services, by name. */
  problems: ByNode<ProblemRow>;
  /** Ended problems that a newer one has replaced, by id. Notifications may not have seen them yet. */
  earlierProblems: Map<string, ProblemRow>;
  /** Checks that have not passed since their registration or the start of their agent, with that time of the cluster. */
  checkStarts: ByNode<number>;
  /** Nodes that have left or were reaped, and are expected back. Oldest first. */
  absentNodes: Map<string, AbsentNode>;
  /** Nodes that run `rollcall leave`: they are retired if they leave before this time of the cluster. */
  retiringNodes: Map<string, number>;
}

export function setIn<Value>(map: ByNode<Value>, node: string, key: string, value: Value): void {
  map.set(node, (map.get(node) ?? new Map<string, Value>()).set(key, value));
}

export function deleteIn<Value>(map: ByNode<Value>, node: string, key: string): void {
  const inner = map.get(node);
  if (inner?.delete(key) && inner.size === 0) map.delete(node);
}

export function rowsOf({ problems }: ProblemsState, node: string): ProblemRow[] {
  return [...(problems.get(node)?.values() ?? [])];
}

export function newestRows({ problems }: ProblemsState): ProblemRow[] {
  const all: ProblemRow[] = [];
  for (const rows of problems.values()) for (const row of rows.values()) all.push(row);
  return all;
}

/** Also those that a newer problem has replaced. */
export function allRows(state: ProblemsState): ProblemRow[] {
  return [...state.earlierProblems.values()].concat(newestRows(state));
}

/** Where `problems` has the row of a subject. */
export function placeOf({ node, check, serviceName }: ProblemRow['subject']): [node: string, key: string] {
  return [node, node === '' ? serviceName : check];
}
