/** Warns of stored definitions that `rollcall apply` would refuse today, or that the leader cannot parse. */

import { mapSliced } from '../../../proto/runtime/slices/lists.ts';
import type { Work } from '../../../proto/runtime/slices/scheduler.ts';
import { shortenedText } from '../../../proto/schema/bounded.ts';
import { definitionKindNames, definitionKinds } from '../../../proto/schema/constants.ts';
import { openText, receiversWith } from '../../../proto/schema/notify/choices.ts';
import { abbreviationError, abbreviationsIn } from '../../../proto/time/zone-names.ts';
import { formatPath } from '../../../proto/wording/key-path.ts';
import { unreadableText } from '../../state/fsm/applied/definitions.ts';
import { type AppliedRow, storedPage } from '../../state/fsm/applied/state.ts';
import type { WarningDraft } from '../../state/fsm/cluster/server-warnings.ts';
import { parsedOrNull } from '../../state/fsm/parsed-rows.ts';
import type { State } from '../../state/fsm/state.ts';
import { appliedBlock } from '../applied/receiver-plan.ts';
import type { LeaderContext } from '../context.ts';
import { draftOf } from './find-warnings.ts';

export function* findDefinitionWarnings(leader: LeaderContext): Work<WarningDraft[]> {
  const rows = definitionKinds.flatMap((kind) => [...leader.state().applied[kind].values()]);
  const texts = (yield* mapSliced(rows, mistakeOf)).filter((text) => text !== '');
  for (const name of receiversWith(leader.notify.config()?.choices ?? new Map(), 'open'))
    texts.push(`A new receiver gets no problems by default, because ${openText(name)}.`);
  texts.push(...storedAbbreviations(leader.state()));
  if (texts.length === 0) return [];
  const { isOpen: _, ...draft } = draftOf(leader, 'config', 'definitions', leader.id);
  // Every leader must arrive at the same text, because another text is a new warning.
  return [{ ...draft, output: shortenedText.parse(texts.sort().join('\n')) }];
}

function storedAbbreviations(state: Readonly<State>): string[] {
  const inBlocks = abbreviationsIn({ notify: appliedBlock(state), status_page: storedPage(state) });
  const silences = [...state.silences.values()].filter(({ recurring }) => !recurring?.isInClusterZone);
  return [
    ...inBlocks.map(({ path, message }) => [`The applied ${formatPath(path)}`, message]),
    ...silences.map(({ id, recurring }) => [
      `The zone of the silence ${id}`,
      abbreviationError(recurring?.timezone),
    ]),
    ['The time zone on the page Notifications', abbreviationError(state.messageSettings?.timezone)],
  ].flatMap(([subject, message]) => (message ? `${subject} is in use, but ${message}.` : []));
}

function mistakeOf(row: AppliedRow): string {
  const definition = parsedOrNull(row.kind, row);
  // An unreadable target or cron job already has a problem of its own.
  if (definition === null) return row.kind === 'fleet_checks' ? unreadableText(row) : '';
  const { refusal } = definition;
  return refusal
    ? `The ${definitionKindNames[row.kind]} "${row.name}" runs, but has an error: ${refusal}.`
    : '';
}
