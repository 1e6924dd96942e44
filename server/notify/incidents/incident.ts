/**
 * One incident of one receiver: a problem, or all problems of a group.
 *
 *     problem ──▶ lasts for `delay` ──▶ not suppressed ──▶ `group_wait` ──▶ firing ──▶ … repeat … ──▶ resolved
 */

import type { SavedIncident } from '../../fsm/tables/notify.ts';
import type { Alert, NotificationKind } from '../notification.ts';
import type { Suppression } from '../suppression/suppression.ts';
import { causeText, stillFailingText } from '../text/context-text.ts';
import { type Draft, draftOf, savedMembers } from './draft.ts';
import { groupTimesOf, type Lane } from './lane.ts';
import { type Member, recheckMs } from './member.ts';
import { earliest, type Now, never } from './now.ts';
import type { Target } from './routing.ts';

/** See `Receiver`. */
export interface ReceiverTraits {
  readonly name: string;
  /** Null: the receiver needs no refresh. */
  readonly refreshMs: number | null;
  readonly refreshResolvedMs: number;
  readonly ungrouped: boolean;
  /** People read its messages, so the problems of a burst are sent together. */
  readonly isForPeople: boolean;
  /** When more notifications wait, new problems are sent together. */
  readonly waitingMax: number;
}

export interface IncidentPorts {
  suppressedBy(alert: Alert, wallMs: number): Suppression | null;
  /** Node metadata that distinguishes these nodes from the others, as `name=value`. */
  commonMeta(nodes: ReadonlySet<string>): readonly string[];
  /** See `Burst.holdsUntilMs`. */
  burstHoldsUntilMs(openedMs: number): number;
  /** Whether an earlier notification of its lane is not delivered yet. */
  isWaiting(incident: Incident): boolean;
  /** Called after `incident.number` was raised. */
  notify(incident: Incident, draft: Draft): void;
  /** Sends the current state under the key of the newest notification. */
  refresh(incident: Incident, draft: Draft): void;
}

export interface ProblemEnd {
  /** '' when the node or check no longer exists. */
  readonly status: string;
  readonly output: string;
  /** Unix milliseconds. */
  readonly atMs: number;
}

interface IncidentFields extends Pick<Incident, 'id' | 'lane' | 'traits'> {
  readonly target: Target;
  /** Cluster time at which it was opened, if that was during a burst. */
  readonly burstMs: number | null;
}

/** While members keep recovering, `partly_resolved` waits for at most this number of `group_interval`s. */
const recoveryIntervalsMax = 5;

/** All times are cluster time. */
export class Incident {
  readonly id: string;
  readonly lane: Lane;
  readonly traits: ReceiverTraits;
  /** By key of the node or check. A recovered member stays until its recovery was notified. */
  readonly members = new Map<string, Member>();
  readonly #ports: IncidentPorts;
  readonly #times: Pick<Target, 'groupWaitMs' | 'groupIntervalMs'>;
  readonly #burstMs: number | null;
  #number = 0;
  #notifiedMs = 0;
  #refreshedMs = 0;
  /** The first and the newest recovery that were not notified. */
  #recoveries: { readonly firstMs: number; readonly lastMs: number } | null = null;
  #hasEnded = false;

  constructor({ id, lane, traits, target, burstMs }: IncidentFields, ports: IncidentPorts) {
    this.id = id;
    this.lane = lane;
    this.traits = traits;
    this.#ports = ports;
    this.#times = groupTimesOf(lane, target);
    this.#burstMs = burstMs;
  }

  get receiver(): string {
    return this.traits.name;
  }

  /** Number of the newest notification; 0 before the first. */
  get number(): number {
    return this.#number;
  }

  /** It makes no further notifications, only refreshes. Members that are still active need another incident. */
  get hasEnded(): boolean {
    return this.#hasEnded;
  }

  get hasActiveMembers(): boolean {
    for (const { isActive } of this.members.values()) if (isActive) return true;
    return false;
  }

  /** Continues an incident of an earlier leader. Its members have to be added before. */
  restore(saved: SavedIncident, { elapsedMs }: Now): void {
    this.#number = saved.number;
    this.#notifiedMs = Math.min(saved.notifiedMs, elapsedMs);
    // The receiver may have restarted in the meantime.
    this.#refreshedMs = -never;
    this.#hasEnded = saved.hasEnded;
    if (this.#recovered().length > 0) this.#recoveries = { firstMs: elapsedMs, lastMs: elapsedMs };
  }

  /** Without the members that wait: the next leader gets them from the open problems. */
  save(): SavedIncident {
    const { id, receiver, number, hasEnded } = this;
    const { name: lane, kind, scope = '' } = this.lane;
    const members = savedMembers(this.#where(({ notified, isActive }) => notified !== null || !isActive));
    return { id, receiver, lane, kind, scope, number, hasEnded, notifiedMs: this.#notifiedMs, members };
  }

  /** Adds a problem, or updates its status. */
  add(key: string, member: Member): void {
    const known = this.members.get(key);
    if (known?.isActive) {
      known.alert = { ...member.alert, sinceMs: known.alert.sinceMs, offset: known.alert.offset };
      known.severity = member.severity;
      return;
    }
    // If its recovery was not notified yet, the receiver still knows it as failing.
    member.notified ??= known?.notified ?? null;
    this.members.set(key, member);
  }

  /** Ends a problem. Returns false if it stays active because it is flapping. */
  end(key: string, { status, output, atMs }: ProblemEnd, isFlapping: boolean, now: Now): boolean {
    const member = this.members.get(key)!;
    const resolvedMs = Math.max(atMs, member.alert.sinceMs);
    const wasMissed = this.#wasMissed(member, resolvedMs, now);
    if (wasMissed && this.#number === 0) this.#fire([member, ...this.#ready(now)], now);
    if (this.#number === 0 || (member.notified === null && !wasMissed)) return this.members.delete(key);
    if (isFlapping && this.lane.kind === 'flapping') return false;
    member.alert = { ...member.alert, status, output: output || member.alert.output, resolvedMs };
    this.#recoveries = { firstMs: this.#recoveries?.firstMs ?? now.elapsedMs, lastMs: now.elapsedMs };
    return true;
  }

  /** Notifies the acknowledgement, unless another member still needs attention. */
  acknowledge(by: string, now: Now): void {
    // Alertmanager would take it for a new alert, which lacks the label `flapping`.
    if (this.#number === 0 || (this.lane.kind === 'flapping' && this.traits.refreshMs !== null)) return;
    const known = this.#known();
    if (known.length === 0 || !this.#areSuppressed(known, now)) return;
    this.#notify({ ...draftOf('acknowledged', known), note: by }, now);
  }

  /** Makes the notifications that are due. Returns when it has to run again; null if it can be deleted. */
  run(now: Now): number | null {
    if (this.#hasEnded) return this.#refreshEnd(now);
    const { elapsedMs } = now;
    for (const member of this.#new()) if (member.checkMs <= elapsedMs) this.#hold(member, now);
    // This limits the queue of a receiver that is down.
    const isShared = this.lane.kind === 'overflow' || this.lane.kind === 'outage';
    if (isShared && this.#ports.isWaiting(this)) return elapsedMs + recheckMs;
    if (this.#firingMs(now) <= elapsedMs) this.#fire(this.#ready(now), now);
    const known = this.#known();
    const firingMs = this.#firingMs(now);
    const isOver = this.#number === 0 ? this.members.size === 0 : known.length === 0 && firingMs === never;
    if (isOver) return this.#resolve(now);
    const followUpMs = this.#number > 0 && known.length > 0 ? this.#followUp(known, now) : never;
    return Math.min(
      firingMs,
      followUpMs,
      earliest(this.#new(), ({ checkMs }) => checkMs),
    );
  }

  #where(fits: (member: Member) => boolean): Member[] {
    return [...this.members.values()].filter(fits);
  }

  #new(): Member[] {
    return this.#where(({ isActive, isNew }) => isActive && isNew);
  }

  /** The members that the receiver knows as failing. */
  #known(): Member[] {
    return this.#where(({ isActive, notified }) => isActive && notified !== null);
  }

  /** The members whose recovery has to be notified. */
  #recovered(): Member[] {
    return this.#where(({ isActive, target }) => !isActive && target.resolved);
  }

  /** The members to notify now. A silence may have been added since they were last evaluated. */
  #ready(now: Now): Member[] {
    const members = this.#new();
    for (const member of members) this.#hold(member, now);
    return members.filter((member) => member.isReady(now));
  }

  #hold(member: Member, now: Now): void {
    const suppression = this.#ports.suppressedBy(member.alert, now.wallMs);
    const parent = suppression?.parent;
    if (parent !== undefined) member.parent = parent.name;
    // An outage counts the consequences of a failure too, unless that failure was planned.
    member.hold(this.lane.kind === 'outage' && parent?.isSilenced === false ? null : suppression, now);
  }

  #areSuppressed(members: readonly Member[], { wallMs }: Now): boolean {
    return members.every(({ alert }) => this.#ports.suppressedBy(alert, wallMs) !== null);
  }

  /** The problem lasted long enough, but has ended before its notification, for example while there was no quorum. */
  #wasMissed(member: Member, resolvedMs: number, now: Now): boolean {
    if (member.notified !== null) return false;
    this.#hold(member, now);
    return member.hasLasted(resolvedMs, this.#times.groupWaitMs);
  }

  #firingMs(now: Now): number {
    const readyMs = earliest(this.#new(), (member) => (member.isReady(now) ? member.readyMs : never));
    if (this.#number > 0) return Math.max(readyMs, this.#notifiedMs + this.#times.groupIntervalMs);
    const heldMs = this.#burstMs === null ? 0 : this.#ports.burstHoldsUntilMs(this.#burstMs);
    return Math.max(readyMs + this.#times.groupWaitMs, heldMs);
  }

  #fire(ready: readonly Member[], now: Now): void {
    if (ready.length === 0) return;
    const members = [...new Set([...ready, ...this.#known()])];
    for (const member of ready) member.markNotified();
    this.#notify(this.#firingDraft(members), now);
  }

  #firingDraft(members: readonly Member[]): Draft {
    const { kind, scope } = this.lane;
    const context = causeText({
      parents: members.map(({ parent }) => parent),
      meta: this.#ports.commonMeta(new Set(members.map(({ alert }) => alert.node))),
      isOutage: kind === 'outage',
    });
    const draft = draftOf(kind === 'outage' || kind === 'flapping' ? kind : 'firing', members);
    return { ...draft, ...(scope && { note: scope }), ...(context !== '' && { context }) };
  }

  /** Partial recoveries, repeats and refreshes. Returns when the next one is due. */
  #followUp(known: readonly Member[], now: Now): number {
    const { elapsedMs } = now;
    const isDue = (dueMs: number) => dueMs <= elapsedMs && !this.#ports.isWaiting(this);
    if (isDue(this.#recoveriesMs())) this.#resolvePartly(known, now);
    if (isDue(this.#repeatMs(known)) && !this.#areSuppressed(known, now)) {
      this.#notify({ ...this.#firingDraft(known), kind: 'repeat' }, now);
    }
    if (isDue(this.#refreshMs())) this.#refresh(this.#firingDraft(known), now);
    const nextMs = Math.min(this.#recoveriesMs(), this.#repeatMs(known), this.#refreshMs());
    return nextMs > elapsedMs ? nextMs : elapsedMs + recheckMs;
  }

  #recoveriesMs(): number {
    if (this.#recoveries === null || this.lane.kind === 'flapping') return never;
    const { firstMs, lastMs } = this.#recoveries;
    const { groupIntervalMs } = this.#times;
    return Math.min(lastMs + groupIntervalMs, firstMs + recoveryIntervalsMax * groupIntervalMs);
  }

  #repeatMs(known: readonly Member[]): number {
    if (this.lane.kind === 'flapping') return never;
    return this.#notifiedMs + earliest(known, ({ target }) => target.repeatMs ?? never);
  }

  #refreshMs(): number {
    return this.traits.refreshMs === null ? never : this.#refreshedMs + this.traits.refreshMs;
  }

  /** Without this, one host that stays down would hide the recovery of all others. */
  #resolvePartly(known: readonly Member[], now: Now): void {
    const recovered = this.#recovered();
    this.#recoveries = null;
    for (const [key, { isActive }] of this.members) if (!isActive) this.members.delete(key);
    if (recovered.length === 0) return;
    const context = stillFailingText(known.map(({ alert }) => alert));
    this.#notify({ ...draftOf('partly_resolved', recovered), severity: 'info', context }, now);
  }

  #resolve(now: Now): number | null {
    this.#hasEnded = true;
    const recovered = this.#recovered();
    if (recovered.length === 0) return null;
    this.#notify(draftOf(this.#endKind(), recovered), now);
    return this.#refreshEnd(now);
  }

  #endKind(): NotificationKind {
    return this.lane.kind === 'flapping' ? 'steady' : 'resolved';
  }

  #refreshEnd(now: Now): number | null {
    const { elapsedMs } = now;
    if (this.#refreshMs() <= elapsedMs && !this.#ports.isWaiting(this)) {
      this.#refresh(draftOf(this.#endKind(), this.#recovered()), now);
    }
    if (elapsedMs >= this.#notifiedMs + this.traits.refreshResolvedMs) return null;
    return Math.max(this.#refreshMs(), elapsedMs + recheckMs);
  }

  #refresh(draft: Draft, { elapsedMs }: Now): void {
    this.#refreshedMs = elapsedMs;
    this.#ports.refresh(this, draft);
  }

  #notify(draft: Draft, { elapsedMs }: Now): void {
    this.#number += 1;
    this.#notifiedMs = elapsedMs;
    this.#refreshedMs = elapsedMs;
    this.#ports.notify(this, draft);
  }
}
