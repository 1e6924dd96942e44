/**
 * Adds to a history what happens to its receivers: customers who acknowledge, changed destinations, and programs
 * that are removed for a while. It has its own random numbers, so the failures of a seed do not depend on it.
 */
import { SeededRandom } from '../machine/random.ts';
import type { Action, History, Program } from '../model/history.ts';
import { dayS, isCritical } from '../model/truth.ts';

export function withReceiverChanges(history: History, seed: number | string): History {
  const random = new SeededRandom(`receivers ${seed}`);
  const programs = [...history.programs!];
  const siren = programs.find(({ name }) => name === 'siren');
  if (siren && random.chance(0.5))
    programs.push({ name: 'night', node: siren.node!, delayS: siren.delayS + 300, escalatedFrom: 'siren' });
  const drawn = [clicks, destinations, removals].flatMap((draw) =>
    draw(random.fork(draw.name), { ...history, programs }),
  );
  // The play repeats no commands of people after a restore.
  const isNearRestore = ({ atS }: Action) =>
    history.actions.some((each) => 'backupS' in each && each.backupS - 1_200 < atS && atS < each.atS + 1_200);
  const isPossible = (each: Action) => !isNearRestore(each) && each.atS < history.endS - 3_600;
  const added = drawn.filter((together) => together.every(isPossible)).flat();
  return { ...history, programs, actions: [...history.actions, ...added].sort((a, b) => a.atS - b.atS) };
}

/** Seconds are as likely as minutes and hours. */
function laterS(random: SeededRandom, minS: number, maxS = dayS): number {
  return Math.round(minS * (Math.min(maxS, dayS) / minS) ** random.unit());
}

/** A customer is the chat `shop`, or a program for one node. */
function clicks(random: SeededRandom, { failures, teams, programs }: History): Action[][] {
  return failures.flatMap((failure) => {
    const { thing, loop, fromS, toS } = failure;
    const customers = [
      ...(teams!.ofShop.includes(thing) ? ['shop'] : []),
      ...programs!.flatMap(({ name, node }) => (node === thing.node ? name : [])),
    ];
    return customers.flatMap((receiver): Action[][] => {
      const atS = fromS + laterS(random, 20, toS - fromS);
      const isPossible = isCritical(failure) && !loop && atS < toS;
      return isPossible && random.chance(0.7)
        ? [[{ atS, what: 'is acknowledged by link', thing, receiver }]]
        : [];
    });
  });
}

/** A broken chat is often repaired with another address. Any other change comes during a failure. */
function destinations(random: SeededRandom, history: History): Action[][] {
  const what = 'gets another destination';
  const repairs = history.teams!.refusals.filter(() => random.chance(0.4));
  // A receiver that gets another name and another destination at once is a new receiver.
  const names = ['ops', 'relief', 'shop', ...history.programs!.map(({ name }) => name)].filter(
    (name) => name !== 'subscriber' && name !== 'pager',
  );
  return [
    ...repairs.map(({ receiver, toS }): Action[] => [{ atS: toS, what, receiver }]),
    ...momentsOfFailures(random, history, 0.3).map((atS): Action[] => [
      { atS, what, receiver: random.pick(names) },
    ]),
  ];
}

function removals(random: SeededRandom, history: History): Action[][] {
  const programs = history.programs!;
  const hasOwnRoute = ({ name, escalatedFrom }: Program) =>
    name !== 'subscriber' && !escalatedFrom && !programs.some((each) => each.escalatedFrom === name);
  const names = programs.filter(hasOwnRoute).map(({ name }) => name);
  let freeS = 0;
  return momentsOfFailures(random, history, names.length > 0 ? 0.2 : 0).flatMap((atS): Action[][] => {
    if (atS < freeS) return [];
    const [receiver, backS] = [random.pick(names), atS + laterS(random, 600)];
    freeS = backS + 600;
    return [
      [
        { atS, what: 'is removed', receiver },
        { atS: backS, what: 'is added again', receiver },
      ],
    ];
  });
}

/** Returns a moment in some of the failures, in order. */
function momentsOfFailures(random: SeededRandom, { failures }: History, chance: number): number[] {
  return failures
    .filter(() => random.chance(chance))
    .map(({ fromS, toS }) => fromS + laterS(random, 1, toS - fromS))
    .sort((a, b) => a - b);
}
