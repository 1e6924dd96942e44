/**
 * Stores who has acknowledged which failure. rollcall sends no reminders or escalations for an acknowledged
 * failure.
 */
import { z } from 'zod';
import { boundedCheckId, boundedName, shortenedText } from '../../../../proto/schema/bounded.ts';
import type { Change } from '../change.ts';
import { moveTimes } from '../move-times.ts';
import { type ApplyResult, unchanged } from '../outcome.ts';
import { count, defineTable } from '../table.ts';
import type { ProblemsState } from './state.ts';

const acknowledgement = z.object({
  /** Id of the acknowledged incident or problem; '' if a check or node was acknowledged by name. */
  incident: z.string(),
  node: z.string(),
  check: z.string(),
  by: z.string(),
  /** Time of the acknowledgement, in Unix milliseconds. */
  atWallMs: z.number(),
  /**
   * Last offset of the event log at the time of the acknowledgement. A failure with a later offset is new,
   * and is notified again.
   */
  offset: count,
});
export type Acknowledgement = Readonly<z.infer<typeof acknowledgement>>;

/** What was acknowledged: an incident, or a check of a node (the node itself if `check` is ''). */
export type AckTarget = Pick<Acknowledgement, 'incident' | 'node' | 'check'>;

export interface AcknowledgementsState {
  /** The acknowledgements by `ackKey`, oldest first. */
  acknowledgements: Map<string, Acknowledgement>;
}

const acknowledgeBody = z.object({
  incident: shortenedText,
  node: boundedName,
  check: boundedCheckId,
  by: boundedName,
  /** Accessor id of the caller's token. Absent for a signed link, and without access control. */
  token: boundedName.exactOptional(),
});

export const acknowledgementsTable = defineTable({
  name: 'acknowledgements',
  empty: (): AcknowledgementsState => ({ acknowledgements: new Map() }),
  records: {
    acknowledgement: {
      schema: acknowledgement,
      save: ({ acknowledgements }) => acknowledgements.values(),
      load: ({ acknowledgements }, row) => acknowledgements.set(ackKey(row), row),
    },
  },
  /**
   * Restores acknowledgements only from a snapshot of the same event log, because offsets from another log
   * are meaningless here.
   */
  restore({ state }, saved, { isSameLog }) {
    if (isSameLog) state.acknowledgements = new Map([...saved.acknowledgements, ...state.acknowledgements]);
  },
  onClockStep: ({ acknowledgements }, { stepOf }) => moveTimes(acknowledgements, stepOf),
  commands: {
    'notify.acknowledge': { level: 1, version: 1, schema: acknowledgeBody, apply: applyAcknowledge },
  },
});

export function ackKey({ incident, node, check }: AckTarget): string {
  return incident === '' ? JSON.stringify([node, check]) : incident;
}

/**
 * Maximum number of stored acknowledgements. Beyond that the oldest is forgotten, and its failure may be
 * notified again.
 */
export const acknowledgementsMax = 2_000;

function applyAcknowledge(
  change: Change<AcknowledgementsState & ProblemsState>,
  body: z.infer<typeof acknowledgeBody>,
): ApplyResult {
  const { acknowledgements, events } = change.state;
  const { incident, node, check, by, token = '' } = body;
  const key = ackKey(body);
  const known = acknowledgements.get(key);
  // Ignore a retry: the same person has already acknowledged this, and no event was written since.
  if (known?.by === by && known.offset === events.last) return unchanged;
  const row = change.catalog.check(node, check);
  change.emit({
    Kind: 'incident.acknowledged',
    Node: node,
    Service: row?.serviceId ?? '',
    ServiceName: row?.serviceName ?? '',
    Check: check,
    Output: `taken by ${by}${token && ` (token ${token})`}`,
    Cause: 'operator',
    Evidence: { Incident: incident, By: by, AccessorID: token },
  });
  // Also acknowledge the problem by its id, which stays the same when a scheduler registers the check again
  // under a new check id.
  const problem = change.state.problems.get(node)?.get(check);
  for (const id of problem === undefined ? [incident] : [incident, problem.id]) {
    const added = { incident: id, node, check, by, atWallMs: change.wallMs, offset: events.last };
    // Delete the entry before setting it, so that it moves to the end of the map as the newest.
    acknowledgements.delete(ackKey(added));
    acknowledgements.set(ackKey(added), added);
    const [oldest] = acknowledgements.keys();
    if (acknowledgements.size > acknowledgementsMax) acknowledgements.delete(oldest!);
  }
  return {};
}
