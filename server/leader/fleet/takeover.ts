/** Tells the person who runs `rollcall apply` which definitions of the web page the files take over. */
import { joinNames } from '../../../proto/text/join-names.ts';
import { isPaused } from '../../state/fsm/fleet/edit-commands.ts';
import type { FleetRow } from '../../state/fsm/fleet/state.ts';
import type { State } from '../../state/fsm/state.ts';
import type { Author, Plan } from './plan.ts';

export function takeoverWarnings(state: Readonly<State>, { changed }: Plan, author: Author): string[] {
  const taken = changed.flatMap(({ before }) => (before?.isFromPage ? [before] : []));
  const warn = (rows: readonly FleetRow[], text: string) =>
    rows.length === 0 ? [] : [`${joinNames(rows.map(({ name }) => name))}: ${text}`];
  return [
    ...warn(taken, 'the web page can no longer change a definition that a file takes over'),
    ...warn(
      taken.filter(({ kind, isRestricted }) => kind === 'targets' && isRestricted && !author.isRestricted),
      'an editor wrote the checks, and in your file they run without the restrictions for editors',
    ),
    ...warn(
      taken.filter(({ name }) => isPaused(state, name)),
      'the pause continues until you run `rollcall maint --disable --node NAME`',
    ),
  ];
}
