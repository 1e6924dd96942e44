/**
 * Stores for each receiver whether it gets the default routes; see `proto/schema/notify/choices.ts`. The choices
 * stand beside the rules, because the rules may be in the servers' files, and must stay as they were written.
 */
import * as z from 'zod';
import { boundedName } from '../../../../proto/schema/bounded.ts';
import { generalReceivers } from '../../../../proto/schema/notify/audience.ts';
import { choiceOfKey, impliedChoices, withChoices } from '../../../../proto/schema/notify/choices.ts';
import type { Choice, Choices, NotifyConfig } from '../../../../proto/schema/notify/config.ts';
import type { ReceiverConfig } from '../../../../proto/schema/notify/receivers.ts';
import { receiversIn, restReceivers, writtenRoutes } from '../../../../proto/schema/notify/routes.ts';
import type { Change } from '../change.ts';
import { destinationOf } from '../notify/destination.ts';
import { type ApplyResult, unchanged } from '../outcome.ts';
import { commandList, count, defineTable, type RestoreContext } from '../table.ts';
import type { AppliedState } from './state.ts';

const choiceRow = z.object({
  name: boundedName,
  /** A renamed receiver is recognized by this hash. */
  destination: z.string().max(64),
  /** Missing if an upgrade could not know it. The receiver then gets the default routes only if no routes are written. */
  choice: z.enum(['defaults', 'serverWarnings', 'nothing']).exactOptional(),
  /** Set while the receiver is kept in the table `pruned`. */
  isPruned: z.literal(true).exactOptional(),
});
export type ChoiceRow = Readonly<z.infer<typeof choiceRow>>;
export const choiceRows = commandList(choiceRow);

export interface ChoicesState {
  /** The list is replaced whenever it changes. */
  receiverChoices: readonly ChoiceRow[];
}
type TableChange = Change<ChoicesState & AppliedState>;

/** `after` is the `appliedRevision` from which the leader has computed the rows. */
const storeBody = z.object({ after: count, rows: choiceRows });

export const receiverChoicesTable = defineTable({
  name: 'receiverChoices',
  empty: (): ChoicesState => ({ receiverChoices: [] }),
  records: {
    receiverChoice: {
      schema: choiceRow,
      save: ({ receiverChoices }) => receiverChoices,
      load(state, row) {
        state.receiverChoices = [...state.receiverChoices, row];
      },
    },
  },
  /** The choices go with their rules. A restore changes no file, but a new cluster has its files from the backup. */
  restore({ state }: TableChange, saved: ChoicesState & AppliedState, { isSameLog }: RestoreContext) {
    if (saved.appliedNotify !== '') state.receiverChoices = saved.receiverChoices;
    else if (state.appliedNotify === '') {
      const lists = [state.receiverChoices, saved.receiverChoices];
      // Of two rows with one name, the last one stays. In the same cluster, the present one is newer.
      const rows = (isSameLog ? lists.toReversed() : lists).flat();
      state.receiverChoices = [...new Map(rows.map((row) => [row.name, row])).values()];
    }
  },
  commands: { 'receivers.choices': { level: 9, schema: storeBody, apply: applyChoices } },
});

function applyChoices({ state }: TableChange, { after, rows }: z.infer<typeof storeBody>): ApplyResult {
  if (state.appliedRevision !== after) return unchanged;
  state.receiverChoices = rows;
  return {};
}

/** Call it through `ruleOf`. */
export function storesChoices(): boolean {
  return true;
}

/** Returns the choices that hold while these rules are in use. Call it through `ruleOf`. */
export function choicesInUse(config: NotifyConfig, rows: readonly ChoiceRow[], _state: object): Choices {
  if (rows.length > 0) return choose(config, rows);
  // A new cluster must run with the files that it was given, because nobody is there to answer a question.
  return new Map(
    impliedChoices(config)
      .entries()
      .map(([name, choice]) => [name, choice === 'serverWarnings' ? choiceOfRouted(config, name) : choice]),
  );
}

/** A new receiver whose routes select only some failures may be a customer's, who cannot repair rollcall. */
function choiceOfRouted(config: NotifyConfig, name: string): Choice {
  return generalReceivers(config).has(name) ? 'serverWarnings' : 'nothing';
}

/** Keeps the choices in `rows`, and makes those of new receivers. `named` are the names in the definitions that come with them. */
export function choose(
  config: NotifyConfig,
  rows: readonly ChoiceRow[],
  named: readonly string[] = [],
): Choices {
  const { receivers } = config;
  const inUse = new Map(rows.filter((row) => !row.isPruned).map((row) => [row.name, row]));
  const names = new Set(receivers.map(({ name }) => name));
  const rowOf = (receiver: ReceiverConfig) => {
    if (inUse.has(receiver.name)) return inUse.get(receiver.name);
    const destination = destinationOf(receiver);
    // It was renamed, or it returns after `--prune`.
    return rows.find(
      (row) =>
        row.destination === destination && (row.isPruned ? row.name === receiver.name : !names.has(row.name)),
    );
  };
  const routed = new Set(receiversIn(writtenRoutes(config.routes)));
  const choiceOf = (receiver: ReceiverConfig, index: number): Choice => {
    const { name } = receiver;
    const row = rowOf(receiver);
    if (row?.choice) return row.choice;
    if (row)
      return restReceivers(config.routes).includes(name)
        ? 'serverWarnings'
        : impliedChoices(config).get(name)!;
    if (receivers.length === 1) return 'defaults';
    if (routed.has(name)) return choiceOfRouted(config, name);
    if (named.includes(name)) return 'nothing';
    return index === 0 && !receivers.some(rowOf) ? 'defaults' : 'open';
  };
  return new Map(receivers.map((each, index) => [each.name, choiceOfKey(each) ?? choiceOf(each, index)]));
}

/** Returns `config` itself if the choices are those that it implies. */
export function configWith(config: NotifyConfig, choices: Choices): NotifyConfig {
  const implied = impliedChoices(config);
  const isImplied = choices.entries().every(([name, choice]) => implied.get(name) === choice);
  return isImplied ? config : { ...withChoices(config, choices), choices };
}
