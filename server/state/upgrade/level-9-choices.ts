/**
 * The part of the step to level 9 that stores whether each receiver gets the default routes. Release 2.0 derives
 * that from the rules. Its leader notes the result in the record of each receiver, and withholds what no route
 * takes from a receiver that has not got it so far. A record of an earlier release has no note.
 */
import { impliedChoices } from '../../../proto/schema/notify/choices.ts';
import type { Choices, NotifyConfig } from '../../../proto/schema/notify/config.ts';
import { restReceivers } from '../../../proto/schema/notify/routes.ts';
import { type ChoiceRow, choicesInUse, storesChoices } from '../fsm/applied/receiver-choices.ts';
import { destinationOf } from '../fsm/notify/destination.ts';
import type { ReceiverRecord } from '../fsm/notify/receipts.ts';
import type { NotifyTables } from '../fsm/notify/rows.ts';
import { keepsRemovedReceivers, noteOfDefaults, restoredReceivers } from '../fsm/notify/table.ts';
import type { State } from '../fsm/state.ts';
import { type StepPart, was } from './step.ts';

export const choices: StepPart = {
  formerRules: [
    was(storesChoices, () => false),
    was(choicesInUse, (config, _, state) => derivedChoices(config, state as State)),
    // A limited receiver without a note gets none.
    was(noteOfDefaults, (saved, getsDefaults) =>
      getsDefaults || !saved || 'getsDefaults' in saved ? { getsDefaults } : {},
    ),
    // A receiver that is added again or restored must get no more than before.
    was(keepsRemovedReceivers, () => true),
    was(restoredReceivers, (restored) =>
      recordsIn(restored)
        .filter(([, { getsDefaults }]) => getsDefaults !== true)
        .map(([name, { destination, getsDefaults }]): [string, ReceiverRecord] => [
          name,
          { delivered: 0, failed: 0, destination, ...(getsDefaults === false && { getsDefaults }) },
        ]),
    ),
  ],
  // The rules may be in the servers' files, so only the notes say what each receiver gets.
  migrate(state) {
    const inUse = recordsIn(state.notify).filter(([, { isRemoved }]) => !isRemoved);
    state.receiverChoices = inUse
      .toSorted(([a], [b]) => (a < b ? -1 : 1))
      .map(([name, { destination, getsDefaults }]): ChoiceRow => {
        if (getsDefaults === undefined) return { name, destination };
        return {
          name,
          destination,
          choice: getsDefaults || inUse.length === 1 ? 'defaults' : 'serverWarnings',
        };
      });
    for (const [name, { getsDefaults: _, ...record }] of state.notify.receivers)
      state.notify.receivers.set(name, record);
  },
};

/** A restore does not validate these records. */
function recordsIn({ receivers }: NotifyTables): Array<[string, ReceiverRecord]> {
  return [...receivers].filter(([, each]) => typeof each.destination === 'string');
}

function derivedChoices(config: NotifyConfig, state: Readonly<State>): Choices {
  const recordOf = (name: string) => {
    const named = state.notify.receivers.get(name);
    if (named && !named.isRemoved) return named;
    const wanted = destinationOf(config.receivers.find((each) => each.name === name)!);
    return recordsIn(state.notify).find(([, { destination }]) => destination === wanted)?.[1];
  };
  const limited = restReceivers(config.routes).filter((name) => {
    const record = recordOf(name);
    if (record?.getsDefaults === undefined) return record !== undefined;
    // Rules with one receiver mean it to get the rest.
    return !record.getsDefaults && config.receivers.length > 1;
  });
  return new Map([...impliedChoices(config), ...limited.map((name) => [name, 'serverWarnings'] as const)]);
}
