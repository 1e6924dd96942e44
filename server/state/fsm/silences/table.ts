/**
 * The state machine's table for silences. A silence that has ended is deleted only when the table is full and
 * a new silence needs the room.
 */

import * as z from 'zod';
import { boundedName } from '../../../../proto/schema/bounded.ts';
import {
  announcementText,
  type BootStop,
  hostSilenceLimits,
  type Silence,
  type SilenceDraft,
  silence,
  silenceDraft,
} from '../../../../proto/schema/rpc/silences.ts';
import { durationText } from '../../../../proto/time/duration.ts';
import { isoTime } from '../../../../proto/time/iso-time.ts';
import { silenceMatchText } from '../../../../proto/wording/silence-match.ts';
import type { Change, ClockStep } from '../change.ts';
import { ruleOf } from '../former-rules.ts';
import { type ApplyResult, reject, unchanged } from '../outcome.ts';
import { sharedLimits, tooMany } from '../shared-limits.ts';
import { type CommandTime, defineTable } from '../table.ts';
import { subjectOfSilence } from './event-subject.ts';
import { type IsOrphan, orphansOf, type RetiringNodes } from './removed.ts';

export interface SilencesState {
  /** The silences by id, oldest first. Commands replace the whole map instead of modifying it. */
  silences: Map<string, Silence>;
}

type TableChange = Change<SilencesState & RetiringNodes>;

/** In both commands, `host` is set if the caller may change only the silences of that host. */
const silencePutBody = z.object({ silence: silenceDraft, host: silence.shape.host });
const silenceRemoveBody = z.object({ id: boundedName, host: silence.shape.host });

/** `accessorId` is the id of the author's token. */
const maintenancePutBody = z.object({
  silence: silenceDraft,
  announcement: announcementText,
  accessorId: boundedName,
});
const maintenanceEndBody = z.object({
  id: boundedName,
  /** The leader decides between these, because the times of a silence need time zone data. */
  action: z.enum(['cancelled', 'ended', 'skipped']),
  by: silence.shape.by,
  accessorId: boundedName,
});

export const silencesTable = defineTable({
  name: 'silences',
  empty: (): SilencesState => ({ silences: new Map() }),
  records: {
    silence: {
      schema: silence,
      save: ({ silences }) => silences.values(),
      load: ({ silences }, row) => silences.set(row.id, row),
    },
  },
  /** Adds the snapshot's silences. If both have a silence with the same id, the current silence is kept. */
  restore({ state }: TableChange, saved) {
    state.silences = new Map([...saved.silences, ...state.silences]);
  },
  onClockStep(state, step) {
    state.silences = new Map(
      Array.from(state.silences, ([id, row]) => [id, silenceAfterClockStep(row, step)]),
    );
  },
  onEvent: (change: TableChange, event) =>
    change.state.silences.size > 0 && endOrphans(change, ruleOf(change.state, orphansOf)(change, event)),
  commands: {
    'silence.put': { schema: silencePutBody, refusal: putRefusal, apply: applySilencePut },
    'silence.putMaintenance': {
      schema: maintenancePutBody,
      refusal: putRefusal,
      apply: applyMaintenancePut,
    },
    'silence.endMaintenance': { schema: maintenanceEndBody, apply: applyMaintenanceEnd },
    'silence.remove': { schema: silenceRemoveBody, apply: applySilenceRemove },
  },
});

/**
 * Moves the start of a silence that has begun, so that it keeps its remaining time. A later start stays a time
 * of day.
 */
export function silenceAfterClockStep(row: Silence, { stepOf, hasPassed }: ClockStep): Silence {
  return row.isElapsed || (row.recurring === null && hasPassed(row.startWallMs))
    ? { ...row, isElapsed: true, startWallMs: row.startWallMs + stepOf(row.startWallMs) }
    : row;
}

/** Gives each silence the stop that `activeUntil` must leave out, or removes that stop from the silences. */
export function setBootStop(state: SilencesState, bootStop: BootStop | null): void {
  const updated = ({ bootStop: _, ...row }: Silence) => (bootStop === null ? row : { ...row, bootStop });
  state.silences = new Map(Array.from(state.silences, ([id, row]) => [id, updated(row)]));
}

/** Removes the silences that a host has added, so that they do not apply to the next host with that name. */
export function removeSilencesOfHost(change: Change<SilencesState>, host: string): void {
  const kept = [...change.state.silences].filter(([, row]) => row.host !== host);
  if (kept.length === change.state.silences.size) return;
  change.state.silences = new Map(kept);
  change.markChanged('silences');
}

/** Takes a removed target or cron job out of its plans, so that a successor with its name is not in maintenance. */
export function removePlansOf(change: Change<SilencesState>, node: string): void {
  for (const row of change.state.silences.values()) {
    const { id, isMaintenance, match } = row;
    if (!isMaintenance || match.node.toLowerCase() !== node.toLowerCase()) continue;
    if (!ruleOf(change.state, endsWithNode)(row, change.wallMs)) continue;
    applyMaintenanceEnd(change, { id, action: 'cancelled', by: '', accessorId: '' });
    change.markChanged('silences');
  }
}

/** Ends the silences and plans of something that was removed. Returns whether there were any. */
export function endOrphans(change: Change<SilencesState>, isOrphan: IsOrphan | null): boolean {
  if (isOrphan === null) return false;
  const isKept = (row: Silence) =>
    change.keepsLimitedSilences && row.host === undefined && Number.isFinite(lastEnd(row));
  const rows = [...change.state.silences.values()].filter(
    (row) => endsWithNode(row, change.wallMs) && isOrphan(row.match) && !isKept(row),
  );
  for (const { id, isMaintenance } of rows) {
    if (isMaintenance) applyMaintenanceEnd(change, { id, action: 'cancelled', by: '', accessorId: '' });
    else applySilenceRemove(change, { id });
    change.markChanged('silences');
  }
  return rows.length > 0;
}

/** Stores a silence again that `endOrphans` has ended, unless its id is in use or the table is full. */
export function putSilenceBack(change: Change<SilencesState>, { bootStop: _, ...row }: Silence): void {
  if (change.state.silences.has(row.id) || 'error' in applySilencePut(change, { silence: row }, row)) return;
  change.markChanged('silences');
  if (!row.isMaintenance) return;
  const evidence = { Action: 'added', By: '', AccessorID: '', Start: isoTime(row.startWallMs) };
  emitPlanChange(change, row, 'brought back the planned maintenance', evidence);
}

/** Past maintenance stays, because nothing is left to cancel. */
export function endsWithNode(plan: Silence, wallMs: number): boolean {
  return lastEnd(plan) > wallMs;
}

type PutBody = z.infer<typeof silencePutBody>;

/**
 * Returns the id of the ended silence that must make room for this silence, null if there is room, or the
 * error. The silences of hosts have their own limits, so that hosts cannot keep an operator from adding a
 * silence.
 */
function roomFor({ silences }: SilencesState, { silence: { id }, host }: PutBody, wallMs: number) {
  const before = silences.get(id);
  if (before !== undefined && before.host === host) return { endedId: null };
  if (before !== undefined) return reject('BAD_REQUEST', `another silence has the id "${id}"`);
  const ofKind = [...silences.values()].filter((each) => (each.host === undefined) === (host === undefined));
  const own = ofKind.filter((each) => each.host === host);
  const isHostFull = host !== undefined && own.length >= hostSilenceLimits.count;
  if (!isHostFull && ofKind.length < sharedLimits.silences.max) return { endedId: null };
  const ended = (isHostFull ? own : ofKind).find((each) => lastEnd(each) <= wallMs);
  if (ended !== undefined) return { endedId: ended.id };
  if (host === undefined) return tooMany(sharedLimits.silences);
  return reject(
    'BAD_REQUEST',
    isHostFull
      ? `${host} already has ${own.length} silences of its own: remove one with \`rollcall silence remove\``
      : `hosts already have ${ofKind.length} silences of their own: on a server, add one silence for many hosts`,
  );
}

function putRefusal(state: SilencesState, body: PutBody, { wallMs }: CommandTime) {
  const room = roomFor(state, body, wallMs);
  return 'error' in room ? room : null;
}

/** Adds a silence, or replaces the one with this id. */
function applySilencePut(
  change: Change<SilencesState>,
  body: PutBody,
  more: Partial<Silence> = {},
): ApplyResult {
  const { silence, host } = body;
  const room = roomFor(change.state, body, change.wallMs);
  if ('error' in room) return room;
  const silences = new Map(change.state.silences);
  if (room.endedId !== null) silences.delete(room.endedId);
  silences.set(silence.id, {
    ...silence,
    ...(host !== undefined && { host }),
    ...more,
    startWallMs: silence.startWallMs ?? Math.floor(change.wallMs),
    ...(silence.startWallMs === null && { isElapsed: true }),
  });
  const action = change.state.silences.has(silence.id) ? 'changed' : 'added';
  change.state.silences = silences;
  if (!more.isMaintenance) ruleOf(change.state, emitSilenceChange)(change, silence, action);
  return {};
}

export function emitSilenceChange(
  change: Change,
  row: SilenceDraft,
  Action: 'added' | 'changed' | 'removed',
): void {
  const what = silenceMatchText(row.match);
  const Start = Action === 'removed' ? '' : isoTime(row.startWallMs);
  const when = `${row.recurring ? ` at "${row.recurring.cron}"` : ''}${Start && ` from ${Start}`}`;
  change.emit({
    Kind: 'silence.changed',
    ...ruleOf(change.state, subjectOfSilence)(change.catalog, row.match),
    Cause: 'operator',
    Output: `${change.author?.By || 'The operator'} ${Action} the silence of ${what} (${durationText(row.durationMs, 'cut')}${when}): ${row.reason}`,
    Evidence: { ID: row.id, Action, Start },
  });
}

function applyMaintenancePut(
  change: Change<SilencesState>,
  { silence, announcement: text, accessorId }: z.infer<typeof maintenancePutBody>,
): ApplyResult {
  const announced = text !== '' && { announcement: { text, atWallMs: change.wallMs } };
  const result = applySilencePut(change, { silence }, { isMaintenance: true, ...announced });
  if ('error' in result) return result;
  const { startWallMs, durationMs, recurring, by } = silence;
  const verb = startWallMs === null && recurring === null ? 'started' : 'planned';
  const what = `${durationText(durationMs, 'cut')} of ${recurring === null ? '' : 'repeated '}maintenance`;
  const evidence = { Action: 'added', By: by, AccessorID: accessorId, Start: isoTime(startWallMs) };
  emitPlanChange(change, silence, `${verb}${announced ? ' and announced' : ''} ${what}`, evidence);
  return result;
}

const endTexts = {
  cancelled: 'cancelled the planned maintenance',
  ended: 'ended the maintenance',
  skipped: 'ended this occurrence of the repeated maintenance',
};

function applyMaintenanceEnd(
  change: Change<SilencesState>,
  { id, action, by, accessorId }: z.infer<typeof maintenanceEndBody>,
): ApplyResult {
  const row = change.state.silences.get(id);
  if (row === undefined) return unchanged;
  const silences = new Map(change.state.silences);
  // Only the occurrences that begin in the second of `startWallMs` or later count.
  if (action === 'skipped') silences.set(id, { ...row, startWallMs: Math.floor(change.wallMs) + 1_000 });
  else silences.delete(id);
  change.state.silences = silences;
  emitPlanChange(change, row, endTexts[action], { Action: action, By: by, AccessorID: accessorId });
  return {};
}

/** Returns the pattern for the sites or nodes of planned maintenance. */
export function maintainedPattern({ match }: Pick<Silence, 'match'>): string {
  return match.labels.site ?? match.node;
}

function emitPlanChange(
  change: Change,
  row: Pick<Silence, 'id' | 'match' | 'reason'>,
  text: string,
  evidence: { Action: string; By: string; AccessorID: string },
): void {
  const pattern = maintainedPattern(row);
  change.emit({
    Kind: 'maintenance.planned',
    Node: /[*?]/.test(pattern) ? '' : pattern,
    Cause: 'operator',
    Output: `${evidence.By || 'The operator'} ${text} of ${pattern}: ${row.reason}`,
    Evidence: { ID: row.id, ...evidence },
  });
}

function applySilenceRemove(
  change: Change<SilencesState>,
  { id, host }: z.infer<typeof silenceRemoveBody>,
): ApplyResult {
  const silences = new Map(change.state.silences);
  const row = silences.get(id);
  if (row === undefined || (host !== undefined && row.host !== host)) return unchanged;
  silences.delete(id);
  change.state.silences = silences;
  ruleOf(change.state, emitSilenceChange)(change, row, 'removed');
  return {};
}

/**
 * Returns the latest time at which the silence can end. It does not evaluate the cron expression, because
 * servers with different time zone data would then delete different silences.
 */
export function lastEnd({ startWallMs, durationMs, recurring }: Silence): number {
  return (recurring === null ? startWallMs : (recurring.endWallMs ?? Number.POSITIVE_INFINITY)) + durationMs;
}
