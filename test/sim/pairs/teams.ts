/** Draws a second team and further groups, which both histories of a pair get alike. */
import type { SeededRandom } from '../machine/random.ts';
import type { Action, Failure, History } from '../model/history.ts';
import { type Thing, thing } from './fleet.ts';

interface Group {
  readonly things: readonly Thing[];
  readonly failures: readonly Failure[];
  readonly actions?: readonly Action[];
}

/**
 * Returns a function that adds the same teams, groups and failures to each history with the fleet of `first`.
 */
export function randomTeams(random: SeededRandom, first: History): (history: History) => History {
  const groups = [lateDependant, patchDay, partialFailure].flatMap((draw, n) =>
    random.chance([0.7, 0.4, 0.15][n]!) ? draw(random, random.int(60, 150)) : [],
  );
  const failures = groups.flatMap((group) => group.failures);
  const ofShop = [...first.fleet.groups, ...groups.map(({ things }) => things)]
    .flat()
    .filter(
      ({ kind, dependsOn }) => ['website', 'job'].includes(kind) && random.chance(dependsOn ? 0.8 : 0.3),
    );
  const refusals = random.chance(0.3) ? [{ receiver: 'shop', fromS: 0, toS: random.int(200, 550) }] : [];
  const endS = Math.max(first.endS, ...[...failures, ...refusals].map(({ toS }) => toS + 150));
  return (history) => ({
    ...history,
    fleet: { ...history.fleet, groups: [...history.fleet.groups, ...groups.map(({ things }) => things)] },
    failures: [...history.failures, ...failures],
    actions: [...history.actions, ...groups.flatMap(({ actions = [] }) => actions)],
    teams: { ofShop, refusals },
    endS,
  });
}

/** A website fails only after its parent has failed, and perhaps been acknowledged. */
function lateDependant(random: SeededRandom, fromS: number): Group {
  const parent = thing(random.pick(['website', 'host'] as const), 'gateway');
  const child = thing('website', 'webshop', { dependsOn: parent });
  const toS = fromS + random.int(280, 320);
  return {
    things: [parent, child],
    failures: [
      { thing: parent, how: 'fails', fromS, toS },
      { thing: child, how: random.pick(['fails', 'gives no answer'] as const), fromS: fromS + 110, toS },
    ],
    actions: random.chance(0.7) ? [{ atS: fromS + 100, what: 'is acknowledged', thing: parent }] : [],
  };
}

/** Both hosts of a service reboot, one after the other or at once. */
function patchDay(random: SeededRandom, fromS: number): Group {
  const [on, alsoOn] = [thing('host', 'app-1'), thing('host', 'app-2')];
  const service = thing('service', 'cart', { on, alsoOn, node: on.name });
  const lengthS = random.pick([20, 200]);
  const secondS = fromS + random.pick([0, 5, lengthS + 40]);
  const both: Failure = { thing: service, how: 'has no host', fromS: secondS, toS: fromS + lengthS };
  return {
    things: [on, alsoOn, service],
    failures: [
      { thing: on, how: 'is shut down', fromS, toS: fromS + lengthS },
      { thing: alsoOn, how: 'is shut down', fromS: secondS, toS: secondS + lengthS },
      ...(both.fromS < both.toS ? [both] : []),
    ],
  };
}

/** The failure outlasts the 15 minutes after which a warning is told. */
function partialFailure(random: SeededRandom, fromS: number): Group {
  const website = thing('website', 'forum', { intervalS: random.pick([7, 13]) });
  return {
    things: [website],
    failures: [{ thing: website, how: 'fails in part', fromS, toS: fromS + 1_150 }],
  };
}
