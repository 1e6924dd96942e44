/** Compares the messages of the two histories of a pair. It imports nothing of rollcall. */
import type { Violation } from '../checkers/violations.ts';
import type { Told } from '../model/history.ts';
import { thingOf } from '../model/truth.ts';
import { isMachine, type Thing } from './fleet.ts';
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

export function compareTold(pair: Pair, first: readonly Told[], second: readonly Told[]): Violation[] {
  // The pauses between the attempts to deliver are random.
  const receivers = pair.first.teams?.refusals.length ? ['ops'] : ['ops', 'shop'];
  const to = (receiver: string, told: readonly Told[]) =>
    outagesOf(told.filter((each) => each.receiver === receiver));
  return receivers.flatMap((receiver) => compare(pair, to(receiver, first), to(receiver, second)));
}

function outagesOf(told: readonly Told[]): Outage[] {
  const outages: Outage[] = [];
  for (const { atS, receiver, name, kind, status } of told) {
    // A server that is killed may really be down for a moment.
    if (/^(s\d\/|receiver )/.test(name) || kind === 'acknowledged') continue;
    const open = outages.find(
      (each) => each.receiver === receiver && each.name === name && each.toS === null,
    );
    // A check that was removed has no status, such as the warning that agents disagree.
    const isUp = ['passing', 'warning', 'alive', ''].includes(status);
    if (kind !== 'flapping' && isUp) {
      if (open) open.toS = atS;
      else outages.push({ receiver, name, fromS: atS, toS: atS, kinds: [] });
    } else if (open) open.kinds.push(kind);
    else outages.push({ receiver, name, fromS: atS, toS: null, kinds: [kind] });
  }
  return outages;
}

/** A failure can be over before it is told. A chat then gets only its end, unless a warning remains. */
function isOverAtOnce({ fromS, toS }: Outage): boolean {
  return toS !== null && toS - fromS < 1;
}

function compare(
  { difference, second: { fleet, quiets, failures } }: Pair,
  first: readonly Outage[],
  second: readonly Outage[],
): Violation[] {
  const things = fleet.groups.flat();
  const related = fleet.groups.filter((group) => quiets.some(({ thing }) => group.includes(thing))).flat();
  const violations: Violation[] = [];
  for (const name of new Set([...first, ...second].map((each) => each.name))) {
    const own = [first, second].map((all) => all.filter((each) => each.name === name));
    const [before, after] = own.map((all) => all.filter((each) => !isOverAtOnce(each))) as [
      Outage[],
      Outage[],
    ];
    // Checks that move can miss a failure that short, and flapping then begins one failure later.
    const [brief, otherBrief] = own.map((all) => all.filter(isOverAtOnce).length);
    const isFlapping = own.flat().some(({ kinds }) => kinds.includes('flapping'));
    if (movesChecks(difference) && isFlapping && brief !== otherBrief) continue;
    const thing = thingOf(things, name);
    // The outage guard counts a share of all nodes, and its message also lists what is held back.
    const isMassFailure = [...before, ...after].some(({ kinds }) => kinds.includes('outage'));
    if (related.includes(thing!) || isMassFailure) continue;
    // The leader's tasks run once a second. If other failures differ, so does the outage guard's wait of 10 s.
    let toleranceS = difference === 'a warning' || difference === 'acknowledgements' ? 2 : 12;
    // Other agents check a target at other moments. Which agent replaces a lost one depends on chance too.
    const endS = Math.max(...before.map(({ toS }) => toS ?? Infinity));
    const mayBeReassigned =
      thing?.kind === 'website' && failures.some((each) => isMachine(each.thing) && each.fromS < endS);
    if (movesChecks(difference) || mayBeReassigned) toleranceS += thing?.intervalS ?? 0;
    // Any traffic of a remote host moves its last contact, from which its failure counts, by up to a ping.
    const isRemote = (each?: Thing): boolean => each?.kind === 'remote host' || each?.kind === 'site';
    let beginningS = isRemote(thing) ? 10 : 0;
    // Its late job waits until the leader has heard of it, which asks every 20 s, and then 5 s more.
    const isLate = failures.some((each) => each.thing === thing && each.how === 'does not run');
    if (isLate && isRemote(thing?.on)) beginningS = 25;
    // A target that loses an agent gets a spare one, or else waits 30 s before the others decide alone.
    if (difference === 'a new host') toleranceS += 30;
    // A new leader waits 30 s for the reports of jobs, and counts the 60 s of a remote host's silence anew.
    if (difference === 'a new leader') toleranceS += 60;
    // A flapping check that fails for a minute is told again, and checks that move can reach that minute.
    const kindsOf = ({ kinds }: Outage) =>
      (movesChecks(difference) && kinds.includes('flapping')) || kinds.join();
    const isSame = (a: Outage, b: Outage) =>
      kindsOf(a) === kindsOf(b) &&
      Math.abs(a.fromS - b.fromS) <= toleranceS + beginningS &&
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

function textOf({ receiver, name, fromS, toS, kinds }: Outage): string {
  return `${name} (${kinds.join(' ')} to ${receiver}) from ${Math.round(fromS)} s ${toS === null ? 'without an end' : `to ${Math.round(toS)} s`}`;
}
