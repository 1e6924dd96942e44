/**
 * Stores who has acknowledged which problem. rollcall sends no reminders or escalations for an acknowledged
 * problem, until somebody releases it. `server/notify/decide/alerts/acknowledgement.ts` decides which of the
 * stored acknowledgements still apply, and to whom.
 */
import * as z from 'zod';
import {
  boundedCheckId,
  boundedComment,
  boundedName,
  shortenedText,
} from '../../../../proto/schema/bounded.ts';
import { endedText, personText } from '../../../../proto/wording/acknowledgements.ts';
import { joinNames } from '../../../../proto/wording/join-names.ts';
import type { Change } from '../change.ts';
import { ruleOf } from '../former-rules.ts';
import { moveTimes } from '../move-times.ts';
import type { ToldAlert } from '../notify/incidents.ts';
import type { NotifyState } from '../notify/table.ts';
import { type ApplyResult, unchanged } from '../outcome.ts';
import { count, defineTable } from '../table.ts';
import { type ProblemRow, type ProblemsState, rowWithKey } from './state.ts';

const acknowledgement = z.object({
  by: z.string(),
  comment: z.string().exactOptional(),
  /**
   * Set if it came through the link of a receiver that may not read names. It then stops only the routes that
   * name this receiver.
   */
  receiver: z.string().exactOptional(),
  /**
   * Last offset of the event log at the time of the acknowledgement. A failure with a later offset is new,
   * and is notified again.
   */
  offset: count,
});
/** What one person has acknowledged. */
export type Acknowledgement = Readonly<z.infer<typeof acknowledgement>>;

/** Maximum number of acknowledgements in one row. Beyond that the oldest is forgotten. */
export const perRowMax = 20;

const ended = z.object({ by: boundedName, receiver: boundedName.exactOptional() });

/** The newest acknowledgement of a target, or the newest release of a problem. */
const acknowledgementRow = acknowledgement.extend({
  /**
   * Id of the acknowledged incident or problem; '' if a check or node was acknowledged by name. A row that
   * records a release has a `releaseKey` here.
   */
  incident: z.string(),
  node: z.string(),
  check: z.string(),
  /** Time of the acknowledgement, in Unix milliseconds. */
  atWallMs: z.number(),
  /** The earlier acknowledgements of the same target, oldest first. */
  earlier: z.array(acknowledgement).max(perRowMax).exactOptional(),
  /** The acknowledgements that a release has ended. */
  ended: z.array(ended).max(perRowMax).exactOptional(),
});
export type AcknowledgementRow = Readonly<z.infer<typeof acknowledgementRow>>;

/** What was acknowledged: an incident, or a check of a node (the node itself if `check` is ''). */
export type AckTarget = Pick<AcknowledgementRow, 'incident' | 'node' | 'check' | 'receiver'>;

export interface AcknowledgementsState {
  /** The acknowledgements by `ackKey`, oldest first. */
  acknowledgements: Map<string, AcknowledgementRow>;
}

const acknowledgeBody = z.object({
  incident: shortenedText,
  node: boundedName,
  check: boundedCheckId,
  by: boundedName,
  /** Accessor id of the caller's token. Absent for a signed link, and without access control. */
  token: boundedName.exactOptional(),
  /** Only in a cluster whose level has the command `note.add`. */
  comment: boundedComment.exactOptional(),
  /** Only if `keepsEachAcknowledgement`. */
  receiver: boundedName.exactOptional(),
});

/** Maximum number of problems in one `notify.release` command. */
export const releasedMax = 100;

const releaseBody = z.object({
  /** The keys of the problems. */
  keys: z.array(shortenedText).max(releasedMax),
  by: boundedName,
  /** Accessor id of the caller's token, or '' without access control. */
  token: boundedName,
  /** For each of the `keys`, the acknowledgements that end. Only if `keepsEachAcknowledgement`. */
  ended: z.array(z.array(ended).max(perRowMax)).max(releasedMax).exactOptional(),
});

export const acknowledgementsTable = defineTable({
  name: 'acknowledgements',
  empty: (): AcknowledgementsState => ({ acknowledgements: new Map() }),
  records: {
    acknowledgement: {
      schema: acknowledgementRow,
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
  onClockStep: ({ acknowledgements }, { stepOf }) => moveTimes(acknowledgements, stepOf, { atWallMs: true }),
  commands: {
    'notify.acknowledge': { schema: acknowledgeBody, apply: applyAcknowledge },
    'notify.release': { schema: releaseBody, apply: applyRelease },
  },
});

/**
 * Whether each person has an acknowledgement of their own, a link can be limited to its receiver, and a release
 * records what it ends.
 */
export function keepsEachAcknowledgement(): boolean {
  return true;
}

/** Each limited receiver has its own row, so that its link cannot push out the acknowledgement of an operator. */
export function ackKey({ incident, node, check, receiver }: AckTarget): string {
  if (receiver !== undefined) return JSON.stringify([node, check, incident, receiver]);
  return incident === '' ? JSON.stringify([node, check]) : incident;
}

/** Returns the stored acknowledgements of a target, oldest first. They may be about an earlier failure. */
export function storedAcknowledgements(state: AcknowledgementsState, target: AckTarget): Acknowledgement[] {
  const row = state.acknowledgements.get(ackKey(target));
  if (row === undefined) return [];
  const { by, comment, receiver, offset, earlier = [] } = row;
  return [...earlier, { by, ...(comment && { comment }), ...(receiver && { receiver }), offset }];
}

/**
 * Returns the key of the row that records the release of a problem. That row cancels all older
 * acknowledgements for this problem. Deleting those would not do, because one acknowledgement can cover a
 * whole group of problems.
 */
export function releaseKey(problemKey: string): string {
  return `released ${problemKey}`;
}

/** Returns the offset of the event with which a problem was last released, or 0. */
export function releasedOffset({ acknowledgements }: AcknowledgementsState, problemKey: string): number {
  return acknowledgements.get(releaseKey(problemKey))?.offset ?? 0;
}

/**
 * Returns the alerts of an open incident, or null if no open incident has this id. Several receivers can have
 * incidents with the same id. Without `only`, the result has the alerts of them all.
 */
export function incidentAlerts({ notify }: NotifyState, incident: string, only?: string): ToldAlert[] | null {
  const open = [...notify.incidents.values()].filter(
    ({ id, receiver, hasEnded }) => id === incident && !hasEnded && receiver === (only ?? receiver),
  );
  return open.length === 0 ? null : open.flatMap(({ alerts }) => alerts);
}

/**
 * Maximum number of stored acknowledgements. Beyond that the oldest is forgotten, and its failure may be
 * notified again.
 */
export const acknowledgementsMax = 2_000;

function applyAcknowledge(
  change: Change<AcknowledgementsState & ProblemsState & NotifyState>,
  body: z.infer<typeof acknowledgeBody>,
): ApplyResult {
  const { acknowledgements, events } = change.state;
  const { incident, node, check, by, token = '', comment, receiver } = body;
  const said = { by, ...(comment !== undefined && { comment }), ...(receiver !== undefined && { receiver }) };
  const key = ackKey(body);
  const known = acknowledgements.get(key);
  // Ignore a retry: the same person has already acknowledged this, and no event was written since.
  if (known?.by === by && known.comment === comment && known.offset === events.last) return unchanged;
  const row = change.catalog.check(node, check);
  const problems = incident === '' ? [] : problemsWithId(change.state, incident, receiver);
  const only = problems.length === 1 ? problems[0] : undefined;
  const owners = [...new Set(problems.map(({ subject }) => subject.node || subject.serviceName))].sort();
  const which = only === undefined && owners.length > 0 ? `: the problems of ${joinNames(owners)}` : '';
  change.emit({
    Kind: 'incident.acknowledged',
    Node: node,
    Service: row?.serviceId ?? '',
    ServiceName: row?.serviceName ?? '',
    Check: check,
    ...(only && namesOf(only)),
    Output: `acknowledged by ${personText(by, receiver)}${comment === undefined ? '' : ` (${comment})`}${which}`,
    Cause: 'operator',
    Evidence: {
      Incident: incident,
      By: by,
      AccessorID: token,
      ...(comment && { Comment: comment }),
      ...(receiver && { Receiver: receiver }),
    },
  });
  // Also acknowledge the problem by its id, which stays the same when a scheduler registers the check again
  // under a new check id.
  const problem = change.state.problems.get(node)?.get(check);
  for (const id of problem === undefined ? [incident] : [incident, problem.id])
    add(change, { incident: id, node, check, ...said });
  // A warning that comes and goes is a series of problems, so the acknowledgement of one names the check too.
  if (only?.id === incident && only.status === 'warning')
    add(change, { incident: '', node: only.subject.node, check: only.subject.check, ...said });
  return {};
}

function add(change: Change<AcknowledgementsState>, fields: NewRow): void {
  const { state } = change;
  const stored = ruleOf(state, keepsEachAcknowledgement)() ? storedAcknowledgements(state, fields) : [];
  // A person who acknowledges again without a comment keeps the earlier comment, for as long as that applies.
  const earlier = stored
    .filter(({ by, comment }) => by !== fields.by || (comment !== undefined && fields.comment === undefined))
    .slice(1 - perRowMax);
  store(change, { ...fields, ...(earlier.length > 0 && { earlier }) });
}

function applyRelease(
  change: Change<AcknowledgementsState & ProblemsState>,
  { keys, by, token, ended: endedOfEach }: z.infer<typeof releaseBody>,
): ApplyResult {
  const problems = keys.flatMap((key) => rowWithKey(change.state, key) ?? []);
  for (const problem of problems) {
    const ended = endedOfEach?.[keys.indexOf(problem.key)];
    const Ended = ended?.map((each) => ({ By: each.by, ...(each.receiver && { Receiver: each.receiver }) }));
    change.emit({
      Kind: 'incident.released',
      ...namesOf(problem),
      Output: `released by ${by}${Ended ? `, which ends ${endedText(Ended)}` : ''}`,
      Cause: 'operator',
      Evidence: { Incident: problem.id, By: by, AccessorID: token, ...(Ended && { Ended }) },
    });
    store(change, { incident: releaseKey(problem.key), node: '', check: '', by, ...(ended && { ended }) });
  }
  return problems.length === 0 ? unchanged : {};
}

type NewRow = Omit<AcknowledgementRow, 'atWallMs' | 'offset'>;

function store({ state, wallMs }: Change<AcknowledgementsState>, fields: NewRow): void {
  const { acknowledgements, events } = state;
  // Delete the entry before setting it, so that it moves to the end of the map as the newest.
  acknowledgements.delete(ackKey(fields));
  acknowledgements.set(ackKey(fields), { ...fields, atWallMs: wallMs, offset: events.last });
  const [oldest] = acknowledgements.keys();
  if (acknowledgements.size > acknowledgementsMax) acknowledgements.delete(oldest!);
}

/** Returns the open problem with this id, or the problems in the incident with this id. */
function problemsWithId(state: ProblemsState & NotifyState, id: string, receiver?: string): ProblemRow[] {
  for (const row of state.problemIndex.open) if (row.id === id) return [row];
  const keys = new Set(incidentAlerts(state, id, receiver)?.map(({ key }) => key));
  return [...keys].flatMap((key) => rowWithKey(state, key) ?? []);
}

function namesOf({ subject: { node, service, serviceName, check } }: ProblemRow) {
  return { Node: node, Service: service, ServiceName: serviceName, Check: check };
}
