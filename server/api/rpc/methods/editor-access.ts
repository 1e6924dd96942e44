/** What the RPC methods for definitions let an editor do and see. */
import { isOnlyEditor, requireEditing } from '../../../../proto/acl/editor.ts';
import type { ParamsOf } from '../../../../proto/rpc/rpc.ts';
import { mapSliced } from '../../../../proto/runtime/slices/lists.ts';
import { runSliced } from '../../../../proto/runtime/slices/scheduler.ts';
import type { AppliedChange } from '../../../../proto/schema/rpc/applied.ts';
import { type Editor, whyProtected } from '../../../leader/applied/editor-rules.ts';
import type { Plan } from '../../../leader/applied/plan.ts';
import { findExposure } from '../../../leader/applied/status-page-edit.ts';
import { hideSecrets, markChanged } from '../../../leader/applied/target-secrets.ts';
import type { AppliedRow } from '../../../state/fsm/applied/state.ts';
import type { State } from '../../../state/fsm/state.ts';
import { denied } from '../../acl/denied.ts';
import type { MethodRequest } from '../method.ts';

/** The access rule for editors and operators. */
export function editors(_: unknown, { caller }: MethodRequest): void {
  requireEditing(caller.access());
}

/** A person who signs in gets a new token each time, but the hash of their login stays the same. */
export function editorOf({ caller, consensus }: MethodRequest): Editor {
  const access = caller.access();
  if (!isOnlyEditor(access)) return null;
  return consensus.fsm.state.acl.tokens.get(access.accessorId)?.login?.jwtHash ?? access.accessorId;
}

/**
 * Throws PERMISSION_DENIED if an editor applies more than targets and cron jobs, or applies for the web page.
 * With `prune`, an empty status page stands for files that have none.
 */
export function requireApplying(
  { definitions, notify, statusPage = '{}', isForPage }: Omit<ParamsOf<'fleet.put'>, 'dryRun'>,
  { caller }: MethodRequest,
): void {
  if (
    isForPage ||
    notify !== undefined ||
    statusPage !== '{}' ||
    definitions.some(({ kind }) => kind === 'fleet_checks')
  )
    caller.access().require('operator:write');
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
  { context }: MethodRequest,
): Promise<readonly AppliedChange[]> {
  const hide = (change: AppliedChange) => {
    const [before, after] = [change.before, change.after].map(
      (source) => source && sourceFor(editor, source),
    );
    // The mark would confirm the guess of an editor.
    if (editor !== null || !before || !after) return { ...change, before: before!, after: after! };
    const marked = markChanged(JSON.parse(after), JSON.parse(change.before!), JSON.parse(change.after!));
    return { ...change, before, after: JSON.stringify(marked) };
  };
  return runSliced(context.clock, mapSliced(changes, hide));
}
