/** Draws two histories that differ in one thing. */
import { SeededRandom } from '../machine/random.ts';
import type { Action, Failure, History, Quiet } from '../model/history.ts';
import { isMachine, needs, randomFleet, type Thing } from './fleet.ts';
import { randomTeams } from './teams.ts';

/** Consecutive seeds take turns. */
export const differences = [
  'a warning',
  'quiet times',
  'a new host',
  'a new leader',
  'acknowledgements',
] as const;
export type Difference = (typeof differences)[number];

export interface Pair {
  readonly difference: Difference;
  readonly first: History;
  readonly second: History;
}

/** One failure, or several in a row, of one thing, together with the failures of what depends on it. */
interface Story {
  readonly failures: readonly Failure[];
  /** What only the second history has. */
  readonly quiet?: Quiet;
  readonly acknowledgement?: Action;
  /** When the last message is due. */
  readonly endS: number;
}

export function randomPair(seed: string): Pair {
  const random = new SeededRandom(`pair ${seed}`);
  const difference = differences[Number(seed) % differences.length] ?? random.pick(differences);
  const servers = difference === 'a new leader' && random.chance(0.7) ? 3 : 1;
  const fleet = randomFleet(random, servers, difference === 'a new host');
  // A warning is told after 15 minutes, and an outage may come before or after that message.
  const startS = difference === 'a warning' && random.chance(0.3) ? 1_020 : 60;
  const quietGroups = random
    .shuffle(fleet.groups)
    .slice(difference === 'quiet times' ? 1 : fleet.groups.length);
  const stories = fleet.groups.flatMap((group) => {
    const draw = (fromS: number) =>
      quietGroups.includes(group)
        ? quietStory(random, group, fromS)
        : story(random, group, fromS, difference);
    const first = draw(startS + random.int(0, 90));
    return first.endS < startS + 400 ? [first, draw(first.endS + random.int(0, 30))] : [first];
  });
  const failures = stories.flatMap((each) => each.failures);
  const acknowledgements = stories.flatMap(({ acknowledgement }) => acknowledgement ?? []);
  const first: History = {
    ...{ fleet, failures, warnings: [], quiets: [] },
    actions: difference === 'acknowledgements' ? [] : acknowledgements.filter(() => random.chance(0.5)),
    endS: Math.max(...stories.map(({ endS }) => endS)),
  };
  /** Shortly before or after something fails or is repaired. */
  const momentS = () => random.pick(failures)[random.pick(['fromS', 'toS'] as const)] + random.int(-5, 20);
  const adding = (actions: readonly Action[]) => ({ actions: [...first.actions, ...actions] });
  const changes: Record<Difference, () => Partial<History>> = {
    'a warning': () => ({
      warnings: fleet.groups
        .flat()
        .filter(({ kind }) => ['check', 'service', 'website'].includes(kind) && random.chance(0.7)),
    }),
    'quiet times': () => ({ quiets: stories.flatMap(({ quiet }) => quiet ?? []) }),
    'a new host': () => adding([10, momentS()].map((atS) => ({ atS, what: 'a host joins' }))),
    'a new leader': () => {
      const ways = ['the leader restarts', 'the leader is killed', 'the leader hands over'] as const;
      const timesS = [momentS(), momentS(), momentS()].filter((atS, n, all) =>
        all.slice(0, n).every((other) => Math.abs(other - atS) > 120),
      );
      return adding(timesS.map((atS) => ({ atS, what: random.pick(ways.slice(0, servers === 1 ? 2 : 3)) })));
    },
    acknowledgements: () => adding(acknowledgements.filter(() => random.chance(0.7))),
  };
  const withTeams = randomTeams(new SeededRandom(`teams ${seed}`), first);
  return { difference, first: withTeams(first), second: withTeams({ ...first, ...changes[difference]() }) };
}

/** A new host or leader moves the moments at which targets are checked and judged. */
export function movesChecks(difference: Difference): boolean {
  return difference === 'a new host' || difference === 'a new leader';
}

function story(random: SeededRandom, group: readonly Thing[], fromS: number, difference: Difference): Story {
  const thing = random.pick([group[0]!, ...group]);
  // Where the checks move, chance would decide whether a short failure is seen, and what is seen first.
  const isClearCut = movesChecks(difference);
  const canFlap = !isMachine(thing) && thing.kind !== 'job' && thing.intervalS < 30;
  const shape = random.pick(['long', 'long', canFlap ? 'flapping' : 'long', isClearCut ? 'long' : 'short']);
  if (shape === 'flapping') {
    const [downS, upS] = isClearCut ? [45, 110] : [random.int(25, 45), random.pick([45, 80, 110])];
    const failures = Array.from({ length: random.int(3, 6) }, (_, n): Failure => {
      const startS = fromS + n * (downS + upS);
      return { thing, how: 'fails', fromS: startS, toS: startS + downS };
    });
    // Flapping ends after five minutes without a failure.
    return { failures, endS: failures.at(-1)!.toS + 420 };
  }
  const toS = fromS + (shape === 'long' ? random.int(200, 260) : random.int(1, isMachine(thing) ? 4 : 30));
  const failure = failureOf(random, thing, fromS, toS);
  const lagS = isClearCut ? thing.intervalS + 15 : random.int(-6, 10);
  const dependants = group.filter(({ dependsOn }) => needs(dependsOn, thing) && shape === 'long');
  const isTold = shape === 'long' && failure.how !== 'is shut down';
  return {
    failures: [
      failure,
      ...dependants.map((each): Failure => ({ thing: each, how: 'fails', fromS: fromS + lagS, toS })),
    ],
    ...(isTold && { acknowledgement: { atS: fromS + 170, what: 'is acknowledged', thing } }),
    endS: toS + 150,
  };
}

/** Something fails during planned work. One time in five, it still fails long after the work. */
function quietStory(random: SeededRandom, group: readonly Thing[], earliestS: number): Story {
  const thing = random.chance(0.4) ? group[0]! : random.pick(group);
  const ways: Record<Thing['kind'], ReadonlyArray<Quiet['way']>> = {
    host: ['planned maintenance', 'maintenance mode'],
    'remote host': ['planned maintenance', 'maintenance mode'],
    site: ['closing hours', 'closing hours', 'maintenance mode'],
    check: [],
    service: ['maintenance mode'],
    website: ['planned maintenance', 'maintenance mode', 'pause'],
    ping: ['planned maintenance', 'maintenance mode', 'pause'],
    job: ['planned maintenance', 'maintenance mode', 'pause'],
  };
  const way = random.pick(['silence', ...ways[thing.kind]] as const);
  const fromS = Math.ceil(earliestS / 60) * 60;
  const toS = fromS + random.int(150, 220);
  // Maintenance also covers what needs a healthy parent. A silence or a pause does so only if the parent fails.
  const isMaintenance = way !== 'silence' && way !== 'pause';
  // What only reports through a remote host does not depend on it, so its own failures are told.
  const covered = group.filter((each) => isMaintenance && needs(each, thing) && thing.kind !== 'remote host');
  const broken = random.chance(0.5) ? thing : random.pick([thing, ...covered]);
  // A host that has just been switched on is not repaired yet: it has to connect, and its job has to run.
  const marginS = isMachine(broken) ? random.int(30, 50) : random.pick([1, 3, 5, 10, 20, 45]);
  const repairS = random.chance(0.2) ? toS + 200 : toS - marginS;
  const failure = failureOf(random, broken, fromS + random.int(3, 20), repairS);
  // Only maintenance excuses what a host that is shut down leaves undone.
  const own: Failure = way === 'silence' && isMachine(broken) ? { ...failure, how: 'fails' } : failure;
  // Only its agent can end the maintenance mode of a host.
  const canBeEnded = way !== 'maintenance mode' || !isMachine(broken) || repairS < toS;
  const quiet = {
    thing,
    way,
    fromS,
    toS,
    isEndedByHand: way === 'pause' || (canBeEnded && random.chance(0.5)),
  };
  const dependants = group.filter(({ dependsOn }) => needs(dependsOn, broken));
  const lagS = isMaintenance ? 0 : broken.intervalS + 15;
  return {
    failures: [
      own,
      ...dependants.map((each): Failure => ({ ...own, thing: each, how: 'fails', fromS: own.fromS + lagS })),
    ],
    quiet,
    endS: Math.max(toS, repairS) + 150,
  };
}

function failureOf(random: SeededRandom, thing: Thing, fromS: number, toS: number): Failure {
  const other =
    isMachine(thing) && toS - fromS > 30 ? 'is shut down' : thing.kind === 'job' ? 'does not run' : 'fails';
  return { thing, fromS, toS, how: random.chance(0.5) ? other : 'fails' };
}
