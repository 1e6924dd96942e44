/** Tells the author how a change affects the definitions that others have stored. */
import type { AppliedChange } from '../../../proto/schema/rpc/applied.ts';
import { joinNames } from '../../../proto/wording/join-names.ts';
import { isPaused } from '../../state/fsm/applied/edit-commands.ts';
import type { State } from '../../state/fsm/state.ts';
import { takenOverText } from './notify-plan.ts';
import type { Plan } from './plan.ts';

function warn(rows: ReadonlyArray<{ name: string }>, text: string): string[] {
  return rows.length === 0 ? [] : [`${joinNames(rows.map(({ name }) => name))}: ${text}`];
}

export function uncomparedWarnings(rows: ReadonlyArray<{ name: string }>): string[] {
  return warn(
    rows,
    `a value that may be a secret was not compared, because a reviewer could use the result to test a guess. Write \${file:PATH} or \${env:NAME} in its place, or (hidden) as \`rollcall export\` does`,
  );
}

export function takeoverWarnings(state: Readonly<State>, { changed }: Plan): string[] {
  const taken = changed.flatMap(({ before, isForPage }) =>
    before?.isFromPage && !isForPage ? [before] : [],
  );
  return [
    ...warn(taken, takenOverText),
    ...warn(
      taken.filter(({ name }) => isPaused(state, name)),
      'the pause continues until you run `rollcall maint --disable --node NAME`',
    ),
  ];
}

/** A second `apply --for-page` may undo what people have edited since the first. */
export function replacementWarnings(changes: readonly AppliedChange[]): string[] {
  return warn(
    changes.filter(({ wasFromPage, isForPage }) => wasFromPage && isForPage),
    'the file replaces the version of the web page, including any edits made there',
  );
}

export function restrictionWarnings({ changed }: Plan): string[] {
  const rows = changed.flatMap(({ before, returned, marks }) => {
    const row = before ?? returned?.row;
    return row?.kind === 'targets' && row.isRestricted !== marks.isRestricted ? [row] : [];
  });
  return [
    ...warn(
      rows.filter((row) => row.isRestricted),
      'an editor wrote the checks, and with your change they run without the restrictions for editors',
    ),
    ...warn(
      rows.filter((row) => !row.isRestricted),
      'with your change the checks run with the restrictions for editors, so they use no proxy and reach no loopback address',
    ),
  ];
}

/** Names the targets and cron jobs of files that the `--prune` of an editor leaves alone. */
export function unprunedWarnings({ applied }: Readonly<State>, { given, removed }: Plan): string[] {
  const handled = new Set([...given.map(({ before }) => before), ...removed]);
  const kept = [...applied.targets.values(), ...applied.cron_jobs.values()].filter(
    (row) => !row.isFromPage && !handled.has(row),
  );
  return warn(kept, "an editor's --prune keeps what an operator has stored");
}
