/**
 * Judges what receivers were told, for the long histories and the pairs. `docs/internals/simulations.md`
 * lists the promises and every exemption. Nothing changes between two steps or messages, so the judge looks
 * only at those moments, and quiet time costs nothing.
 */
import type { Violation } from '../checkers/violations.ts';
import { needs, type Thing } from '../pairs/fleet.ts';
import {
  type Action,
  type Failure,
  guestOf,
  type History,
  type Observed,
  type Program,
  type Refusal,
  type Told,
} from './history.ts';
import { dayS, isCritical, steadyS, Truth, thingOf, toldWithinS } from './truth.ts';

const rules = {
  told: 'each lasting failure reaches its audience, or its root does',
  repeated: 'an unattended critical problem is repeated',
  isTrue: 'each message is true, or says that it is late',
  ended: 'the end of each failure is told',
  quiet: 'what is silenced, in maintenance or acknowledged is quiet',
  meant: 'nobody reads of what was not meant for them',
  uptime: 'the uptime agrees with what happened',
};

/** The longest pause between two attempts to deliver, and the time after which a receiver counts as broken. */
const retryS = 95;
/** A warning is told after 15 minutes, and so is its end. A check may need 20 runs to notice it. */
const warningS = 1_140;
/** In quiet times, the clock of a long history jumps by up to half an hour. */
const reminderSlackS = 2_000;
/** A flapping check that has failed for a minute is told as failing. */
const flappingS = 240;

/** A break of this length between two failures restarts no wait. */
const shortBreakS = 5;

/** A message that was already on its way may arrive this long after its receiver has changed. */
const inFlightS = 5;

/** A chat that reads no names gets one warning for all broken receivers. The judge keeps it under this name. */
const anyReceiver = 'receiver *';

interface Acknowledgement {
  /** The failure during which it was given. */
  readonly failure: Failure;
  readonly atS: number;
  /** The receiver through whose link a customer has given it. */
  readonly customer?: string;
}

/** Returns the first violation of each rule. */
export function judge(history: History, observed: Observed): Violation[] {
  return new Judge(history, observed).run();
}

class Judge {
  readonly #history: History;
  readonly #observed: Observed;
  readonly #things: readonly Thing[];
  readonly #violations = new Map<string, string>();
  /** By receiver and name, the last message that told more than an acknowledgement. */
  readonly #last = new Map<string, Map<string, Told>>();
  /** What is missing at the moment, by its description, with the time by which it must have arrived. */
  #missing = new Map<string, { rule: string; sinceS: number; dueS: number }>();
  #stillMissing = new Map<string, { rule: string; sinceS: number; dueS: number }>();
  /** The acknowledgements that may still count. */
  #acknowledgements: Acknowledgement[] = [];
  /** What a chat has missed while it refused messages, and must get afterwards. */
  readonly #missed = new Map<string, { receiver: string; roots: readonly Failure[]; sinceS: number }>();
  #truth: Truth;

  constructor(history: History, observed: Observed) {
    this.#history = history;
    this.#observed = observed;
    this.#things = history.fleet.groups.flat();
    this.#truth = new Truth(history, 0);
  }

  run(): Violation[] {
    const { failures, quiets, actions, teams, endS } = this.#history;
    const { told, firstRefusedS } = this.#observed;
    const changesS = [...failures, ...quiets, ...(teams?.refusals ?? [])].flatMap(({ fromS, toS }) => [
      fromS,
      toS,
    ]);
    const moments = new Set([
      // Exemptions also end by themselves, and the uptime is compared once a change has been noticed.
      ...changesS.flatMap((atS) =>
        [0, shortBreakS, toldWithinS, steadyS, 660, warningS].map((laterS) => atS + laterS),
      ),
      ...[...actions, ...told].map(({ atS }) => atS),
      ...firstRefusedS.values(),
      ...Array.from({ length: endS / dayS }, (_, day) => (day + 1) * dayS),
      ...Array.from({ length: 200 }, (_, n) => Math.floor((n * endS) / 200)),
      endS,
    ]);
    let next = 0;
    for (const nowS of [...moments].filter((atS) => atS <= endS).sort((a, b) => a - b)) {
      this.#truth = new Truth(this.#history, nowS);
      for (const [text, { rule, sinceS, dueS }] of this.#missing)
        if (dueS < nowS) this.#violate(rule, `${text}, from ${Math.round(sinceS)} s`);
      this.#followReceivers();
      this.#followAcknowledgements();
      for (; (told[next]?.atS ?? Infinity) <= nowS; next++) this.#receive(this.#asRead(told[next]!));
      this.#stillMissing = new Map();
      for (const thing of this.#things) {
        this.#expectMessages(thing);
        if (thing.kind === 'website') this.#compareUptime(thing);
      }
      for (const refusal of teams?.refusals ?? []) this.#expectWarning(refusal);
      this.#expectEnds();
      this.#missing = this.#stillMissing;
    }
    // A history ends only when everything has been repaired for long enough.
    for (const [receiver, known] of this.#last)
      for (const last of known.values())
        if (saysDown(last))
          this.#violate(rules.ended, `${receiver} never hears that ${last.name} has recovered`);
    return [...this.#violations].map(([rule, text]) => ({ rule, text }));
  }

  /** Nobody at a new destination has read the earlier messages, and a receiver that returns starts afresh. */
  #followReceivers(): void {
    for (const action of this.#history.actions) {
      if (action.atS !== this.#truth.nowS || !('receiver' in action) || 'thing' in action) continue;
      // The message about a group leaves out a flapping member that passes at that moment.
      const isGroup = action.what === 'gets another destination' && this.#programOf(action.receiver)?.groupS;
      const known = this.#last.get(action.receiver);
      for (const [name, last] of known ?? [])
        if (!isGroup || isWaitingLine(last) || !this.#hasFailedOften(name)) known!.delete(name);
      for (const text of this.#missing.keys())
        if (text.startsWith(`${action.receiver} `)) this.#missing.delete(text);
    }
  }

  #followAcknowledgements(): void {
    const truth = this.#truth;
    this.#acknowledgements = this.#acknowledgements.filter(({ failure, customer }) => {
      if (truth.wasRestored(1) || (customer !== undefined && truth.isRemoved(customer))) return false;
      return truth
        .causesOf(failure.thing, isCritical(failure) ? steadyS : warningS)
        .some((each) => each.thing === failure.thing && (isCritical(each) || !isCritical(failure)));
    });
    for (const action of this.#history.actions) {
      const isGiven = action.what === 'is acknowledged' || this.#observed.clicks?.has(action);
      const failure =
        isGiven && action.atS === truth.nowS && 'thing' in action && truth.failureOf(action.thing);
      if (!failure) continue;
      const customer = 'receiver' in action ? action.receiver : undefined;
      // That of a critical failure stays beside that of the warning after it, and ends in its own time.
      const isReplaced = (each: Acknowledgement) =>
        each.failure.thing === failure.thing &&
        each.customer === customer &&
        (isCritical(failure) || !isCritical(each.failure));
      this.#acknowledgements = [
        ...this.#acknowledgements.filter((each) => !isReplaced(each)),
        { failure, atS: action.atS, ...(customer && { customer }) },
      ];
    }
  }

  /** The acknowledgements of the thing that stop the receiver. Without a receiver, those that stop everybody. */
  #acknowledgementsOf(thing: Thing, receiver = ''): Acknowledgement[] {
    return this.#acknowledgements.filter(
      ({ failure, customer }) =>
        failure.thing === thing &&
        (customer === undefined || this.#truth.stoppedBy(customer).includes(receiver)),
    );
  }

  /** The acknowledgement of a warning does not cover a critical failure. */
  #isAcknowledged(failure: Failure, receiver?: string): boolean {
    return this.#acknowledgementsOf(failure.thing, receiver).some(
      (given) => isCritical(given.failure) || !isCritical(failure),
    );
  }

  /** Whether the present failure of the thing was acknowledged for the receiver, and the leader must know that. */
  #isLongAcknowledged(thing: Thing, receiver: string): boolean {
    return this.#acknowledgementsOf(thing, receiver).some(
      ({ failure, atS }) => failure === this.#truth.failureOf(thing) && atS + 15 < this.#truth.nowS,
    );
  }

  #expectMessages(thing: Thing): void {
    const truth = this.#truth;
    const failure = truth.failureOf(thing, shortBreakS);
    if (failure === undefined || truth.isExcused(failure) || this.#isAcknowledged(failure)) return;
    const roots = truth.withRoots(failure);
    const audience = truth.audienceOf(thing, !isCritical(failure));
    if (!isCritical(failure)) {
      for (const name of roots.length === 1 ? audience : [])
        if (!this.#lastAbout(name, [failure]).some((last) => saysDown(last) || last.status === 'warning'))
          this.#expect(rules.told, name, `gets no warning about ${thing.name}`, warningS);
      return;
    }
    const chats = audience.map(
      (name): Program => ({ name, delayS: 0, ...(this.#history.teams && { repeatS: dayS }) }),
    );
    const programs = this.#history.programs?.filter((each) => truth.selects(each, thing)) ?? [];
    for (const { name, delayS, repeatS, groupS = 0 } of [...chats, ...programs]) {
      if (this.#isAcknowledged(failure, name)) continue;
      // The pauses of a crash loop do not count, and an escalation waits anew whenever the root changes.
      const waitS = delayS * (roots.some(({ loop }) => loop) ? 2 : 1.1) + groupS;
      const root =
        delayS > 0 && roots.length > 1
          ? ` (${roots.map((each) => `${each.thing.name} from ${each.fromS} s`).join(', ')})`
          : '';
      // An acknowledged root is told only to the teams that would otherwise hear of neither.
      const isAttended = (root: Failure) =>
        this.#isAcknowledged(root, name) &&
        (!audience.includes(name) || truth.audienceOf(root.thing).includes(name));
      if (roots.some(isAttended)) continue;
      // Each run of a crash loop that is not told yet is such a change of the root.
      if (delayS > 0 && roots.some((each) => each.loop && truth.isExcused(each))) continue;
      // Restored servers do not know for how long a failure has lasted.
      if (delayS > 0 && truth.wasRestored(toldWithinS)) continue;
      const known = this.#lastAbout(name, roots).filter(saysDown);
      if (known.length === 0) {
        this.#expect(
          rules.told,
          name,
          `hears neither of ${thing.name} nor of a root${root}`,
          truth.toldWithinS(failure) + waitS,
        );
        if (truth.nowS < failure.toS) this.#expectElsewhere(name, roots);
      } else if (roots.length === 1) {
        const lastS = Math.round(Math.max(...known.map(({ atS }) => atS)));
        if (known.every(({ kind }) => kind === 'flapping'))
          this.#expect(
            rules.told,
            name,
            `hears only that ${thing.name} is flapping, which fails from ${failure.fromS} s`,
            flappingS + waitS,
          );
        if (repeatS === undefined) continue;
        // The clock jumps by a twelfth of the time since the last step.
        const slackS = Math.min(reminderSlackS, 30 + (truth.nowS - failure.fromS + repeatS) / 10);
        this.#expect(
          rules.repeated,
          name,
          `hears nothing of ${thing.name} after ${lastS} s`,
          // Any message about a group, such as the recovery of a part, stands for its reminder.
          repeatS * (groupS > 0 ? 2 : 1) + slackS,
        );
      }
    }
  }

  /** What a chat refuses, it must get later, and another chat must hear of it meanwhile. */
  #expectElsewhere(receiver: string, roots: readonly Failure[]): void {
    const refusal = this.#refusalOf(receiver, 0);
    if (refusal === undefined) return;
    const { thing, fromS, toS } = roots[0]!;
    const { nowS } = this.#truth;
    const sinceS =
      this.#missing.get(`${receiver} hears neither of ${thing.name} nor of a root`)?.sinceS ?? nowS;
    if (nowS - sinceS >= toldWithinS)
      this.#missed.set(`${thing.name} from ${fromS} to ${toS} s for ${receiver}`, {
        receiver,
        roots: [...roots, ...this.#truth.recentRootsOf(roots[0]!)],
        sinceS,
      });
    const isNamed = ({ atS, name, text }: Told) =>
      name === `receiver ${receiver}` &&
      atS <= nowS &&
      roots.some(
        (root) =>
          root.fromS <= atS + steadyS && new RegExp(`^Waiting: .*(${root.thing.name}| more)`, 'm').test(text),
      );
    const others = [...this.#last.keys()].filter((name) => name !== 'subscriber');
    if (
      others.some((name) => this.#lastAbout(name, roots).some(saysDown)) ||
      this.#observed.told.some(isNamed)
    )
      return;
    // A customer's chat reads no names.
    for (const other of this.#audienceOfWarning(refusal).filter((name) => name !== 'shop'))
      this.#expect(
        rules.told,
        other,
        `does not hear that ${thing.name} waits for ${receiver}`,
        toldWithinS + retryS,
      );
  }

  /** A chat that refuses messages is a critical problem too, from the first message that it refuses. */
  #expectWarning(refusal: Refusal): void {
    const { nowS } = this.#truth;
    if (nowS < (this.#observed.firstRefusedS.get(refusal) ?? Infinity) || nowS >= refusal.toS) return;
    // A hand-over can end the attempts to send a warning, and the leader then forgets that they failed.
    const isIdle = nowS < (this.#observed.firstQueuedS.get(refusal) ?? Infinity);
    if (
      isIdle &&
      this.#history.actions.some((each) => 'to' in each && refusal.fromS <= each.atS && each.atS <= nowS)
    )
      return;
    const name = `receiver ${refusal.receiver}`;
    for (const chat of this.#audienceOfWarning(refusal)) {
      const last = this.#lastWarning(chat, name);
      if (last === undefined)
        this.#expect(rules.told, chat, `does not hear of the broken ${name}`, toldWithinS);
      else if (this.#programOf(chat) === undefined)
        this.#expect(
          rules.repeated,
          chat,
          `hears nothing of the broken ${name} after ${Math.round(last.atS)} s`,
          dayS + reminderSlackS,
        );
    }
  }

  /** The newest message that says to the receiver that the chat `name` is broken, with or without its name. */
  #lastWarning(receiver: string, name: string): Told | undefined {
    const fits = (each: string) =>
      name === anyReceiver ? each.startsWith('receiver ') : each === name || each === anyReceiver;
    return [...(this.#last.get(receiver)?.values() ?? [])]
      .filter((each) => fits(each.name) && saysDown(each))
      .sort((a, b) => a.atS - b.atS)
      .at(-1);
  }

  /** An end without a name is that of all warnings. So is one with a name, if no other chat is known as broken. */
  #endWarnings({ receiver, name }: Told): void {
    const known = this.#last.get(receiver)!;
    const { nowS } = this.#truth;
    const isOtherBroken = [...this.#observed.firstRefusedS].some(
      ([{ toS }, firstS]) => firstS + 60 <= nowS && nowS < toS,
    );
    if (name !== anyReceiver && isOtherBroken) return;
    for (const each of known.keys())
      if (name === anyReceiver ? each.startsWith('receiver ') : each === anyReceiver) known.delete(each);
  }

  /** The chat on duty. If that was the broken one all the time, a program for everything, or else the other team. */
  #audienceOfWarning({ receiver, fromS }: Refusal): string[] {
    const { onDuty, nowS } = this.#truth;
    if (onDuty !== receiver) return [onDuty];
    return this.#history.actions.some((each) => 'to' in each && fromS <= each.atS && each.atS <= nowS)
      ? []
      : [this.#programOf('boss') ? 'boss' : 'shop'];
  }

  #expectEnds(): void {
    for (const [receiver, known] of this.#last) {
      for (const last of known.values()) {
        const isDown = saysDown(last);
        if (!isDown && (last.status !== 'warning' || last.kind === 'resolved' || last.hasEnded)) continue;
        const groupS = this.#programOf(receiver)?.groupS ?? 0;
        // A chat that has handed the duty over reads no names any more, and gets one end after the last warning.
        const readsNoNames = this.#programOf(receiver) === undefined && receiver !== this.#truth.onDuty;
        const subject = readsNoNames && last.name.startsWith('receiver ') ? anyReceiver : last.name;
        if (this.#mayBe(subject, isDown ? 'critical' : 'warning', 0)) continue;
        // That a critical problem has become a warning is a message about a failure, which can be held back.
        if (this.#mayBe(last.name, 'warning', 0) && this.#mayBeHeldBack(last.name)) continue;
        // Warnings share a message, and the end of a part waits up to 5 minutes for the others.
        this.#expect(
          rules.ended,
          receiver,
          `still reads "${last.title}"`,
          (isDown && !this.#mayBe(last.name, 'warning', 0) ? this.#endWithinS(last) : warningS + 300) +
            5 * groupS,
        );
      }
    }
    for (const [text, { receiver, roots, sinceS }] of this.#missed) {
      if (this.#lastAbout(receiver, roots).some(({ atS }) => atS >= sinceS)) this.#missed.delete(text);
      else this.#expect(rules.told, receiver, `never gets the failure of ${text}`, 0);
    }
  }

  /** Only the end of a check that has failed several times may wait, until that check is steady. */
  #endWithinS({ receiver, name, kind }: Told): number {
    // In a group, an end can wait for a flapping member.
    if (this.#programOf(receiver)?.groupS) return steadyS;
    const thing = thingOf(this.#things, name);
    const isOnce =
      thing !== undefined && this.#history.isExact && this.#truth.causesOf(thing, 3_600, true).length === 1;
    // For 90 s after a summary, recoveries are collected, also that of a failure which was sent beside it.
    const recoveredS = (thing && this.#truth.failureOf(thing, steadyS)?.toS) ?? Infinity;
    const isAfterSummary =
      kind === 'summary' ||
      [...this.#last.get(receiver)!.values()].some(
        (each) => each.kind === 'summary' && each.atS <= recoveredS && recoveredS <= each.atS + 90,
      );
    return isOnce && !isAfterSummary && !this.#truth.wasRestored(steadyS) ? 75 : steadyS;
  }

  #mayBeHeldBack(name: string): boolean {
    const thing = thingOf(this.#things, name);
    const failure = thing && this.#truth.failureOf(thing);
    return (
      failure !== undefined && (this.#truth.isExcused(failure) || this.#truth.withRoots(failure).length > 1)
    );
  }

  /** Whether the subject of a message has had this severity, or a worse one, in the last `withinS` seconds. */
  #mayBe(name: string, severity: 'critical' | 'warning', withinS: number): boolean {
    const { nowS } = this.#truth;
    if (name.startsWith('receiver '))
      return (this.#history.teams?.refusals ?? []).some(
        ({ receiver }) =>
          [anyReceiver, `receiver ${receiver}`].includes(name) && this.#refusalOf(receiver, withinS + retryS),
      );
    const thing = thingOf(this.#things, name);
    // Only the built-in checks have no thing, and their warnings are not judged.
    if (thing === undefined) return severity === 'warning';
    if (severity === 'warning' && nowS >= 0 && this.#history.warnings.includes(thing)) return true;
    return this.#truth
      .causesOf(thing, withinS, name.startsWith('service '))
      .some((each) => severity === 'warning' || isCritical(each));
  }

  /** A receiver with a long `delay` or an escalation may have heard of none of these failures. */
  #hasFailedOften(name: string): boolean {
    const thing = thingOf(this.#things, name);
    const failures = thing ? this.#truth.causesOf(thing, 15 * 60 + steadyS, name.startsWith('service ')) : [];
    return failures.length >= 3;
  }

  /** A late message describes the time in which it has waited. */
  #hasFailedOftenIn(name: string, refusal: Refusal): boolean {
    const own = this.#history.failures.filter(({ thing }) => thing === thingOf(this.#things, name));
    return own.filter(({ fromS, toS }) => refusal.fromS - 15 * 60 <= toS && fromS <= refusal.toS).length >= 3;
  }

  #asRead(told: Told): Told {
    const [, broken] = /^receiver (.*)/.exec(told.name) ?? [];
    const isNameless = broken !== undefined && !told.title.split(' ').includes(broken);
    return isNameless && this.#programOf(told.receiver) === undefined ? { ...told, name: anyReceiver } : told;
  }

  #receive(told: Told): void {
    const { receiver, name, kind, title } = told;
    // A server that is killed may really be down for a moment.
    if (/^s\d\//.test(name)) return;
    if (!this.#isAtPresentDestination(told)) {
      // A late message that was accepted just before the change is not sent again if its problem is over.
      const about = thingOf(this.#things, name);
      for (const [text, missed] of this.#missed)
        if (missed.receiver === receiver && missed.roots.some(({ thing }) => thing === about))
          this.#missed.delete(text);
      return;
    }
    const known = this.#last.get(receiver) ?? this.#last.set(receiver, new Map()).get(receiver)!;
    const isWarning = name.startsWith('receiver ');
    const before = isWarning ? this.#lastWarning(receiver, name) : known.get(name);
    if (isWarning && kind === 'resolved') this.#endWarnings(told);
    this.#judgeNames(told);
    this.#judgeGuests(told);
    // What the message about a restore does not list is over.
    for (const [each, last] of told.open ? known : [])
      if (!told.open!.has(each)) known.delete(each);
      else if (told.open!.get(each) === 'warning') known.set(each, { ...last, kind, status: 'warning' });
    if (told.open) return;
    // Who reads of an outage in the warning about another receiver must hear its end too.
    for (const [line, waiting] of told.text.matchAll(
      /^Waiting: (\S+) (?:is down|has failed|has a problem).*/gm,
    ))
      if (
        ['website', 'host', 'job'].includes(thingOf(this.#things, waiting!)?.kind ?? '') &&
        name !== `receiver ${receiver}`
      )
        known.set(waiting!, { ...told, name: waiting!, kind: 'firing', title: line });
    if (kind === 'acknowledged') {
      // A chat that works again gets a failure and its acknowledgement as one message.
      const isFirst = saysDown(told) && (before === undefined || !saysDown(before));
      if (isFirst && this.#refusalOf(receiver, retryS + toldWithinS)) known.set(name, told);
      return;
    }
    // A reminder changes nothing about whether a check is known as flapping.
    const last = kind === 'repeat' && before?.kind === 'flapping' ? { ...told, kind: 'flapping' } : told;
    // In a chat, the end of a warning that says "now has a problem" takes back nothing of the failure.
    const isNowDown = kind === 'resolved' && told.status === 'critical' && /\bnow\b/.test(title);
    const confirms = isNowDown && !this.#programOf(receiver) && before !== undefined && saysDown(before);
    if (!confirms) known.set(name, last);
    const check = (rule: string, why: string | null) => {
      if (why !== null) this.#violate(rule, `${receiver} gets "${title}" (${kind}), ${why}`);
    };
    const isNews = saysDown(told) && (before === undefined || !saysDown(before) || isWaitingLine(before));
    if (kind === 'repeat' && isNews) check(rules.isTrue, `but was never told that ${name} is critical`);
    const refusal = this.#refusalOf(receiver, retryS + toldWithinS);
    const isLate = refusal !== undefined && /\blate\b/.test(told.text);
    const hasFailedOften = () =>
      this.#hasFailedOften(name) || (isLate && this.#hasFailedOftenIn(name, refusal));
    if (kind === 'flapping' && before === undefined && !hasFailedOften())
      check(rules.told, 'as the first message, without three failures');
    if (kind === 'flapping' && this.#programOf(receiver)?.hearsEveryChange)
      check(rules.told, 'instead of each change');
    check(rules.isTrue, isLate ? this.#wrongDelay(told, refusal) : this.#untruth(told));
    const thing = thingOf(this.#things, name);
    if (thing === undefined || !saysDown(told)) return;
    if (isNews) check(rules.quiet, this.#whyNeedless(told, thing, refusal !== undefined));
    else if (kind === 'repeat' && refusal === undefined) check(rules.quiet, this.#whyNoReminder(told, thing));
  }

  /** A former destination may belong to somebody else by now. */
  #isAtPresentDestination({ receiver, destination = 0, title }: Told): boolean {
    const truth = this.#truth;
    const isPresent = (agoS: number) =>
      !truth.isRemoved(receiver, agoS) &&
      truth.changesOf(receiver, agoS).filter(({ what }) => what === 'gets another destination').length ===
        destination;
    if (isPresent(0)) return true;
    // A destination may have lasted for less than that time.
    if (!Array.from({ length: inFlightS }, (_, n) => n + 1).some(isPresent))
      this.#violate(rules.meant, `${receiver} gets "${title}" at a former destination`);
    return false;
  }

  /** A customer's acknowledgement is none for other receivers, and other customers do not read of it. */
  #judgeGuests({ receiver, kind, title, text }: Told): void {
    const isCustomer = receiver === 'shop' || this.#programOf(receiver)?.node !== undefined;
    for (const action of this.#observed.clicks ?? []) {
      if (!('receiver' in action) || this.#truth.stoppedBy(action.receiver).includes(receiver)) continue;
      const guest = guestOf(action.receiver);
      if (kind === 'acknowledged' && title.includes(guest))
        this.#violate(
          rules.isTrue,
          `${receiver} gets "${title}", but ${guest} has acknowledged only for others`,
        );
      if (isCustomer && `${title} ${text}`.includes(guest))
        this.#violate(rules.meant, `${receiver} reads of ${guest}: "${title}\n${text}"`);
    }
  }

  /** A customer's chat, and a program for one node, may read only of their own things and of what these need. */
  #judgeNames({ receiver, name: subject, title, text }: Told): void {
    // This warning is about the agents that check a website.
    if (subject.endsWith('/_agent_disagreement')) return;
    const node = this.#programOf(receiver)?.node;
    if (receiver !== 'shop' && node === undefined) return;
    const own = this.#things.filter((each) =>
      node ? each.node === node : this.#history.teams?.ofShop.includes(each),
    );
    const foreign = this.#things.filter((each) => !own.some((mine) => needs(mine, each)));
    // The result of a website names the agents that check it.
    const words = new Set(`${title}\n${text.replace(/^\d+ of \d+ agents: .*/gm, '')}`.match(/[\w-]+/g));
    words.delete(receiver);
    // The message about a restore speaks of a backup, which is also the name of a job.
    if (title.includes('was restored')) words.delete('backup');
    const name = [...foreign.map((each) => each.name), 'ops', 'relief'].find((each) => words.has(each));
    if (name !== undefined) this.#violate(rules.meant, `${receiver} reads of ${name}: "${title}\n${text}"`);
  }

  #untruth(told: Told): string | null {
    const { name, kind, status, atS } = told;
    // While a check is flapping, its short recoveries are not told.
    if (saysDown(told))
      return this.#mayBe(name, 'critical', kind === 'repeat' ? steadyS : toldWithinS)
        ? null
        : `but ${name} is not down`;
    if (status === 'warning' && !this.#mayBe(name, 'warning', warningS)) return `but ${name} is healthy`;
    const thing = thingOf(this.#things, name);
    const failure = thing && this.#truth.failureOf(thing);
    if (
      !failure ||
      !isCritical(failure) ||
      atS - failure.fromS <= toldWithinS ||
      this.#truth.isExcused(failure)
    )
      return null;
    // A service is not down while it has no instance in service, and an instance may really have been removed.
    const mayEnd = name.startsWith('service ')
      ? failure.loop === undefined
      : status === '' || status === 'critical';
    return mayEnd ? null : `but ${name} has failed since ${failure.fromS} s`;
  }

  #whyNeedless({ receiver, name, atS }: Told, thing: Thing, isLate: boolean): string | null {
    const truth = this.#truth;
    const causesOf = (withinS: number) => truth.causesOf(thing, withinS, name.startsWith('service '));
    const quiets = causesOf(steadyS)
      .filter(isCritical)
      .map((each) => truth.quietAround(each));
    if (quiets[0] && !quiets.includes(undefined))
      return `in spite of the ${quiets[0].way} of ${quiets[0].thing.name}`;
    // A root is also told to the receivers of the problems that it holds back, which may be older.
    const selected = this.#things.filter((each) => needs(each, thing));
    const program = this.#programOf(receiver);
    if (program === undefined) {
      const hadDuty = this.#history.actions.some(
        (each) => 'to' in each && Math.abs(each.atS - atS) < toldWithinS,
      );
      const isAudience = selected.some((each) => truth.audienceOf(each).includes(receiver));
      return isAudience || isLate || hadDuty ? null : 'without a route';
    }
    if (!selected.some((each) => truth.selects(program, each) || truth.selects(program, each, toldWithinS)))
      return 'without a route';
    const isNewThere = this.#hasJustChanged(receiver);
    if (
      program.escalatedFrom &&
      name === thing.name &&
      !isNewThere &&
      this.#isLongAcknowledged(thing, receiver)
    )
      return 'as an escalation after an acknowledgement';
    const earliestS = Math.min(...causesOf(warningS).map(({ fromS }) => fromS)) + program.delayS;
    return selected.length === 1 && atS < earliestS ? 'before the delay of its route' : null;
  }

  #whyNoReminder({ receiver, name, title }: Told, thing: Thing): string | null {
    // The reminder of a group may be meant for another problem in it.
    if (/ (and|have|are) /.test(title) || name.startsWith('service ')) return null;
    if (this.#isLongAcknowledged(thing, receiver)) return 'after an acknowledgement';
    return this.#truth.isQuiet(thing, 15) ? 'in a quiet time' : null;
  }

  /** A delay is counted from the first failed attempt. */
  #wrongDelay({ receiver, text, atS }: Told, refusal: Refusal): string | null {
    const stated = /could not reach \S+ for about (.*)/.exec(text)?.[1];
    const firstS = this.#observed.firstQueuedS.get(refusal);
    const has = (what: Action['what']) =>
      this.#history.actions.some(
        (each) => each.what === what && refusal.fromS <= each.atS && each.atS <= atS,
      );
    // A new leader counts from the oldest queued message, and an acknowledgement can have replaced the first one.
    const isInexact =
      has('all clocks are set a week ahead') ||
      (has('the leader is killed') && (has('is acknowledged') || has('is acknowledged by link')));
    // A rejected message counts from its own rejection.
    if (stated === undefined || firstS === undefined || isInexact || refusal.isRejection) return null;
    const unitsS = { s: 1, m: 60, h: 3_600, d: dayS };
    const parts = [...stated.matchAll(/(\d+) ([smhd])/g)].map(
      ([, count, unit]) => [Number(count), unitsS[unit as 's']] as const,
    );
    const statedS = parts.reduce((sum, [count, unitS]) => sum + count * unitS, 0);
    // The first attempt may have been a warning about the servers.
    const slackS = (parts.at(-1)?.[1] ?? 0) + retryS;
    // A new leader or destination counts from the messages that are left after the summary.
    const hasStartedAnew = this.#history.actions.some(
      (each) =>
        refusal.toS < each.atS &&
        each.atS <= atS &&
        (each.what === 'the leader is killed' || this.#truth.changesOf(receiver).includes(each)),
    );
    const isRight =
      (hasStartedAnew || atS - firstS - slackS <= statedS) &&
      statedS <= atS - this.#observed.firstRefusedS.get(refusal)! + slackS;
    return isRight
      ? null
      : `with a delay of ${stated}, but has refused messages since ${Math.round(firstS)} s`;
  }

  #compareUptime(website: Thing): void {
    const truth = this.#truth;
    const { nowS } = truth;
    const isLost = (each: Action) =>
      'backupS' in each && each.backupS <= nowS && nowS < each.atS + toldWithinS;
    if (truth.isNearQuiet(website, toldWithinS) || this.#history.actions.some(isLost)) return;
    const failure = truth.failureOf(website);
    const own = failure && isCritical(failure) && failure.fromS + toldWithinS <= nowS ? failure : undefined;
    const isBehindRouter = own?.how === 'gives no answer' && website.dependsOn?.kind === 'website';
    const { status = '' } =
      this.#observed.recorded.findLast(({ name, fromS }) => name === website.name && fromS <= nowS) ?? {};
    // Many short periods are stored as one.
    if (status === 'flapping') return;
    // Nobody records anything while the only server is down. That gap begins with its last write.
    // If the failure ends before the check runs again, nothing shows that it has outlasted the gap.
    const isUnconfirmed = (atS: number) =>
      atS < nowS && own !== undefined && own.toS <= atS + 10 + website.intervalS;
    const isGap = ({ what, atS }: Action) =>
      (what === 'the leader is killed' || what === 'the leader restarts') &&
      (Math.abs(nowS - atS) <= 10 || isUnconfirmed(atS));
    if (status === '' && this.#history.fleet.servers === 1 && this.#history.actions.some(isGap)) return;
    if (
      own
        ? status !== (isBehindRouter ? '' : 'critical')
        : status === 'critical' && !this.#mayBe(website.name, 'critical', toldWithinS)
    )
      this.#violate(
        rules.uptime,
        `${website.name} ${own?.how ?? 'works'}, but counts as ${status || 'unknown'}`,
      );
  }

  #hasJustChanged(receiver: string): boolean {
    return this.#truth.changesOf(receiver).length > this.#truth.changesOf(receiver, toldWithinS).length;
  }

  #programOf(receiver: string): Program | undefined {
    return this.#history.programs?.find(({ name }) => name === receiver);
  }

  /** The last messages to a receiver about the things of these failures. */
  #lastAbout(receiver: string, failures: readonly Failure[]): Told[] {
    const known = this.#last.get(receiver);
    return failures.flatMap(({ thing: { name } }) =>
      [name, `service ${name}`, `${name}-till/`].flatMap((each) => known?.get(each) ?? []),
    );
  }

  /** The refusal of a chat that lasts, or has ended in the last `withinS` seconds. */
  #refusalOf(chat: string, withinS: number): Refusal | undefined {
    const { nowS } = this.#truth;
    return this.#history.teams?.refusals.find(
      ({ receiver, fromS, toS }) => receiver === chat && fromS <= nowS && nowS < toS + withinS,
    );
  }

  /** Notes that a message is missing. That is a violation once it has lasted `withinS` without a break. */
  #expect(rule: string, receiver: string, what: string, withinS: number): void {
    const text = `${receiver} ${what}`;
    const { nowS } = this.#truth;
    const { sinceS = nowS, dueS = 0 } = this.#missing.get(text) ?? {};
    const reachableS = (this.#refusalOf(receiver, 0)?.toS ?? -Infinity) + retryS;
    this.#stillMissing.set(text, { rule, sinceS, dueS: Math.max(dueS, sinceS + withinS, reachableS) });
  }

  #violate(rule: string, text: string): void {
    if (!this.#violations.has(rule))
      this.#violations.set(rule, `at ${Math.round(this.#truth.nowS)} s, ${text}`);
  }
}

/** A line in a warning about a broken chat is no message of a route. */
function isWaitingLine({ title }: Told): boolean {
  return title.startsWith('Waiting: ');
}

function saysDown({ kind, status, title, hasEnded }: Told): boolean {
  if (kind === 'resolved') return false;
  if (kind === 'flapping' && status === 'passing') return !title.includes('warning');
  return !hasEnded && !['passing', 'warning', 'alive', ''].includes(status);
}
