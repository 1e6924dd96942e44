/** What the RPC methods for definitions let an editor do and see. */
import {
  isOnlyEditor,
  isReviewer,
  requireDefinitionsRead,
  requireEditing,
} from '../../../../proto/acl/editor.ts';
import type { ParamsOf } from '../../../../proto/rpc/rpc.ts';
import { mapSliced } from '../../../../proto/runtime/slices/lists.ts';
import { runSliced } from '../../../../proto/runtime/slices/scheduler.ts';
import type { AppliedChange } from '../../../../proto/schema/rpc/applied.ts';
import { type Editor, whyProtected } from '../../../leader/applied/editor-rules.ts';
import type { Plan } from '../../../leader/applied/plan.ts';
import { findExposure } from '../../../leader/applied/status-page-edit.ts';
import { hiddenChange, hideSecrets } from '../../../leader/applied/target-secrets.ts';
import type { AppliedRow } from '../../../state/fsm/applied/state.ts';
import type { State } from '../../../state/fsm/state.ts';
import { denied } from '../../acl/denied.ts';
import type { MethodRequest } from '../method.ts';

/** The access rule for editors and operators. */
export function editors(_: unknown, { caller }: MethodRequest): void {
  requireEditing(caller.access());
}

export function readers(_: unknown, { caller }: MethodRequest): void {
  requireDefinitionsRead(caller.access());
}

/** Whether this `apply` is the dry run of somebody who may neither store the definitions nor know their secrets. */
export function isReview({ dryRun }: { readonly dryRun?: boolean }, { caller }: MethodRequest): boolean {
  return dryRun === true && isReviewer(caller.access());
}

/** A person who signs in gets a new token each time, but the hash of their login stays the same. */
export function editorOf({ caller, consensus }: MethodRequest): Editor {
  const access = caller.access();
  if (!isOnlyEditor(access)) return null;
  return consensus.fsm.state.acl.tokens.get(access.accessorId)?.login?.jwtHash ?? access.accessorId;
}

/**
 * Throws PERMISSION_DENIED, with the right that these definitions need, unless the token has that right.
 * With `prune`, an empty status page stands for files that have none.
 */
export function requireApplying(
  params: Omit<ParamsOf<'fleet.put'>, 'dryRun'> & { readonly dryRun?: boolean },
  request: MethodRequest,
): void {
  const { definitions, notify, statusPage = '{}', isForPage, dryRun } = params;
  const access = request.caller.access();
  if (access.allows('operator:write') || isReview(params, request)) return;
  if (dryRun) requireDefinitionsRead(access);
  if (
    isForPage ||
    notify !== undefined ||
    statusPage !== '{}' ||
    definitions.some(({ kind }) => kind === 'fleet_checks')
  )
    throw access.denied(dryRun ? 'definitions:read' : 'operator:write', '');
  requireEditing(access);
}

/** Throws PERMISSION_DENIED if one of the definitions is protected from editors. */
export function requireRemovable(rows: readonly AppliedRow[], editor: Editor): void {
  for (const row of editor === null ? [] : rows) {
    const reason = whyProtected(row);
    if (reason !== null) throw denied(reason);
  }
}

/** Throws PERMISSION_DENIED if an editor's change would publish something. */
export function requireUnexposed(state: Readonly<State>, plan: Plan, editor: Editor): void {
  const found = editor === null ? null : findExposure(state, plan);
  if (found !== null) throw denied(`the ${found.key} of "${found.name}" ${found.message}`);
}

/** Whoever knows the URL of a cron job can hide its failures, also after their token has expired. */
export function maySeeJobSecret(row: AppliedRow | undefined, editor: Editor): boolean {
  return editor === null || row?.creator === editor;
}

export function sourceFor(editor: Editor, source: string): string {
  return JSON.stringify(hideSecrets(JSON.parse(source), editor !== null));
}

export async function changesFor(
  editor: Editor,
  changes: readonly AppliedChange[],
  { context, caller }: MethodRequest,
): Promise<readonly AppliedChange[]> {
  const hide = (change: AppliedChange) =>
    hiddenChange(change, editor !== null, caller.access().allows('operator:write'));
  return runSliced(context.clock, mapSliced(changes, hide));
}
