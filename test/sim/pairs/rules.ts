/** Judges the messages by the histories alone. It imports nothing of rollcall. README.md explains the rules. */
import type { Violation } from '../checkers/violations.ts';
import { needs, type Thing } from './fleet.ts';
import type { Failure, History, Recorded, Told } from './history.ts';
import { movesChecks, type Pair } from './random-pair.ts';

/** From the message that something is down to the message that it is up again, perhaps with a warning. */
interface Outage {
  readonly receiver: string;
  readonly name: string;
  readonly fromS: number;
  toS: number | null;
  /** The kinds of its messages before the end. */
  readonly kinds: string[];
}

/** The slowest verdict: an interval of 59 s, or a late job, and then the wait of 70 s for a remote parent. */
const toldWithinS = 150;
/** The longest pause between two attempts to deliver, and the time after which a receiver counts as broken. */
const retryS = 95;

export function judge(pair: Pair, firstTold: readonly Told[], secondTold: readonly Told[]): Violation[] {
  const [first, second] = [outagesOf(firstTold), outagesOf(secondTold)];
  const alone = (name: string, history: History, outages: readonly Outage[], told: readonly Told[]) =>
    [...judgeAlone(history, outages), ...judgeAudiences(history, outages, told)].map(({ rule, text }) => ({
      rule,
      text: `${name} history: ${text}`,
    }));
  // The pauses between the attempts to deliver are random.
  const receivers = pair.first.teams?.refusal ? ['ops'] : ['ops', 'shop'];
  const to = (receiver: string, all: readonly Outage[]) => all.filter((each) => each.receiver === receiver);
  return [
    ...alone('first', pair.first, first, firstTold),
    ...alone('second', pair.second, second, secondTold),
    ...receivers.flatMap((receiver) => compare(pair, to(receiver, first), to(receiver, second))),
  ];
}

function outagesOf(told: readonly Told[]): Outage[] {
  const outages: Outage[] = [];
  for (const { atS, receiver, name, kind, status } of told) {
    // A server that is killed may really be down for a moment.
    if (/^s\d\//.test(name) || kind === 'acknowledged') continue;
    const open = outages.find(
      (each) => each.receiver === receiver && each.name === name && each.toS === null,
    );
    const isUp = ['passing', 'warning', 'alive'].includes(status);
    if (kind !== 'flapping' && isUp) {
      if (open) open.toS = atS;
    } else if (open) open.kinds.push(kind);
    else outages.push({ receiver, name, fromS: atS, toS: null, kinds: [kind] });
  }
  return outages;
}

function quietIn({ quiets }: History, { thing, fromS }: Failure) {
  return quiets.find((quiet) => needs(thing, quiet.thing) && quiet.fromS <= fromS && fromS < quiet.toS);
}

function* judgeAlone(history: History, outages: readonly Outage[]): Generator<Violation> {
  const things = history.fleet.groups.flat();
  // A website that fails in part is up, and a service is not down while one of its two hosts runs.
  const failures = history.failures.filter(({ how }) => how !== 'fails in part');
  const quietOf = (failure: Failure) => quietIn(history, failure);
  for (const outage of outages) {
    const thing = thingOf(things, outage);
    // As in Consul, a critical check of a host takes the services of that host down.
    const isCause = (other: Thing) =>
      thing?.alsoOn
        ? other === thing
        : needs(thing, other) || (outage.name.startsWith('service ') && other.node === thing?.node);
    const causes = failures.filter(
      (each) => isCause(each.thing) && each.fromS <= outage.fromS && outage.fromS < each.toS + toldWithinS,
    );
    const quiet = causes.map((each) => (each.toS < (quietOf(each)?.toS ?? 0) ? quietOf(each) : undefined));
    if (causes.length === 0) yield { rule: 'nothing healthy is told', text: textOf(outage) };
    else if (!quiet.includes(undefined))
      yield {
        rule: 'a failure inside a quiet time is never told',
        text: `${textOf(outage)}, after the ${quiet[0]!.way} of ${quiet[0]!.thing.name}`,
      };
    if (outage.toS === null) yield { rule: 'the end of each outage is told', text: textOf(outage) };
  }
}

function* judgeAudiences(
  history: History,
  outages: readonly Outage[],
  told: readonly Told[],
): Generator<Violation> {
  const { fleet, failures, teams } = history;
  const rule = 'each audience hears of a lasting failure or of its root';
  for (const failure of failures) {
    const { thing, how, toS } = failure;
    const audience = teams?.ofShop.includes(thing) ? 'shop' : 'ops';
    const beganS = quietIn(history, failure)?.toS ?? failure.fromS;
    if (how === 'fails in part') {
      if (
        !told.some(
          (each) => each.receiver === audience && each.name === thing.name && each.status === 'warning',
        )
      )
        yield { rule, text: `${audience} gets no warning about ${thing.name}` };
      continue;
    }
    const roots = failures.filter((other) => needs(thing, other.thing) && other.toS === toS);
    // A host that is shut down has ten minutes to return, and holds back what needs it meanwhile.
    if (
      toS < beganS + toldWithinS ||
      (how !== 'has no host' && roots.some((each) => each.how === 'is shut down'))
    )
      continue;
    const isAboutIt = (outage: Pick<Outage, 'name'>) =>
      roots.some((root) => root.thing === thingOf(fleet.groups.flat(), outage));
    const hears = (receiver: string, dueS: number) =>
      outages.some(
        (each) =>
          each.receiver === receiver && isAboutIt(each) && each.fromS <= dueS && (each.toS ?? toS) >= toS,
      );
    const dueS = Math.max(
      beganS + toldWithinS,
      audience === 'shop' && teams?.refusal ? teams.refusal.toS + retryS : 0,
    );
    if (hears(audience, dueS)) continue;
    // If the audience refuses until the failure is over, the other team must hear of it instead.
    const isNamed = ({ receiver, atS, text }: Told) =>
      receiver === 'ops' &&
      roots.some((root) => root.fromS <= atS && new RegExp(`^Waiting: .*${root.thing.name}`, 'm').test(text));
    const isWarned =
      (teams?.refusal?.toS ?? 0) < beganS + toldWithinS + retryS || told.some(isNamed) || hears('ops', toS);
    const getsItLate = told.some(
      (each) => each.receiver === audience && each.atS > beganS && isAboutIt(each),
    );
    if (dueS < toS || !getsItLate || !isWarned)
      yield {
        rule,
        text: `${audience} does not hear of ${thing.name}, which is down from ${beganS} s to ${toS} s`,
      };
  }
}

/** Compares every tenth second of each website's uptime history with what happened. */
export function* judgeUptime(
  { fleet, failures, quiets, endS }: History,
  recorded: readonly Recorded[],
): Generator<Violation> {
  for (const website of fleet.groups.flat().filter(({ kind }) => kind === 'website')) {
    if (quiets.some(({ thing }) => needs(website, thing))) continue;
    const near = failures.filter(({ thing, how }) => needs(website, thing) && how !== 'fails in part');
    for (let atS = 0; atS < endS; atS += 10) {
      const current = near.filter(({ fromS, toS }) => fromS <= atS && atS < toS + toldWithinS);
      const own = current.find(
        ({ thing, fromS, toS }) => thing === website && fromS + toldWithinS <= atS && atS < toS,
      );
      const isBehindRouter = own?.how === 'gives no answer' && website.dependsOn?.kind === 'website';
      const { status = '' } =
        recorded.findLast(({ name, fromS }) => name === website.name && fromS <= atS) ?? {};
      if (own ? status === (isBehindRouter ? '' : 'critical') : current.length > 0 || status !== 'critical')
        continue;
      yield {
        rule: 'the uptime agrees with what happened',
        text: `at ${atS} s, ${website.name} ${own?.how ?? 'works'}, but counts as ${status || 'unknown'}`,
      };
      break;
    }
  }
}

function compare(
  { difference, second: { fleet, quiets } }: Pair,
  first: readonly Outage[],
  second: readonly Outage[],
): Violation[] {
  const things = fleet.groups.flat();
  const related = fleet.groups.filter((group) => quiets.some(({ thing }) => group.includes(thing))).flat();
  const violations: Violation[] = [];
  for (const name of new Set([...first, ...second].map((each) => each.name))) {
    const [before, after] = [first, second].map((all) => all.filter((each) => each.name === name)) as [
      Outage[],
      Outage[],
    ];
    const thing = thingOf(things, { name });
    // The outage guard counts a share of all nodes, and its message also lists what is held back.
    const isMassFailure = [...before, ...after].some(({ kinds }) => kinds.includes('outage'));
    if (related.includes(thing!) || isMassFailure) continue;
    // The leader's tasks run once a second. If other failures differ, so does the outage guard's wait of 10 s.
    let toleranceS = difference === 'a warning' || difference === 'acknowledgements' ? 2 : 12;
    // Other agents check a target at other moments.
    if (movesChecks(difference)) toleranceS += thing?.intervalS ?? 0;
    // A target that loses an agent gets a spare one, or else waits 30 s before the others decide alone.
    if (difference === 'a new host') toleranceS += 30;
    // A new leader waits 30 s for the reports of jobs, and counts the 60 s of a remote host's silence anew.
    if (difference === 'a new leader') toleranceS += 60;
    // A flapping check that fails for a minute is told again, and checks that move can reach that minute.
    const kindsOf = ({ kinds }: Outage) =>
      (movesChecks(difference) && kinds.includes('flapping')) || kinds.join();
    const isSame = (a: Outage, b: Outage) =>
      kindsOf(a) === kindsOf(b) &&
      Math.abs(a.fromS - b.fromS) <= toleranceS &&
      Math.abs((a.toS ?? -1e9) - (b.toS ?? -1e9)) <= toleranceS;
    if (before.length === after.length && before.every((each, n) => isSame(each, after[n]!))) continue;
    const [without, within] = [before, after].map(
      (list) => list.map(textOf).join(', ') || `nothing about ${name}`,
    );
    violations.push({
      rule: `the same outages are told with ${difference}`,
      text: `first ${without}; then ${within}`,
    });
  }
  return violations;
}

function thingOf(things: readonly Thing[], { name }: Pick<Outage, 'name'>): Thing | undefined {
  return things.find((each) => each.name === name.replace(/^service |-till\/$/, ''));
}

function textOf({ receiver, name, fromS, toS, kinds }: Outage): string {
  return `${name} (${kinds.join(' ')} to ${receiver}) from ${Math.round(fromS)} s ${toS === null ? 'without an end' : `to ${Math.round(toS)} s`}`;
}
