/** Plans the change of one target or cron job on the web page, by the rules of `rollcall apply`. */

import { ExpectedError } from '../../../proto/errors.ts';
import type { Work } from '../../../proto/runtime/slices/scheduler.ts';
import type { ApiFieldErrors, EditableNodeKind } from '../../../proto/schema/api/definitions.ts';
import type { DefinitionProblem } from '../../../proto/schema/definitions/problem.ts';
import { takenName } from '../../state/fsm/applied/commands.ts';
import { editConflict } from '../../state/fsm/applied/edit-commands.ts';
import type { State } from '../../state/fsm/state.ts';
import { entryOf } from './editor-keys.ts';
import { type Editor, parseSubmitted } from './editor-rules.ts';
import { type Author, commandOf, type Plan, planApply, storedAuthorOf } from './plan.ts';
import { restrictionWarnings } from './takeover.ts';

type FieldProblem = Omit<DefinitionProblem, 'consul'>;

/** The definition as the page has read it. */
export interface Seen {
  readonly name: string;
  readonly revision: number;
}

const errorsMax = 100;

function textOf({ path, message }: FieldProblem): string {
  return `${path.join('.') || 'the definition'}: ${message}`;
}

/** Returns a BAD_REQUEST whose `data` names the fields, as `ApiFieldErrors`. */
export function invalidFields(problems: readonly FieldProblem[]): ExpectedError {
  const data: ApiFieldErrors = {
    Errors: problems.slice(0, errorsMax).map(({ path, message, suggestion }) => ({
      Path: path,
      Message: suggestion ? `${message} (did you mean "${suggestion}"?)` : message,
    })),
  };
  return new ExpectedError('BAD_REQUEST', textOf(problems[0]!), { data });
}

/** Throws INDEX_CHANGED if the page may not change the definition. The state machine checks this again. */
export function requireUnchanged(state: Readonly<State>, { name, revision }: Seen): void {
  const conflict = editConflict(state, name, revision);
  if (conflict !== null) throw new ExpectedError('INDEX_CHANGED', conflict);
}

/** Plans to store `value`. `seen` is null for a new definition. Throws BAD_REQUEST, see `invalidFields`. */
export function* planEdit(
  state: Readonly<State>,
  kind: EditableNodeKind,
  value: unknown,
  seen: Seen | null,
  editor: Editor = null,
  through?: string,
  timezone?: string,
): Work<{ plan: Plan; name: string; warnings: string[] }> {
  const refuseName = (message: string) => invalidFields([{ path: ['name'], message }]);
  const inUse = 'is already in use: choose another name';
  // Otherwise the new definition would be judged as a change of the stored one.
  const [, given] = entryOf(value, 'name');
  if (seen === null && typeof given === 'string' && state.applied[kind].has(given)) throw refuseName(inUse);
  const parsed = parseSubmitted(state, kind, value, editor, false, through);
  if (!parsed.ok) throw invalidFields(parsed.errors);
  const { name } = parsed.definition.definition;
  const source = JSON.stringify(value);
  // Browsers remove these from the path of a URL.
  if (seen === null && /^\.\.?$/.test(name)) throw refuseName('must have a letter or a digit');
  if (seen !== null && name !== seen.name)
    throw refuseName('cannot be changed, because the history belongs to the name');
  if (takenName(state, { put: [{ kind, name, source }], remove: [] }) !== null) throw refuseName(inUse);
  // The form adds a new definition even if a pruned one has its name.
  const withoutPruned = { ...state, pruned: new Map() };
  const plan = yield* planApply(withoutPruned, [{ kind, source }], false, editor, false, through, timezone);
  return { plan, name, warnings: [...parsed.warnings.map(textOf), ...restrictionWarnings(plan)] };
}

/** Returns the Raft command for a plan that stores or removes one definition. A new one has the revision 0. */
export function editCommand(plan: Plan, { name, revision }: Seen, author: Author, datacenter: string) {
  const { put, remove, event } = commandOf(plan, author, datacenter);
  return {
    kind: 'fleet.edit',
    name,
    revision,
    datacenter,
    put,
    remove,
    event: { ...event, Output: `${event.Output} on the web page` },
    author: storedAuthorOf(plan, author),
  } as const;
}
