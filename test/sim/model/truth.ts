/**
 * Works out from a history alone what fails at a moment, who is responsible, and what may hold a message
 * back. Like `judge.ts`, it imports nothing of rollcall, so that it cannot share a bug with it.
 */
import { isMachine, needs, type Thing } from '../pairs/fleet.ts';
import {
  type Action,
  type Failure,
  type History,
  type Period,
  type Program,
  type Quiet,
  replacedAfterS,
} from './history.ts';

export const dayS = 86_400;
/** The slowest verdict: an interval of 59 s, or a late job, and then the wait of 70 s for a remote parent. */
export const toldWithinS = 150;
/** A flapping check is one problem until it has not failed for five minutes. */
export const steadyS = 420;
/** A parent explains a failure that begins at most this long after its own. */
const withParentS = 15 * 60;
const missingAfterS = 600;

export function thingOf(things: readonly Thing[], name: string): Thing | undefined {
  return things.find((each) => each.name === name.replace(/^service |-till\/$/, ''));
}

export function isCritical({ how }: Failure): boolean {
  return how !== 'has a warning' && how !== 'fails in part';
}

function isMaintenance({ way }: Quiet): boolean {
  return way !== 'silence' && way !== 'pause';
}

export class Truth {
  readonly nowS: number;
  /** The chat with the default routes. */
  readonly onDuty: string;
  readonly #history: History;
  /** The failures and quiet times that last, or have ended within the last hour. */
  readonly #failures: readonly Failure[];
  readonly #quiets: readonly Quiet[];

  constructor(history: History, nowS: number) {
    const isRecent = ({ fromS, toS }: Period) => fromS <= nowS && nowS < toS + 3_600;
    this.nowS = nowS;
    this.#history = history;
    this.#failures = history.failures.filter(isRecent);
    this.#quiets = history.quiets.filter(isRecent);
    this.onDuty = history.actions.reduce(
      (chat, each) => ('to' in each && each.atS <= nowS ? each.to : chat),
      'ops',
    );
  }

  /** The receivers that the default routes or `receivers` select. The things of `shop` leave out only `ops`. */
  audienceOf(thing: Thing, isWarning = false): string[] {
    const { teams, programs = [] } = this.#history;
    // The written routes take only critical problems, and also outside their hours.
    const isTaken =
      !isWarning && programs.some(({ name, node }) => node === thing.node && !this.isRemoved(name));
    const onDuty = teams?.ofNobody === thing || (teams?.getsRest && isTaken) ? [] : [this.onDuty];
    return teams?.ofShop.includes(thing) ? ['shop', ...onDuty.filter((name) => name !== 'ops')] : onDuty;
  }

  /** Whether the receiver is missing from the rules, now or `agoS` seconds ago. */
  isRemoved(receiver: string, agoS = 0): boolean {
    const changes = this.changesOf(receiver, agoS).filter(({ what }) => what !== 'gets another destination');
    return changes.at(-1)?.what === 'is removed';
  }

  /** The removals, returns and new destinations of the receiver until now, or until `agoS` seconds ago. */
  changesOf(receiver: string, agoS = 0): Action[] {
    return this.#history.actions.filter(
      (each) =>
        'receiver' in each &&
        !('thing' in each) &&
        each.receiver === receiver &&
        each.atS <= this.nowS - agoS,
    );
  }

  /** The receivers that a customer's acknowledgement stops: that customer, and whoever shares its written route. */
  stoppedBy(customer: string): string[] {
    const { programs = [] } = this.#history;
    const first = programs.find(({ name }) => name === customer)?.escalatedFrom ?? customer;
    return [first, ...programs.flatMap(({ name, escalatedFrom }) => (escalatedFrom === first ? name : []))];
  }

  /** Whether the servers were restored in the last `withinS` seconds. */
  wasRestored(withinS: number): boolean {
    return this.#history.actions.some(
      (each) => 'backupS' in each && each.atS <= this.nowS && this.nowS < each.atS + withinS,
    );
  }

  /** The present failure, or else one that has ended in the last `withinS` seconds. */
  failureOf(thing: Thing, withinS = 0): Failure | undefined {
    const own = this.#failures.filter((each) => each.thing === thing);
    return own.find(({ toS }) => this.nowS < toS) ?? own.find(({ toS }) => this.nowS < toS + withinS);
  }

  /** Whether the route of a program selects the thing, now or `agoS` seconds ago. */
  selects({ name, node, isForWeekends }: Program, thing: Thing, agoS = 0): boolean {
    if (this.isRemoved(name, agoS)) return false;
    if (name !== 'subscriber' && this.#history.teams?.ofNobody === thing) return false;
    const weekday = Math.floor((this.nowS - agoS) / dayS) % 7;
    return (node ?? thing.node) === thing.node && (!isForWeekends || weekday === 2 || weekday === 3);
  }

  /**
   * How long the first message may take after the `delay`. Without agents, only a verdict about a parent, a
   * start period or a mass failure takes more than seconds.
   */
  toldWithinS({ thing, loop }: Failure): number {
    const isSimple =
      this.#history.isExact &&
      !thing.dependsOn &&
      !loop &&
      !this.wasRestored(toldWithinS) &&
      this.causesOf(thing.on ?? thing, 660).every((each) => each.thing === thing);
    return isSimple && !this.isNearQuiet(thing, toldWithinS) && this.failureOf(thing)?.how !== 'is shut down'
      ? 20
      : toldWithinS;
  }

  /** The failures of the last `withinS` seconds that can make the thing, or the service of that name, fail. */
  causesOf(thing: Thing, withinS: number, isWholeService = false): Failure[] {
    // As in Consul, a critical check of a host takes the services of that host down.
    const isCause = (other: Thing) =>
      other === thing ||
      (isWholeService && !thing.alsoOn && other.node === thing.node) ||
      (!thing.alsoOn && !this.#history.isExact && needs(thing, other)) ||
      (isWholeService && !thing.alsoOn && other === thing.on);
    // A failing instance that was deregistered keeps its service down, also after its host is retired.
    const { actions, failures } = this.#history;
    const deregisteredS = () => [
      ...actions.flatMap((each) =>
        each.what.startsWith('is deployed') && 'thing' in each && each.thing === thing ? each.atS : [],
      ),
      ...failures.flatMap((each) => (each.loop && each.thing === thing ? each.fromS + each.loop.runS : [])),
    ];
    const wasDeregisteredWhileDown = ({ fromS }: Failure) =>
      deregisteredS().some((atS) =>
        this.#failures.some((each) => isCause(each.thing) && each.fromS <= atS && fromS <= each.toS),
      );
    const endS = (each: Failure) =>
      each.toS + (isWholeService && each.isRetired && wasDeregisteredWhileDown(each) ? replacedAfterS : 0);
    return this.#failures.filter((each) => isCause(each.thing) && this.nowS < endS(each) + withinS);
  }

  /** The failure, and the failures of its parents, near or far, with which it has begun. */
  withRoots(failure: Failure): Failure[] {
    const found = new Set([failure]);
    for (const each of found) {
      const { thing, loop } = each;
      const fromS = this.#beganS(each);
      for (const other of this.#failures) {
        if (!isCritical(other) || this.nowS >= other.toS) continue;
        // An instance that is removed for long is told as a service that is down, which a check of its host explains.
        if (loop && loop.pauseS > toldWithinS && other.thing.node === thing.node) found.add(other);
        if (!needs(thing, other.thing)) continue;
        // A host that is down runs no checks, so it explains whatever happens on it.
        if (other.thing === thing.on || fromS <= other.fromS + withParentS + toldWithinS) found.add(other);
      }
    }
    return [...found];
  }

  /** A warning that directly follows a critical failure is the rest of that failure. */
  #beganS(failure: Failure): number {
    const isBefore = (each: Failure) =>
      each.thing === failure.thing && each.toS === failure.fromS && isCritical(each) && !isCritical(failure);
    return (this.#history.failures.find(isBefore) ?? failure).fromS;
  }

  /** The roots that the failure had until a moment ago. It has not lasted long enough without them to be due. */
  recentRootsOf(failure: Failure): Failure[] {
    const hasJustEnded = ({ toS }: Failure) => toS <= this.nowS && this.nowS < toS + toldWithinS;
    return this.#failures
      .filter((other) => hasJustEnded(other) && other.thing !== failure.thing)
      .filter((other) => new Truth(this.#history, other.toS - 1).withRoots(failure).includes(other));
  }

  /** Whether the documents allow that nobody is told of the failure now. */
  isExcused(failure: Failure): boolean {
    const { thing, how, loop, fromS } = failure;
    // Runs with long pauses are a crash loop from the end of the fourth one.
    if (loop && loop.runS < 60 && loop.pauseS > 300 && this.nowS < fromS + 3 * loop.pauseS + 4 * loop.runS)
      return true;
    const roots = this.withRoots(failure);
    const isRebooting = (each: Failure) =>
      each.how === 'is shut down' && this.nowS < each.fromS + missingAfterS * 1.1;
    if (how !== 'has no host' && roots.some(isRebooting)) return true;
    return this.#quiets.some(
      (quiet) =>
        this.nowS < quiet.toS &&
        (isMaintenance(quiet) ? needs(thing, quiet.thing) : roots.some((root) => isOwn(root.thing, quiet))),
    );
  }

  /** The quiet time that the whole failure lies in, and because of which nobody may be told of it. */
  quietAround(failure: Failure): Quiet | undefined {
    const { thing, fromS, toS } = failure;
    const covers = (quiet: Quiet) => {
      if (isOwn(thing, quiet)) return true;
      // The maintenance of a parent holds a problem back for a day.
      if (!needs(thing, quiet.thing) || toS - fromS > dayS / 2) return false;
      const isDownMeanwhile = (other: Failure) =>
        other.thing === quiet.thing &&
        isCritical(other) &&
        other.fromS <= fromS &&
        fromS < other.fromS + 60 + other.thing.intervalS &&
        toS <= other.toS;
      return this.#history.isExact
        ? isMaintenance(quiet) && quiet.thing === thing.dependsOn
        : isMaintenance(quiet) || this.#failures.some(isDownMeanwhile);
    };
    return this.#quiets.find((quiet) => quiet.fromS <= fromS && toS < quiet.toS && covers(quiet));
  }

  /** Whether the thing or something that it needs has had a quiet time in the last `withinS` seconds. */
  isNearQuiet(thing: Thing, withinS: number): boolean {
    return this.#quiets.some((quiet) => needs(thing, quiet.thing) && this.nowS < quiet.toS + withinS);
  }

  /** Whether the thing itself has been silenced or in maintenance for `forS` seconds. */
  isQuiet(thing: Thing, forS: number): boolean {
    return this.#quiets.some(
      (quiet) => isOwn(thing, quiet) && quiet.fromS + forS <= this.nowS && this.nowS < quiet.toS,
    );
  }
}

/** The quiet time of a host also covers its checks and services. */
function isOwn(thing: Thing, quiet: Quiet): boolean {
  return (
    quiet.thing === thing ||
    (isMachine(quiet.thing) &&
      (quiet.thing.node === thing.node || (quiet.thing.kind === 'site' && quiet.thing === thing.on)))
  );
}
