/** Decides what the receivers get after a change of the rules, and stores that. */
import { isDeepStrictEqual } from 'node:util';
import { every } from '../../../proto/runtime/tasks/tasks.ts';
import { unroutedSeverity, unroutedText } from '../../../proto/schema/notify/audience.ts';
import { choicesOf, openText } from '../../../proto/schema/notify/choices.ts';
import type { NotifyConfig } from '../../../proto/schema/notify/config.ts';
import { defaultReceivers } from '../../../proto/schema/notify/routes.ts';
import { prunedKey } from '../../state/fsm/applied/pruned-table.ts';
import {
  type ChoiceRow,
  choicesInUse,
  choose,
  configWith,
  storesChoices,
} from '../../state/fsm/applied/receiver-choices.ts';
import { ruleOf } from '../../state/fsm/former-rules.ts';
import { destinationOf } from '../../state/fsm/notify/destination.ts';
import type { State } from '../../state/fsm/state.ts';
import type { LeaderContext } from '../context.ts';

export interface ChoicePlan {
  /** The rules as they would be in use. */
  readonly config: NotifyConfig;
  /** The first receiver for which the change must be refused, because it does not say what that is to get. */
  readonly open: string | undefined;
  /** The field of `definitions.store`. */
  readonly field: { readonly choices?: readonly ChoiceRow[] };
}

interface Options {
  /** The entries in `receivers` of the definitions that are part of the change. */
  readonly named?: readonly string[];
  readonly prune?: boolean;
  /** Takes the new receivers for the renamed ones of those that go, whatever their destinations are. */
  readonly assumesRenames?: boolean;
}

const intervalMs = 2_000;

/** `before` are the rules in use, and `written` the new ones. */
export function planChoices(
  state: Readonly<State>,
  before: NotifyConfig | null,
  written: NotifyConfig,
  { named = [], prune = false, assumesRenames = false }: Options = {},
): ChoicePlan {
  const known = currentRows(state, before);
  const choices = choose(written, assumesRenames ? asIfRenamed(known, written) : known, named);
  const config = configWith(written, choices);
  const rows = rowsOf(config, known, (name) => prune || isPruned(state, name));
  // Until an upgrade is finalized, nothing can be stored, so the rules themselves must give the same result.
  const inUse = configWith(written, ruleOf(state, choicesInUse)(written, rows, state));
  const differing = new Set(defaultReceivers(config.routes)).symmetricDifference(
    new Set(defaultReceivers(inUse.routes)),
  );
  const old = before && choicesOf(before);
  const open = choices
    .keys()
    .find((name) => differing.has(name) || (choices.get(name) === 'open' && old?.get(name) !== 'open'));
  return { config, open, field: ruleOf(state, storesChoices)() ? { choices: rows } : {} };
}

/** Returns why a server that uses the rules `before` must not reload its files with `written`, or null. */
export function reloadRefusal(
  state: Readonly<State>,
  before: NotifyConfig | null,
  written: NotifyConfig,
): string | null {
  if (state.appliedNotify !== '') return null;
  const { config, open } = planChoices(state, before, written);
  if (open !== undefined) return openText(open);
  const severity = unroutedSeverity(config);
  return severity && severity !== (before && unroutedSeverity(before)) ? unroutedText(severity) : null;
}

/** The leader's task that stores the choices of the receivers in its files. A request stores its own. */
export function storeChoices(leader: LeaderContext, signal: AbortSignal): Promise<void> {
  const { clock, notify, propose } = leader;
  let checked: unknown[] = [];
  return every({ clock, signal, intervalMs, firstMs: 0 }, async () => {
    const [state, config] = [leader.state(), notify.config()];
    const inputs = [config, state.receiverChoices, state.appliedRevision];
    if (!ruleOf(state, storesChoices)() || inputs.every((each, at) => each === checked[at])) return;
    // A leader that cannot read the applied rules uses its files, which must not replace the choices.
    if (state.appliedNotify !== '' && !notify.isApplied) return;
    const rows = currentRows(state, config);
    if (!isDeepStrictEqual(rows, state.receiverChoices))
      await propose({ kind: 'receivers.choices', after: state.appliedRevision, rows });
    checked = inputs;
  });
}

function asIfRenamed(rows: readonly ChoiceRow[], { receivers }: NotifyConfig): ChoiceRow[] {
  const added = receivers.filter(
    (each) => each.default === undefined && !rows.some(({ name }) => name === each.name),
  );
  return rows.map((row) => {
    const successor = !row.isPruned && !receivers.some(({ name }) => name === row.name) && added.shift();
    return successor ? { ...row, destination: destinationOf(successor) } : row;
  });
}

function currentRows(state: Readonly<State>, config: NotifyConfig | null): readonly ChoiceRow[] {
  // A leader whose files lack the rules must not erase the choices for the files of the other servers.
  if (!config || (config.receivers.length === 0 && state.appliedNotify === '')) return state.receiverChoices;
  return rowsOf(config, state.receiverChoices, (name) => isPruned(state, name));
}

function rowsOf(
  config: NotifyConfig,
  old: readonly ChoiceRow[],
  isKept: (name: string) => boolean,
): ChoiceRow[] {
  const choices = choicesOf(config);
  const inUse = config.receivers.flatMap((each) => {
    const choice = choices.get(each.name)!;
    return choice === 'open' ? [] : { name: each.name, destination: destinationOf(each), choice };
  });
  const kept = old.filter(({ name }) => !choices.has(name) && isKept(name));
  return [...inUse, ...kept.map((row) => ({ ...row, isPruned: true as const }))];
}

function isPruned({ pruned }: Readonly<State>, name: string): boolean {
  return pruned.has(prunedKey({ kind: 'receivers', name }));
}
