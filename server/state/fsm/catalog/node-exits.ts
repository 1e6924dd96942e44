/**
 * When each node was absent according to the event log. The servers need that to reap a node, to refer to its
 * failure in later events, and to tell whether an absence that an agent reports afterwards is already in the
 * log.
 */
import * as z from 'zod';
import { boundedName } from '../../../../proto/schema/bounded.ts';
import type { NodeRow } from '../../../../proto/schema/catalog.ts';
import { affectsDiscovery } from '../../../../proto/schema/check-labels.ts';
import type { Change } from '../change.ts';
import { estimate, reportedStart, reportedStartOf } from '../estimates.ts';
import { moveTimes } from '../move-times.ts';
import { type ApplyResult, unchanged } from '../outcome.ts';
import { momentOf } from '../problems/lifecycle.ts';
import type { ProblemsState } from '../problems/state.ts';
import { count, defineTable, eventEvidence, sortedEntries } from '../table.ts';
import { failureFields } from './node-event-fields.ts';

const pastAbsence = z.object({
  goneWallMs: z.number(),
  returnedWallMs: z.number(),
  estimate: estimate.optional(),
  reported: reportedStart.optional(),
});

const nodeExit = z.object({
  /** The `life` of the node that ended with its last `node.failed` or `node.left` event. */
  life: count,
  /** The offset of that event. */
  offset: count,
  /** The time of that event on the clock of the cluster, in milliseconds. */
  clusterMs: z.number(),
  /** How and when the present absence began; null while the node is alive. */
  current: z
    .object({
      state: z.enum(['failed', 'left']),
      goneWallMs: z.number(),
      /** Set if `goneWallMs` is an estimate. */
      estimate: estimate.optional(),
      /** When a server last heard from the agent before the failure. */
      contactWallMs: z.number().optional(),
      /** When the host answered that the port of its agent was closed. */
      refusedWallMs: z.number().optional(),
    })
    .nullable(),
  /** The absences that have ended, the last one to be logged first. */
  past: z.array(pastAbsence).readonly(),
  /** The names of the services that the node has lost with its shutdown. */
  services: z.array(z.string()).readonly().optional(),
  /** The ids of the checks that were not passing at the shutdown, but do not affect service discovery. */
  notifyOnlyChecks: z.array(z.string()).readonly().optional(),
});
export type NodeExit = Readonly<z.infer<typeof nodeExit>>;

export interface NodeExitsState {
  /** The last failure or leave of each node, by node name. */
  nodeExits: Map<string, NodeExit>;
}

type TableChange = Change<NodeExitsState & Pick<ProblemsState, 'absentNodes'>>;

const nodeEvidenceBody = z.object({ node: boundedName, life: count, evidence: eventEvidence });

export const nodeExitsTable = defineTable({
  name: 'nodeExits',
  empty: (): NodeExitsState => ({ nodeExits: new Map() }),
  records: {
    nodeExit: {
      schema: z.tuple([z.string(), nodeExit]),
      save: ({ nodeExits }) => sortedEntries(nodeExits),
      load: ({ nodeExits }, row) => nodeExits.set(...row),
    },
  },
  restore({ state }: TableChange, saved, { isSameLog, shiftMs, catalogBefore }) {
    // As in the catalog, agents that this cluster already knows keep their current rows instead of the
    // snapshot's.
    const isKept = (node: string) => catalogBefore.node(node)?.external === false;
    state.nodeExits = new Map([...state.nodeExits].filter(([node]) => isKept(node)));
    for (const [node, exit] of saved.nodeExits) {
      if (isKept(node)) continue;
      const offset = isSameLog ? exit.offset : 0;
      state.nodeExits.set(node, { ...exit, offset, clusterMs: exit.clusterMs + shiftMs });
    }
  },
  onClockStep: ({ nodeExits }, { stepOf }) =>
    moveTimes(nodeExits, stepOf, {
      goneWallMs: true,
      contactWallMs: true,
      refusedWallMs: true,
      returnedWallMs: true,
      earliestWallMs: true,
      latestWallMs: true,
    }),
  commands: {
    'node.evidence': { schema: nodeEvidenceBody, apply: applyNodeEvidence },
  },
  onEvent(change: TableChange, event) {
    const { Kind, Node, Cause, ObservedAt, Evidence } = event;
    const { nodeExits, absentNodes, catalog } = change.state;
    // Delete the entry of a reaped node, unless the node is expected back. The entry is then needed to report
    // how long the node was gone when it returns.
    if (Kind === 'node.reaped') return !(Cause === 'reap' && absentNodes.has(Node)) && nodeExits.delete(Node);
    if (Kind === 'node.retired') return catalog.node(Node) === undefined && nodeExits.delete(Node);
    const exit = Kind === 'node.recovered' || Kind === 'node.joined' ? nodeExits.get(Node) : undefined;
    if (exit?.current == null) return false;
    const returnedWallMs = Cause === 'late' ? Date.parse(ObservedAt) : change.wallMs;
    const { goneWallMs, estimate } = exit.current;
    const reported = reportedStartOf(exit.current, Evidence, momentOf(change, event).wallMs);
    const ended = {
      goneWallMs,
      returnedWallMs,
      ...(estimate && { estimate }),
      ...(reported && { reported }),
    };
    const past = [ended, ...exit.past].slice(0, pastMax);
    nodeExits.set(Node, { ...exit, current: null, past });
    return true;
  },
});

/**
 * The time that an agent reports for its return can be too late by this much, because the report takes time
 * to reach the leader.
 */
export const reportTransitMs = 3_000;
/** Number of ended absences that are remembered for each node. An agent remembers as many of its own gaps. */
const pastMax = 32;

/**
 * Whether the event log already has the absence from which a node's agent reports that it returned at
 * `wallMs`. Only the time of the return is compared, because the agent and the leader can date the start of
 * an absence very differently.
 *
 * An absence also matches if it was logged as starting up to `slackMs` after `wallMs`. If `wallMs` is older
 * than all remembered absences and their list is full, the absence may have been dropped from the list, so
 * the result is true.
 */
export function isReturnRecorded(
  { nodeExits }: NodeExitsState,
  node: string,
  wallMs: number,
  slackMs = 500,
): boolean {
  const past = nodeExits.get(node)?.past ?? [];
  if (past.length >= pastMax && past.every(({ goneWallMs }) => wallMs < goneWallMs)) return true;
  return past.some(
    ({ goneWallMs, returnedWallMs }) =>
      goneWallMs - slackMs <= wallMs && wallMs <= returnedWallMs + reportTransitMs,
  );
}

/**
 * Stores that the node has failed or left. An operator who removes a failed node does not begin a new
 * absence.
 */
export function recordExit(
  change: Change<NodeExitsState>,
  { life, name, state: stateBefore }: NodeRow,
  offset: number,
  absence: NonNullable<NodeExit['current']>,
  services: readonly string[] = [],
  notifyOnlyChecks: readonly string[] = [],
): void {
  const { nodeExits, clusterMs } = change.state;
  const earlier = nodeExits.get(name);
  const current = (stateBefore === 'failed' && earlier?.current) || absence;
  const lost = {
    ...(services.length > 0 && { services }),
    ...(notifyOnlyChecks.length > 0 && { notifyOnlyChecks }),
  };
  nodeExits.set(name, { life, offset, clusterMs, current, past: earlier?.past ?? [], ...lost });
  change.markChanged(nodeExitsTable.name);
}

/** Returns `notifyOnlyChecks` for a node that leaves. Call it before the catalog removes the checks. */
export function notifyOnlyChecksOf({ catalog }: Change, node: string): string[] {
  const checks = catalog.checksOf(node).filter((row) => row.status !== 'passing' && !affectsDiscovery(row));
  return checks.map(({ id }) => id);
}

/** Logs evidence that reached the leader after the leader had written `node.failed`. */
function applyNodeEvidence(
  change: Change<NodeExitsState>,
  body: z.infer<typeof nodeEvidenceBody>,
): ApplyResult {
  const exit = change.state.nodeExits.get(body.node);
  if (exit?.life !== body.life) return unchanged;
  change.emit({
    Kind: 'node.evidence',
    Node: body.node,
    ...failureFields(body.evidence),
    Ref: exit.offset,
    Life: body.life,
  });
  return unchanged;
}
