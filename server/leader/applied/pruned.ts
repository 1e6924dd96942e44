/** Plans the return of pruned definitions, and says what they get back. See `fsm/applied/pruned-table.ts`. */

import { tryParseJson } from '../../../proto/parse/try-parse-json.ts';
import { definitionKindNames } from '../../../proto/schema/constants.ts';
import type { DefinitionKind } from '../../../proto/schema/definitions/applied.ts';
import type { ParsedDefinition } from '../../../proto/schema/definitions/problem.ts';
import { hiddenValue } from '../../../proto/schema/notify/applied.ts';
import type { NotifySettings } from '../../../proto/schema/notify/settings.ts';
import type { AppliedChange } from '../../../proto/schema/rpc/applied.ts';
import { silencesMax } from '../../../proto/schema/rpc/silences.ts';
import { joinNames } from '../../../proto/wording/join-names.ts';
import {
  destinationsIn,
  type PrunedName,
  type PrunedRow,
  prunedKey,
  unfinishedOf,
} from '../../state/fsm/applied/pruned-table.ts';
import type { AppliedRow } from '../../state/fsm/applied/state.ts';
import { parsedOrNull } from '../../state/fsm/parsed-rows.ts';
import { endsWithNode } from '../../state/fsm/silences/table.ts';
import type { State } from '../../state/fsm/state.ts';
import { checksOf, entryOf } from './editor-keys.ts';
import type { Editor, Submitted } from './editor-rules.ts';
import { isSameDefinition } from './same-definition.ts';
import { hideSecrets } from './target-secrets.ts';

/** Set on a submitted definition that is the same as a pruned one. */
export interface Returned {
  readonly returned?: { readonly row: PrunedRow; readonly usesHidden: boolean };
}
type Changed = ReadonlyArray<
  Returned & { readonly kind: DefinitionKind; readonly definition: { readonly name: string } }
>;

const hasHidden = (value: unknown): boolean => JSON.stringify(value ?? null).includes(hiddenValue);

/** Returns a pruned definition if this author may bring it back or erase it. */
export function findPruned(state: Readonly<State>, named: PrunedName, editor: Editor): PrunedRow | undefined {
  const row = state.pruned.get(prunedKey(named));
  return editor === null || row?.creator === editor || row?.prunedBy === editor ? row : undefined;
}

/**
 * Parses a submitted definition with `parse`. One that returns is parsed as if it were still stored, so the
 * rules for hidden values, time zones and the limits of editors are those of any other change.
 */
export function parseReturning<Kind extends DefinitionKind>(
  state: Readonly<State>,
  { kind, given, editor, isReview }: { kind: Kind; given: unknown; editor: Editor; isReview: boolean },
  parse: (state: Readonly<State>) => ParsedDefinition<Submitted<Kind>>,
): ParsedDefinition<Submitted<Kind> & Returned> {
  const name = (kind === 'fleet_checks' ? entryOf(given, 'id')[1] : undefined) ?? entryOf(given, 'name')[1];
  const row = typeof name === 'string' ? findPruned(state, { kind, name }, editor) : undefined;
  const old = row && parsedOrNull(kind, row);
  if (!row || !old) return parse(state);
  const { source, isRestricted, creator, predatesSecrecy } = row;
  const marks = { ...(isRestricted && { isRestricted }), ...(creator && { creator }) };
  const exemption = predatesSecrecy && { predatesSecrecy };
  const stored: AppliedRow = { kind, name: row.name, source, revision: 0, ...marks, ...exemption };
  const result = parse({ ...state, applied: { ...state.applied, [kind]: new Map([[row.name, stored]]) } });
  if (!result.ok) return result;
  const submitted = result.definition;
  // The answer to a reviewer must not confirm a guessed secret.
  const compared = (json: string) => (isReview ? hideSecrets(JSON.parse(json), false) : JSON.parse(json));
  const isSame = isSameDefinition(
    { definition: old, written: compared(source) },
    { definition: submitted.definition, written: compared(submitted.source) },
    (at) => hasHidden(checksOf(given)[1][at]),
  );
  if (!isSame) return parse(state);
  const definition = {
    ...submitted,
    before: undefined,
    isUnchanged: false,
    // The state machine compares the texts, in which the order of the keys counts.
    ...(submitted.isUnchanged && { source, marks }),
    returned: { row, usesHidden: hasHidden(given) },
  };
  return { ...result, definition };
}

/**
 * Returns the applied `notify` together with the pruned receivers and heartbeat, in which `(hidden)` is looked
 * up. `withStoredSecrets` refuses a receiver that would send these values elsewhere.
 */
export function notifyWithPruned({ appliedNotify, pruned }: Readonly<State>): NotifySettings {
  const block: NotifySettings = JSON.parse(appliedNotify || '{}');
  const ofKind = (kind: PrunedRow['kind']) =>
    [...pruned.values()].filter((row) => row.kind === kind).map(({ source }) => JSON.parse(source));
  const [heartbeat] = ofKind('notify');
  return {
    ...block,
    receivers: [...(block.receivers ?? []), ...ofKind('receivers')],
    ...(heartbeat && { heartbeat }),
  };
}

/**
 * Marks the changes that `--prune` keeps, and those that get something back. `notify` is the submitted JSON of
 * that block, and must be valid.
 */
export function withReturns(
  state: Readonly<State>,
  changes: readonly AppliedChange[],
  apply: { changed: Changed; notify: string | undefined; keepsPruned: boolean; wallMs: number },
): AppliedChange[] {
  const returns = new Map(
    apply.changed.flatMap(({ returned }) => (returned ? [[prunedKey(returned.row), returned] as const] : [])),
  );
  for (const destination of tryParseJson(apply.notify ?? '') ? destinationsIn(apply.notify!) : []) {
    const row = state.pruned.get(prunedKey(destination));
    if (row) returns.set(prunedKey(row), { row, usesHidden: hasHidden(destination.source) });
  }
  return changes.map((change) => {
    const { kind, name, after } = change;
    if (after === null) {
      const isKept =
        apply.keepsPruned && kind !== 'status_page' && (kind !== 'notify' || name === 'heartbeat');
      return isKept ? { ...change, isRestorable: true } : change;
    }
    const returned = returns.get(prunedKey(change));
    if (returned === undefined) return change;
    const { silences, maintenance } = unfinishedOf(returned.row, apply.wallMs);
    const restored = {
      url: returned.row.job !== undefined,
      hiddenValues: returned.usesHidden,
      silences: silences.length,
      maintenance: maintenance !== undefined,
    };
    return Object.values(restored).some(Boolean) ? { ...change, restored } : change;
  });
}

/** Warns about what does not come back, although a definition has the name of a pruned one. */
export function returnWarnings(state: Readonly<State>, changed: Changed, wallMs: number): string[] {
  const replaced = changed.flatMap(({ kind, definition: { name }, returned }) => {
    const row = returned ? undefined : state.pruned.get(prunedKey({ kind, name }));
    if (row === undefined) return [];
    const { silences, maintenance } = unfinishedOf(row, wallMs);
    return row.job || maintenance || silences.length > 0 ? `${definitionKindNames[kind]} ${name}` : [];
  });
  const returning = changed.flatMap(({ returned }) =>
    returned ? unfinishedOf(returned.row, wallMs).silences : [],
  );
  const current = [...state.silences.values()].filter((each) => !each.host && endsWithNode(each, wallMs));
  const lost = returning.length === 0 ? 0 : current.length + returning.length - silencesMax;
  const warnings: string[] = [];
  if (replaced.length > 0)
    warnings.push(
      `${joinNames(replaced)}: this is a new definition, so it does not get the URL or the silences of the pruned one with its name. They return only if an operator or the earlier author applies the same address or schedule`,
    );
  if (lost > 0)
    warnings.push(
      `${lost} of the silences do not come back, because the servers store at most ${silencesMax}`,
    );
  return warnings;
}

/** Returns the change with which `rollcall remove` reports an erased definition. It shows none of its values. */
export function erasure({ kind, name }: PrunedName): AppliedChange {
  return { kind, name, before: '{}', after: null, hosts: null, wasPruned: true };
}
