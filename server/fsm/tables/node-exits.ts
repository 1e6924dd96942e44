/** How each node last failed or left. Late evidence refers to it, and the node is reaped some time after it. */

import { z } from 'zod';
import type { NodeRow } from '../../../proto/schema/catalog.ts';
import type { HealthEvent } from '../../../proto/schema/event.ts';
import { failureFields } from '../catalog/failure-fields.ts';
import type { Change } from '../change.ts';
import { type ApplyResult, unchanged } from '../outcome.ts';
import { count, defineTable, sortedEntries } from '../table.ts';

const nodeExit = z.object({
  life: count,
  /** Offset of the `node.failed` or `node.left` event. */
  offset: count,
  /** Time of the cluster in milliseconds. */
  elapsedMs: z.number(),
  /** Unix milliseconds of this exit and earlier ones, newest first, so that an absence that is reported late is not recorded twice. */
  endedMs: z.array(z.number()).readonly(),
  /** From exit to return, in Unix milliseconds, newest first. An observer may have noticed the exit at any time in between. */
  absences: z
    .array(z.tuple([z.number(), z.number()]).readonly())
    .readonly()
    .optional(),
});
export type NodeExit = Readonly<z.infer<typeof nodeExit>>;

export interface NodeExitsState {
  /** By node name. */
  nodeExits: Map<string, NodeExit>;
}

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
  restore({ state }, saved, { isSameLog, shiftMs, catalogBefore }) {
    // As in the catalog, agents that the cluster knows keep their rows.
    const isKept = (node: string) => catalogBefore.node(node)?.external === false;
    state.nodeExits = new Map([...state.nodeExits].filter(([node]) => isKept(node)));
    for (const [node, exit] of saved.nodeExits) {
      if (isKept(node)) continue;
      const offset = isSameLog ? exit.offset : 0;
      state.nodeExits.set(node, { ...exit, offset, elapsedMs: exit.elapsedMs + shiftMs });
    }
  },
  commands: {
    'node.evidence': { level: 1, version: 1, apply: applyNodeEvidence },
  },
  onEvent({ state: { nodeExits }, timeMs }, { Kind, Node, Cause }) {
    if (Kind === 'node.reaped') return nodeExits.delete(Node);
    const isReturn = (Kind === 'node.recovered' || Kind === 'node.joined') && Cause !== 'late';
    const exit = isReturn ? nodeExits.get(Node) : undefined;
    if (exit === undefined) return false;
    nodeExits.set(Node, withReturn(exit, timeMs));
    return true;
  },
});

/** Observers can notice the same failure this far apart, in milliseconds. */
const spreadMs = 6_000;
/** An exit is verified at most this long before it is written. One that is written later after a return is a new one. */
const verifiedMs = 3_000;
/** A reported time is too late by the time that the report took. */
const transitMs = 1_000;
/** Number of exits per node whose times are stored. */
const endsMax = 16;
const absencesMax = 8;

function withReturn(exit: NodeExit, returnedMs: number): NodeExit {
  const absence = [exit.endedMs[0]!, returnedMs] as const;
  return { ...exit, absences: [absence, ...(exit.absences ?? [])].slice(0, absencesMax) };
}

/** Whether the event log already has an exit of this node between the two times, in Unix milliseconds of the leader's clock. */
export function isExitRecorded(
  { nodeExits }: NodeExitsState,
  node: string,
  { goneMs, returnedMs }: { readonly goneMs: number; readonly returnedMs: number },
): boolean {
  const { endedMs = [], absences = [] } = nodeExits.get(node) ?? {};
  if (absences.some(([fromMs, untilMs]) => fromMs <= goneMs && goneMs <= untilMs + transitMs)) return true;
  return endedMs.some((timeMs) => timeMs >= goneMs - spreadMs && timeMs <= returnedMs + verifiedMs);
}

/** Stores how the node failed or left. `timeMs` is in Unix milliseconds. */
export function recordExit(
  change: Change<NodeExitsState>,
  { life, name }: NodeRow,
  offset: number,
  timeMs: number,
): void {
  const { state } = change;
  const earlier = state.nodeExits.get(name);
  const endedMs = [timeMs, ...(earlier?.endedMs ?? [])].slice(0, endsMax);
  state.nodeExits.set(name, { ...earlier, life, offset, elapsedMs: state.elapsedMs, endedMs });
  change.markChanged(nodeExitsTable.name);
}

/** For an absence that is written late. An observer that noticed its start much later has still seen the same end. */
export function recordReturn({ state }: Change<NodeExitsState>, node: string, returnedMs: number): void {
  const exit = withReturn(state.nodeExits.get(node)!, returnedMs);
  // Not the return itself, or a new absence some seconds after it would count as recorded.
  const timeMs = Math.max(exit.endedMs[0]!, returnedMs - spreadMs / 2);
  state.nodeExits.set(node, { ...exit, endedMs: [timeMs, ...exit.endedMs].slice(0, endsMax) });
}

/** Evidence that arrived after `node.failed`. */
function applyNodeEvidence(
  change: Change<NodeExitsState>,
  body: { node: string; life: number; evidence: HealthEvent['Evidence'] },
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
