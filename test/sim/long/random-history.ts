/** Draws a history of two teams, in which everything lasts from seconds to weeks. */
import { SeededRandom } from '../machine/random.ts';
import {
  type Action,
  type Failure,
  type History,
  type Program,
  type Quiet,
  replacedAfterS,
} from '../model/history.ts';
import { dayS } from '../model/truth.ts';
import { needs, steadyHost, type Thing, thing } from '../pairs/fleet.ts';
import { withReceiverChanges } from './random-receivers.ts';

type Span = { fromS: number; toS: number };

export function randomLongHistory(seed: number | string, days: number): History {
  const random = new SeededRandom(`long ${seed}`);
  const lastS = days * dayS;
  const groups = randomGroups(random);
  const things = groups.flat();
  /** Seconds are as likely as minutes, hours, days and weeks. */
  const lengthS = (minS = 2) => Math.round(minS * ((21 * dayS) / minS) ** random.unit());
  const spans = (pauseDays: number, minS?: number) => {
    const all: Span[] = [];
    for (let fromS = 0; ;) {
      fromS = (all.at(-1)?.toS ?? 0) + random.int(3_600, 2 * pauseDays * dayS);
      if (fromS >= lastS) return all;
      all.push({ fromS, toS: Math.min(fromS + lengthS(minS), lastS) });
    }
  };

  const failures: Failure[] = [];
  const isHostDown = ({ on }: Thing, atS: number) =>
    failures.some(
      (each) =>
        each.thing === on &&
        each.fromS - 5 <= atS &&
        atS <= each.toS + 120 + (each.isRetired ? replacedAfterS : 0),
    );
  const add = (failure: Failure) => {
    const { thing, loop, fromS, toS } = failure;
    const overlaps = failures.some(
      (each) =>
        (each.thing === thing || (loop && each.thing === thing.on)) && each.fromS < toS && fromS < each.toS,
    );
    if (fromS >= toS || toS > lastS || overlaps || isHostDown(thing, fromS)) return;
    // All problems of a host end when it is retired. Otherwise, a host that is down reports no change.
    const retired = failures.find(
      (each) => each.isRetired && each.thing === thing.on && fromS < each.toS && each.fromS < toS,
    );
    if (retired) failures.push({ ...failure, toS: retired.toS });
    else if (!isHostDown(thing, toS)) failures.push(failure);
  };
  // Parents come first in their groups.
  for (const thing of things) {
    for (const parent of failures.filter(
      (each) => each.thing === thing.dependsOn && each.how !== 'has a warning',
    )) {
      // A parent can be down while what depends on it works, as a router that only ignores pings.
      const lagS = random.pick([random.int(-5, 10), random.int(-5, 10), lengthS(), Infinity]);
      const fromS = parent.fromS + lagS;
      if (fromS < parent.toS)
        add({ thing, how: 'fails', fromS, toS: random.chance(0.6) ? parent.toS : fromS + lengthS() });
    }
    for (const span of spans(8)) for (const failure of episode(random, thing, span, lengthS)) add(failure);
  }

  const quiets = things.flatMap((thing) =>
    spans(25, 60).map(({ fromS, toS }): Quiet => {
      const isEndedByHand = random.chance(0.5);
      const way = thing.kind === 'check' || random.chance(0.5) ? 'silence' : 'planned maintenance';
      const quiet = {
        thing,
        way: thing.kind === 'service' ? 'silence' : way,
        fromS,
        toS,
        isEndedByHand,
      } as const;
      const retired = failures.find(
        (each) => each.isRetired && each.thing.name === thing.node && fromS < each.toS && each.toS < toS,
      );
      return retired ? { ...quiet, toS: retired.toS, isEndedByHand: true, isEndedByRemoval: true } : quiet;
    }),
  );
  const actions: Action[] = [
    ...failures.flatMap(({ thing, how, loop, fromS, toS }): Action[] => {
      const atS = fromS + lengthS(how === 'is shut down' ? 800 : 120);
      return atS < toS && !loop && random.chance(0.6) ? [{ atS, what: 'is acknowledged', thing }] : [];
    }),
    ...things.flatMap((thing) =>
      (thing.kind === 'service' ? spans(4) : []).flatMap(({ fromS: atS }): Action[] =>
        failures.some((each) => needs(thing, each.thing) && each.fromS < atS + 600 && atS < each.toS + 600)
          ? []
          : [{ atS, what: atS % 2 ? 'is deployed' : 'is deployed with a canary', thing }],
      ),
    ),
    ...spans(20).map(({ fromS }): Action => ({ atS: fromS, what: 'all clocks are set a week ahead' })),
    ...spans(7, 600).flatMap(({ fromS, toS }): Action[] => [
      { atS: fromS, what: 'the duty is handed over', to: 'relief' },
      { atS: toS, what: 'the duty is handed over', to: 'ops' },
    ]),
    ...spans(5).map(({ fromS }): Action => ({ atS: fromS, what: 'the leader is killed' })),
  ].sort((a, b) => a.atS - b.atS);
  // A chat often breaks in a bad hour.
  const refusals = ['ops', 'shop', 'relief'].flatMap((receiver) => {
    let freeS = 0;
    return spans(10, 30).flatMap((span) => {
      const fromS = random.chance(0.5)
        ? (failures.find((each) => each.fromS > span.fromS && each.fromS < span.fromS + 3 * dayS) ?? span)
            .fromS
        : span.fromS;
      if (fromS < freeS) return [];
      const toS = Math.min(fromS + span.toS - span.fromS, lastS);
      freeS = toS + 3_600;
      return { receiver, fromS, toS };
    });
  });
  const ofShop = things.filter(({ kind }) => ['website', 'job'].includes(kind) && random.chance(0.5));
  // Half of the histories have no written routes.
  const drawn = random.chance(0.5) ? [] : randomPrograms(random);
  const getsRest = drawn.length > 0 && random.chance(0.5);
  const programs = getsRest ? drawn.filter(({ node }) => node !== undefined) : drawn;
  const wiki = things.find(({ name }) => name === 'wiki')!;
  const ofNobody = drawn.length > 0 && random.chance(0.3) && wiki;
  // A silence of the website is forgotten when it is replaced, and the new website soon fails.
  for (const { fromS } of spans(10)) {
    const toS = fromS + 1_800;
    const isInTheWay = (each: Failure | Quiet) =>
      each.thing === wiki && each.fromS < toS + 3_600 && fromS < each.toS + 3_600;
    if ([...failures, ...quiets].some(isInTheWay) || toS + 3_600 > lastS) continue;
    quiets.push({ thing: wiki, way: 'silence', fromS, toS, isEndedByHand: true, isEndedByRemoval: true });
    add({ thing: wiki, how: 'fails', fromS: toS + 300, toS: toS + 1_500 });
  }
  // A failure begins after the backup, and is over at the restore or goes on.
  for (const { thing, loop, fromS, toS } of failures.filter(() => random.chance(0.3))) {
    const [backupS, atS] = [fromS - 300, Math.min(toS, fromS + 1_000)];
    const isBetween = (timeS: number) => backupS - 1_200 < timeS && timeS < atS + 1_200;
    // The play repeats only the results of checks after a restore, and no commands of people.
    const timesS = [
      ...[...quiets, ...failures.filter((each) => each.thing !== thing)].flatMap((each) => [
        each.fromS,
        each.toS,
        each.toS + replacedAfterS,
      ]),
      ...actions.map((each) => each.atS),
    ];
    const isDisturbed = [...refusals, ...failures.filter((each) => each.loop)].some(
      (each) => each.fromS < atS + 1_200 && backupS < each.toS + 1_200,
    );
    if (!loop && thing.kind !== 'host' && backupS > 0 && !timesS.some(isBetween) && !isDisturbed)
      actions.push({ atS, what: 'the servers are restored', backupS });
  }
  const history = {
    ...{ fleet: { servers: 1, groups }, warnings: [], failures, quiets },
    actions: actions.sort((a, b) => a.atS - b.atS),
    teams: {
      ofShop,
      refusals: refusals.map((each) => ({ ...each, isRejection: random.chance(0.4) })),
      getsRest,
      ...(ofNobody && { ofNobody }),
    },
    programs: [{ name: 'subscriber', delayS: 0 }, ...programs],
    isExact: true,
    endS: lastS + 3_600,
  };
  return withReceiverChanges(history, seed);
}

function randomPrograms(random: SeededRandom): Program[] {
  const delayS = random.pick([30, 120]);
  const drawn = ['digest', 'weekend', 'siren', 'tickets'].map((name): Program => {
    const node = (name === 'siren' || random.chance(0.3)) && random.pick(['wiki', 'blog', 'backup']);
    return {
      name,
      delayS: random.pick([0, 0, 10, 120]),
      hearsEveryChange: name === 'tickets' || random.chance(0.2),
      isForWeekends: name === 'weekend',
      ...(node && { node, repeatS: random.pick([180, 3_600]) }),
      ...((name === 'digest' || random.chance(0.1)) && { groupS: random.pick([10, 65]) }),
    };
  });
  return [
    { name: 'pager', delayS, repeatS: 4 * 3_600 },
    { name: 'boss', delayS: delayS + random.pick([60, 300]), escalatedFrom: 'pager' },
    ...drawn,
  ];
}

function randomGroups(random: SeededRandom): Thing[][] {
  const dependant = (name: string, dependsOn: Thing) =>
    random.chance(0.5)
      ? thing('website', name, { dependsOn })
      : thing('check', name, { dependsOn, node: steadyHost });
  const hosts = [1, 2].map((n) => {
    const on = thing('host', `web-${n}`);
    const own = [
      on,
      thing('check', `disk-${n}`, { on, node: on.name }),
      thing('service', `api-${n}`, { on, node: on.name }),
    ];
    return [
      ...own,
      thing('website', `intranet-${n}`, { dependsOn: on, isAtAddress: true }),
      dependant(`cart-${n}`, random.pick(own)),
    ];
  });
  const router = thing('website', 'router');
  const blog = thing('website', 'blog', { dependsOn: router });
  return [
    ...hosts,
    [router, blog, dependant('search', blog)],
    [thing('website', 'wiki')],
    [thing('job', 'backup')],
  ];
}

/** One failure, a warning that becomes critical and perhaps a warning again, or flapping. */
function episode(random: SeededRandom, thing: Thing, { fromS, toS }: Span, lengthS: () => number): Failure[] {
  if (thing.kind === 'host')
    return [
      { thing, how: random.chance(0.3) ? 'is shut down' : 'fails', fromS, toS, isRetired: toS % 4 === 0 },
    ];
  const shape =
    thing.kind === 'job' ? 'fails' : random.pick(['fails', 'fails', 'worsens', 'worsens', 'flaps']);
  if (shape === 'fails' && thing.kind === 'service' && random.chance(0.7)) {
    // A crash loop, one with long pauses, and a failing instance that is removed for good.
    const [runS, pauseS] = random.pick([
      [15, 2],
      [15, 320],
      [200, toS - fromS],
    ] as const);
    return [
      {
        thing,
        how: 'fails',
        loop: { runS, pauseS },
        fromS,
        toS: fromS + (runS + pauseS) * random.int(1, runS > 60 ? 2 : 15),
      },
    ];
  }
  if (shape === 'fails') return [{ thing, how: 'fails', fromS, toS }];
  const failures: Failure[] = [];
  const append = (how: Failure['how'], forS: number, pauseS = 0) => {
    const startS = (failures.at(-1)?.toS ?? fromS) + pauseS;
    failures.push({ thing, how, fromS: startS, toS: startS + forS });
  };
  if (shape === 'worsens') {
    for (const how of (['has a warning', 'fails', 'has a warning'] as const).slice(0, random.int(1, 4)))
      append(how, lengthS());
    return failures;
  }
  const pauseSMax = random.pick([4, 150]);
  for (let left = random.int(3, 20); left > 0; left--)
    append('fails', random.int(5, 50), random.int(2, pauseSMax));
  if (random.chance(0.5)) append('fails', toS - fromS, 20);
  return failures;
}
