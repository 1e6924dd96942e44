/** Judges the messages by the histories alone. It imports nothing of rollcall. README.md explains the rules. */
import type { Violation } from '../checkers/violations.ts';
import { needs, type Thing } from './fleet.ts';
import type { Failure, History, Told } from './history.ts';
import { movesChecks, type Pair } from './random-pair.ts';

/** From the message that something is down to the message that it is up again, perhaps with a warning. */
interface Outage {
  readonly name: string;
  readonly fromS: number;
  toS: number | null;
  /** The kinds of its messages before the end. */
  readonly kinds: string[];
}

/** The slowest verdict: an interval of 59 s, or a late job, and then the wait of 70 s for a remote parent. */
const toldWithinS = 150;

export function judge(pair: Pair, firstTold: readonly Told[], secondTold: readonly Told[]): Violation[] {
  const [first, second] = [outagesOf(firstTold), outagesOf(secondTold)];
  return [
    ...Array.from(judgeAlone(pair.first, first), ({ rule, text }) => ({
      rule,
      text: `first history: ${text}`,
    })),
    ...Array.from(judgeAlone(pair.second, second), ({ rule, text }) => ({
      rule,
      text: `second history: ${text}`,
    })),
    ...compare(pair, first, second),
  ];
}

function outagesOf(told: readonly Told[]): Outage[] {
  const outages: Outage[] = [];
  for (const { atS, name, kind, status } of told) {
    // A server that is killed may really be down for a moment.
    if (/^s\d\//.test(name) || kind === 'acknowledged') continue;
    const open = outages.find((each) => each.name === name && each.toS === null);
    const isUp = ['passing', 'warning', 'alive'].includes(status);
    if (kind !== 'flapping' && isUp) {
      if (open) open.toS = atS;
    } else if (open) open.kinds.push(kind);
    else outages.push({ name, fromS: atS, toS: null, kinds: [kind] });
  }
  return outages;
}

function* judgeAlone({ fleet, failures, quiets }: History, outages: readonly Outage[]): Generator<Violation> {
  const things = fleet.groups.flat();
  const quietOf = ({ thing, fromS }: Failure) =>
    quiets.find((quiet) => needs(thing, quiet.thing) && quiet.fromS <= fromS && fromS < quiet.toS);
  for (const outage of outages) {
    const thing = thingOf(things, outage);
    // As in Consul, a critical check of a host takes the services of that host down.
    const isCause = (other: Thing) =>
      needs(thing, other) || (outage.name.startsWith('service ') && other.node === thing?.node);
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
  for (const failure of failures) {
    const { thing, how, toS } = failure;
    const dueS = (quietOf(failure)?.toS ?? failure.fromS) + toldWithinS;
    const hasFailedParent = failures.some(
      (other) => other.thing !== thing && needs(thing, other.thing) && other.toS === toS,
    );
    // A host that is shut down has ten minutes to return.
    if (toS < dueS || hasFailedParent || how === 'is shut down') continue;
    if (!outages.some((each) => each.name === thing.name && each.fromS <= dueS && (each.toS ?? toS) >= toS))
      yield {
        rule: 'a lasting failure is told',
        text: `${thing.name} is not told as down from ${dueS} s to ${toS} s`,
      };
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

function textOf({ name, fromS, toS, kinds }: Outage): string {
  return `${name} (${kinds.join(' ')}) from ${Math.round(fromS)} s ${toS === null ? 'without an end' : `to ${Math.round(toS)} s`}`;
}
