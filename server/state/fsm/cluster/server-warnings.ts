/**
 * Warnings about the servers themselves, such as a full disk. They are not checks, so they never affect
 * service discovery. They are not restored from an operator's snapshot.
 */
import * as z from 'zod';
import { boundedName, shortenedText } from '../../../../proto/schema/bounded.ts';
import type { Change } from '../change.ts';
import { moveTimes } from '../move-times.ts';
import { type ApplyResult, unchanged } from '../outcome.ts';
import { limitNames } from '../shared-limits.ts';
import { commandList, count, defineTable } from '../table.ts';

export const serverWarning = z.object({
  kind: z.enum([
    'voter',
    'disk',
    'delivery',
    'notify',
    'config',
    'subscriber',
    'members',
    'remote',
    // No leader raises this any more, but stored warnings have it.
    'uplink',
    'maintenance',
    ...limitNames,
  ]),
  /**
   * What the warning is about: the id of a server, the name of a receiver or cursor, or '' for the whole
   * cluster. At most one warning of each kind is open per subject.
   */
  subject: z.string(),
  node: z.string(),
  output: z.string(),
  /** Offset of the `server.warning` event. */
  offset: count,
  /** When the warning began, in Unix milliseconds. */
  sinceWallMs: z.number(),
  endedWallMs: z.number().nullable(),
  /**
   * The receivers to notify. `sent` is 0 at first, 1 once the warning was delivered, and 2 once its end was
   * delivered.
   */
  receivers: z.array(z.object({ name: z.string(), sent: count })).readonly(),
});
export type ServerWarning = Readonly<z.infer<typeof serverWarning>>;
const warningDraft = z.object({
  kind: serverWarning.shape.kind,
  subject: shortenedText,
  node: boundedName,
  output: shortenedText,
  receivers: commandList(shortenedText),
  /** For how long the cause has lasted before the warning. */
  lastedMs: count.optional(),
});
export type WarningDraft = z.infer<typeof warningDraft>;

export interface ServerWarningsState {
  /**
   * The warnings by event offset, oldest first. A warning that has ended is kept until all its receivers have
   * been told about the end.
   */
  serverWarnings: Map<number, ServerWarning>;
}

const endedMax = 50;

const beginBody = z.object({ warning: warningDraft });
const endBody = z.object({ offset: count });
const sentBody = z.object({ offset: count, name: shortenedText, sent: count });

export const serverWarningsTable = defineTable({
  name: 'serverWarnings',
  empty: (): ServerWarningsState => ({ serverWarnings: new Map() }),
  records: {
    serverWarning: {
      schema: serverWarning,
      save: ({ serverWarnings }) => serverWarnings.values(),
      load: ({ serverWarnings }, row) => serverWarnings.set(row.offset, row),
    },
  },
  restore: null,
  onClockStep: ({ serverWarnings }, { stepOf }) =>
    moveTimes(serverWarnings, stepOf, { sinceWallMs: true, endedWallMs: true }),
  commands: {
    'warning.begin': { schema: beginBody, apply: applyBegin },
    'warning.end': { schema: endBody, apply: applyEnd },
    'warning.sent': { schema: sentBody, apply: applySent },
  },
});

export function openWarnings({ serverWarnings }: ServerWarningsState): ServerWarning[] {
  return [...serverWarnings.values()].filter(({ endedWallMs }) => endedWallMs === null);
}

export function findOpenWarning(
  state: ServerWarningsState,
  { kind, subject }: Pick<ServerWarning, 'kind' | 'subject'>,
): ServerWarning | undefined {
  return openWarnings(state).find((open) => open.kind === kind && open.subject === subject);
}

function applyBegin(
  change: Change<ServerWarningsState>,
  { warning }: z.infer<typeof beginBody>,
): ApplyResult {
  if (findOpenWarning(change.state, warning) !== undefined) return unchanged;
  const { kind, subject, node, output } = warning;
  const offset = change.emit({ Kind: 'server.warning', Node: node, Output: output });
  const receivers = warning.receivers.map((name) => ({ name, sent: 0 }));
  return put(change, {
    kind,
    subject,
    node,
    output,
    offset,
    sinceWallMs: change.wallMs - (warning.lastedMs ?? 0),
    endedWallMs: null,
    receivers,
  });
}

function applyEnd(change: Change<ServerWarningsState>, { offset }: z.infer<typeof endBody>): ApplyResult {
  const row = change.state.serverWarnings.get(offset);
  if (row?.endedWallMs !== null) return unchanged;
  change.emit({ Kind: 'server.warning_ended', Node: row.node, Ref: offset });
  return put(change, { ...row, endedWallMs: change.wallMs });
}

export function applySent(
  change: Change<ServerWarningsState>,
  { offset, name, sent }: z.infer<typeof sentBody>,
): ApplyResult {
  const row = change.state.serverWarnings.get(offset);
  if (row === undefined) return unchanged;
  const receivers = row.receivers.map((each) => (each.name === name ? { name, sent } : each));
  // A receiver that was added while the warning is open, as when somebody takes over the duty.
  if (!receivers.some((each) => each.name === name)) receivers.push({ name, sent });
  return put(change, { ...row, receivers });
}

function put({ state: { serverWarnings } }: Change<ServerWarningsState>, row: ServerWarning): ApplyResult {
  const isDone = row.endedWallMs !== null && row.receivers.every(({ sent }) => sent === 2);
  if (isDone) serverWarnings.delete(row.offset);
  else serverWarnings.set(row.offset, row);
  const ended = [...serverWarnings.values()].filter(({ endedWallMs }) => endedWallMs !== null);
  for (const { offset } of ended.slice(0, -endedMax)) serverWarnings.delete(offset);
  return {};
}
