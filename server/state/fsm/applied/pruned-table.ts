/**
 * What `rollcall apply --prune` has removed, kept for some days so that a mistake can be undone. The rows have
 * secrets, and no RPC method returns them. A definition is never both stored and pruned.
 */

import * as z from 'zod';
import { isRecord } from '../../../../proto/encoding/type-guards.ts';
import { tryParseJson } from '../../../../proto/parse/try-parse-json.ts';
import { boundedCheckId } from '../../../../proto/schema/bounded.ts';
import { definitionKinds, prunedKeptDays } from '../../../../proto/schema/constants.ts';
import type { NotifySettings } from '../../../../proto/schema/notify/settings.ts';
import { resultCause } from '../../../../proto/schema/result-cause.ts';
import { silence } from '../../../../proto/schema/rpc/silences.ts';
import type { Change, ClockStep } from '../change.ts';
import { type ApplyResult, unchanged } from '../outcome.ts';
import { endsWithNode, silenceAfterClockStep } from '../silences/table.ts';
import { defineTable, type RestoreContext } from '../table.ts';
import { afterClockStep } from './cron-commands.ts';
import { type AppliedState, appliedRow, cronRun, editorMarks } from './state.ts';

export const prunedKeptMs = prunedKeptDays * 24 * 3_600_000;
/**
 * There is room for all that a cluster can have at one time. `length` counts the JSON of the definitions, and
 * `outputs` the length of the outputs of cron jobs.
 */
export const prunedMax = {
  rows: 32_000,
  length: 8 * 1024 * 1024,
  outputs: 32 * 1024 * 1024,
  silences: 2_000,
} as const;

/** The kind `notify` is that of the heartbeat. Its other keys, and those of `status_page`, hide nothing. */
export const prunedName = z.object({
  kind: z.enum([...definitionKinds, 'receivers', 'notify']),
  name: boundedCheckId,
});
export type PrunedName = z.infer<typeof prunedName>;

const prunedJob = z.object({
  /** It has the secret of the URL. */
  run: cronRun,
  result: z.object({ status: z.string(), output: z.string(), resultCause: resultCause.exactOptional() }),
  prunedWallMs: z.number(),
});
export type PrunedJob = Readonly<z.infer<typeof prunedJob>>;

const prunedRow = prunedName.extend({
  /** The JSON of the definition. */
  source: z.string().refine((source) => isRecord(tryParseJson(source))),
  ...editorMarks.shape,
  predatesSecrecy: appliedRow.shape.predatesSecrecy,
  /** Set if an editor has pruned the definition: the id of that token or login. */
  prunedBy: z.string().exactOptional(),
  /** Set for a cron job. */
  job: prunedJob.exactOptional(),
  /** The silences and the planned maintenance that ended with the definition. */
  silences: z.array(silence).readonly(),
  /** Set if the node was in maintenance mode. */
  maintenance: z.object({ reason: z.string(), endWallMs: z.number().nullable() }).exactOptional(),
  untilClusterMs: z.number(),
});
export type PrunedRow = Readonly<z.infer<typeof prunedRow>>;

export interface PrunedState {
  /** By `prunedKey`. */
  readonly pruned: Map<string, PrunedRow>;
}
type TableChange = Change<PrunedState & AppliedState>;

export const prunedKey = ({ kind, name }: { kind: string; name: string }): string => `${kind}/${name}`;

export const prunedTable = defineTable({
  name: 'pruned',
  empty: (): PrunedState => ({ pruned: new Map() }),
  records: {
    pruned: {
      schema: prunedRow,
      save: ({ pruned }) => pruned.values(),
      load: ({ pruned }, row) => pruned.set(prunedKey(row), row),
    },
  },
  /** Adds the snapshot's rows. If both have a row for a definition, the current one is kept. */
  restore({ state }: TableChange, saved: PrunedState, { shiftMs }: RestoreContext) {
    for (const [key, row] of saved.pruned)
      state.pruned.getOrInsert(key, { ...row, untilClusterMs: row.untilClusterMs + shiftMs });
    forgetStored(state);
    keepWithinLimits(state);
  },
  onEvent: ({ state }: TableChange, { Kind }) => Kind === 'definitions.applied' && forgetStored(state),
  commands: { 'pruned.expire': { level: 9, schema: z.object({}), apply: applyExpire } },
});

/**
 * Moves the times of the rows. The table `applied` calls this, because an `onClockStep` here would raise this
 * table's index even before the upgrade is finalized, and the previous release has no such index.
 */
export function stepPruned({ pruned }: PrunedState, step: ClockStep): void {
  for (const [key, row] of pruned) {
    const { job, silences, maintenance } = row;
    const endWallMs = maintenance?.endWallMs;
    pruned.set(key, {
      ...row,
      ...(job && {
        job: {
          ...job,
          run: afterClockStep(job.run, step.stepOf),
          prunedWallMs: job.prunedWallMs + step.stepOf(job.prunedWallMs),
        },
      }),
      silences: silences.map((each) => silenceAfterClockStep(each, step)),
      ...(maintenance &&
        endWallMs && { maintenance: { ...maintenance, endWallMs: endWallMs + step.stepOf(endWallMs) } }),
    });
  }
}

/** Returns the receivers and the heartbeat in the JSON of a `notify` block, which may be ''. */
export function destinationsIn(json: string): Array<PrunedName & { source: string }> {
  const { receivers = [], heartbeat }: NotifySettings = JSON.parse(json || '{}');
  return [
    ...receivers.map((each) => ({
      kind: 'receivers' as const,
      name: each.name,
      source: JSON.stringify(each),
    })),
    ...(heartbeat ? [{ kind: 'notify' as const, name: 'heartbeat', source: JSON.stringify(heartbeat) }] : []),
  ];
}

/** Returns the silences and the maintenance mode of a pruned definition that are not over at `wallMs`. */
export function unfinishedOf({ silences, maintenance }: PrunedRow, wallMs: number) {
  return {
    silences: silences.filter((each) => endsWithNode(each, wallMs)),
    maintenance: (maintenance?.endWallMs ?? Infinity) > wallMs ? maintenance : undefined,
  };
}

/** Erases the rows whose names are in use again. Returns whether there were any. */
function forgetStored({ pruned, applied, appliedNotify }: PrunedState & AppliedState): boolean {
  const { size } = pruned;
  if (size === 0) return false;
  for (const destination of destinationsIn(appliedNotify)) pruned.delete(prunedKey(destination));
  for (const [key, { kind, name }] of pruned)
    if (kind !== 'receivers' && kind !== 'notify' && applied[kind].has(name)) pruned.delete(key);
  return pruned.size < size;
}

/** Erases the oldest rows. Those of editors go first, so that an editor cannot push out those of an operator. */
export function keepWithinLimits({ pruned }: PrunedState): void {
  const ofEditor = (row: PrunedRow) => Number(row.prunedBy !== undefined);
  const mostImportantFirst = [...pruned.values()].sort(
    (a, b) => ofEditor(a) - ofEditor(b) || b.untilClusterMs - a.untilClusterMs,
  );
  let [length, outputs, silences] = [0, 0, 0];
  for (const [at, row] of mostImportantFirst.entries()) {
    length += row.source.length;
    outputs += row.job?.result.output.length ?? 0;
    silences += row.silences.length;
    if (
      at >= prunedMax.rows ||
      length > prunedMax.length ||
      outputs > prunedMax.outputs ||
      silences > prunedMax.silences
    )
      pruned.delete(prunedKey(row));
  }
}

export function expiredRows({ pruned }: Readonly<PrunedState>, clusterMs: number): PrunedRow[] {
  return [...pruned.values()].filter(({ untilClusterMs }) => untilClusterMs <= clusterMs);
}

function applyExpire({ state, index }: TableChange, _body: object): ApplyResult {
  const expired = expiredRows(state, state.clusterMs);
  if (expired.length === 0) return unchanged;
  for (const row of expired) state.pruned.delete(prunedKey(row));
  // An `apply` that is under way may count on one of these rows, and must then be rejected.
  state.appliedRevision = index;
  return {};
}
