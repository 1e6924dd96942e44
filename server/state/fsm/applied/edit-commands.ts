/** The commands with which the web page changes one target, cron job or receiver. */

import * as z from 'zod';
import { boundedName, shortenedText } from '../../../../proto/schema/bounded.ts';
import type { MaintenanceLimitsState } from '../catalog/maintenance-limits.ts';
import type { Change } from '../change.ts';
import type { CoreState } from '../core-state.ts';
import type { EnrollmentState } from '../enrollment/state.ts';
import { type ApplyResult, reject, unchanged } from '../outcome.ts';
import { hasEndlessMaintenance } from '../silences/maintenance.ts';
import type { SilencesState } from '../silences/table.ts';
import { count } from '../table.ts';
import {
  applyMaintenance,
  authorFields,
  definitionsBody,
  type MaintenanceState,
  storeDefinitions,
  storedAuthor,
} from './commands.ts';
import { type AppliedRow, type AppliedState, setCronRun } from './state.ts';

/** Returns the target or cron job with this name. No name is used by both kinds. */
export function editableRow({ applied }: AppliedState, name: string): AppliedRow | undefined {
  return applied.targets.get(name) ?? applied.cron_jobs.get(name);
}

/**
 * Returns why the page may not change the definition that it has read at `revision`, or null if it may. The
 * revision 0 stands for a new definition, and null for any revision.
 */
export function editConflict(state: AppliedState, name: string, revision: number | null): string | null {
  return conflictWith(editableRow(state, name), name, revision);
}

/** As `editConflict`, for the `row` that is stored under the name now. */
export function conflictWith(
  row: Pick<AppliedRow, 'isFromPage' | 'revision' | 'changed'> | undefined,
  name: string,
  revision: number | null,
): string | null {
  if (row === undefined) return revision === 0 ? null : `"${name}" was removed in the meantime`;
  if (revision === 0) return `the name "${name}" is taken: choose another name`;
  if (!row.isFromPage) return `"${name}" belongs to a file: change that file, and run \`rollcall apply\``;
  if (revision === null || revision === row.revision) return null;
  return `"${name}" was changed by ${row.changed?.by || 'somebody else'} in the meantime: load it again, and repeat your change`;
}

/**
 * `put` or `remove` has the definition `name`. Only its own `revision` is compared, so that people can edit
 * different definitions at the same time.
 */
export const editBody = definitionsBody
  .omit({ after: true, notify: true })
  .extend({ name: boundedName, revision: count, author: storedAuthor });
export type Edit = z.infer<typeof editBody>;

export function applyEdit(
  change: Change<AppliedState & EnrollmentState & SilencesState>,
  body: Edit,
): ApplyResult<{ event: number }> {
  const conflict = editConflict(change.state, body.name, body.revision);
  if (conflict !== null) return reject('INDEX_CHANGED', conflict);
  return storeDefinitions(change, body, authorFields(body.author, change.wallMs, true));
}

/** A pause is maintenance mode without a time limit. In addition, no run of a paused cron job is expected. */
export function isPaused(state: CoreState & AppliedState & MaintenanceLimitsState, name: string): boolean {
  const run = state.cronRuns.get(name);
  return run === undefined ? hasEndlessMaintenance(state, name) : run.isPaused === true;
}

export const pauseBody = z.object({ node: boundedName, enable: z.boolean(), reason: shortenedText });

export function applyPause(change: Change<MaintenanceState>, body: z.infer<typeof pauseBody>): ApplyResult {
  const { state } = change;
  const { node, enable } = body;
  const conflict = editConflict(state, node, null);
  if (conflict !== null) return reject('INDEX_CHANGED', conflict);
  if (isPaused(state, node) === enable) return unchanged;
  const run = state.cronRuns.get(node);
  if (run !== undefined && enable) setCronRun(state, node, { ...run, isPaused: true });
  const endMeta = { Cause: 'operator', Output: body.reason } as const;
  return applyMaintenance(change, body, 0, endMeta);
}
