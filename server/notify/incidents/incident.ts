/**
 * One incident of one receiver: a problem, or all problems of a group.
 *
 *     problem ──▶ lasts for `delay` ──▶ not silenced ──▶ `group_wait` ──▶ firing ──▶ … repeat … ──▶ resolved
 */
import type { Severity } from '../../../proto/schema/notify.ts';
import { type Alert, alertsMax, type NotificationKind } from '../notification.ts';
import type { SavedIncident } from '../records.ts';
import type { Suppression } from '../suppression/suppression.ts';
import type { Target } from './routing.ts';

/** The time of the cluster for deadlines, and Unix milliseconds for people. */
export interface Now {
  readonly elapsedMs: number;
  readonly wallMs: number;
}

/** A notification that has to be made. */
export interface Draft {
  readonly kind: NotificationKind;
  readonly severity: Severity;
  readonly alerts: readonly Alert[];
  readonly total: number;
  /** See `Notification`. */
  readonly note?: string;
  /** The newest notification again, for a receiver that forgets what it is not told again. */
  readonly isRefresh: boolean;
}

/** See `Receiver`. */
export interface ReceiverTraits {
  readonly name: string;
  /** Null: it forgets nothing. */
  readonly refreshMs: number | null;
  readonly refreshResolvedMs: number;
  readonly ungrouped: boolean;
  /** When more notifications wait, new problems are told together. */
  readonly waitingMax: number;
}

export interface IncidentPorts {
  suppressedBy(alert: Alert & { readonly incident: string }, wallMs: number): Suppression | null;
  /** Whether an earlier notification of this incident waits to be delivered. */
  isWaiting(incident: Incident): boolean;
  /** Called after `incident.number` was raised. */
  notify(incident: Incident, draft: Draft): void;
}

/** A node or check of an incident. */
interface Member {
  alert: Alert;
  severity: Severity;
  /** The worst severity that a notification has told; null before the first. */
  told: Severity | null;
  /** Time of the cluster from which on it may be told. */
  readyMs: number;
  /** Why it was or is not told. */
  hold: { readonly kind: Suppression['kind']; readonly isOver: boolean } | null;
}

/** How often a suppressed problem is checked again. */
const recheckMs = 5_000;
/** After the cause has recovered, what depends on it has this time to recover too. */
const afterCauseMs = 30_000;
/** Length of an output in a notification about one problem, and about many. */
const outputLengthMax = 2_000;
const groupedOutputLengthMax = 200;

export class Incident {
  readonly id: string;
  readonly receiver: string;
  /** The check, node or group; one open incident for each. Notifications of a lane are sent one after the other. */
  readonly lane: string;
  readonly target: Target;
  readonly traits: ReceiverTraits;
  /** By key of the node or check. */
  readonly members = new Map<string, Member>();
  /** Number of the newest notification; 0 before the first. */
  number = 0;
  /** When the newest notification was made, and when it was last sent again, in time of the cluster. */
  #notifiedMs = 0;
  #refreshedMs = 0;
  /** Whether the end was told. */
  #hasEnded = false;
  #isClosed = false;

  constructor(fields: Pick<Incident, 'id' | 'lane' | 'target' | 'traits'>) {
    this.id = fields.id;
    this.receiver = fields.traits.name;
    this.lane = fields.lane;
    this.target = fields.target;
    this.traits = fields.traits;
  }

  /** All problems have ended. */
  get isOver(): boolean {
    return this.#active().length === 0;
  }

  /** There is nothing more to tell. */
  get isClosed(): boolean {
    return this.#isClosed;
  }

  /** Continues what an earlier leader has saved. */
  restore(saved: SavedIncident, keyOf: (alert: Alert) => string, { elapsedMs }: Now): void {
    this.number = saved.number;
    this.#notifiedMs = Math.min(saved.notifiedMs, elapsedMs);
    // The receiver may have forgotten it in the meantime.
    this.#refreshedMs = Number.NEGATIVE_INFINITY;
    for (const member of saved.members) {
      this.members.set(keyOf(member.alert), { ...member, readyMs: elapsedMs, hold: null });
    }
    this.#hasEnded = this.isOver;
  }

  save(): SavedIncident {
    const { id, receiver, lane, number } = this;
    const members = [...this.members.values()].map(({ alert, severity, told }) => ({
      alert,
      severity,
      told,
    }));
    return { id, receiver, lane, number, notifiedMs: this.#notifiedMs, members };
  }

  /** A new problem, or another status of a known one. */
  add(key: string, alert: Alert, severity: Severity, now: Now): void {
    const known = this.members.get(key);
    if (known !== undefined && known.alert.resolvedMs === null) {
      const { sinceMs, offset } = known.alert;
      known.alert = { ...alert, sinceMs, offset };
      known.severity = severity;
      return;
    }
    const ageMs = Math.max(0, now.wallMs - alert.sinceMs);
    const readyMs = now.elapsedMs - ageMs + this.target.delayMs;
    this.members.set(key, { alert, severity, told: null, readyMs, hold: null });
  }

  /** Nobody is told about a problem that was shorter than `delay`, or that was suppressed. */
  end(key: string, { status, output, atMs }: ProblemEnd, now: Now, ports: IncidentPorts): void {
    const member = this.members.get(key);
    if (member === undefined || member.alert.resolvedMs !== null) return;
    const resolvedMs = Math.max(atMs, member.alert.sinceMs);
    if (this.#wasMissed(member, resolvedMs, now, ports)) this.#notify('firing', [member], now, ports);
    if (member.told === null) this.members.delete(key);
    else member.alert = { ...member.alert, status, output: output || member.alert.output, resolvedMs };
  }

  /** Tells who takes care of it, if somebody was told and nothing else is left to do. */
  acknowledge(by: string, now: Now, ports: IncidentPorts): void {
    const known = this.#active().filter(({ told }) => told !== null);
    const isTaken = known.every((member) => this.#suppression(member, now, ports)?.kind === 'acknowledged');
    if (known.length > 0 && isTaken) this.#notify('acknowledged', known, now, ports, by);
  }

  #suppression({ alert }: Member, { wallMs }: Now, ports: IncidentPorts): Suppression | null {
    return ports.suppressedBy({ ...alert, incident: this.id }, wallMs);
  }

  /** Makes the notification that is due. Returns when to look again, in time of the cluster. */
  look(now: Now, ports: IncidentPorts): number {
    const active = this.#active();
    if (active.length === 0) return this.#lookAtEnd(now, ports);
    const { elapsedMs } = now;
    const untold = active.filter(isUntold);
    const ready = untold.filter((member) => member.readyMs <= elapsedMs && !this.#isHeld(member, now, ports));
    const known = active.filter(({ told }) => told !== null);
    const tellMs = ready.length === 0 ? Number.POSITIVE_INFINITY : this.#nextFiringMs(ready);
    if (tellMs <= elapsedMs) {
      this.#notify('firing', [...new Set([...ready, ...known])], now, ports);
    } else if (this.#repeatMs <= elapsedMs && !ports.isWaiting(this)) {
      const isHeld = known.every((member) => this.#suppression(member, now, ports) !== null);
      if (!isHeld) this.#notify('repeat', known, now, ports);
    }
    this.#refresh('firing', known, now, ports);
    const waiting = untold.filter((member) => isUntold(member) && !ready.includes(member));
    const next = Math.min(
      ...waiting.map(({ readyMs }) => readyMs),
      tellMs > elapsedMs ? tellMs : Number.POSITIVE_INFINITY,
      this.#repeatMs,
      this.#refreshDueMs,
    );
    return next <= elapsedMs ? elapsedMs + recheckMs : next;
  }

  get #repeatMs(): number {
    const { repeatMs } = this.target;
    return repeatMs === null || this.number === 0 ? Number.POSITIVE_INFINITY : this.#notifiedMs + repeatMs;
  }

  get #refreshDueMs(): number {
    const { refreshMs } = this.traits;
    return refreshMs === null || this.number === 0 ? Number.POSITIVE_INFINITY : this.#refreshedMs + refreshMs;
  }

  #nextFiringMs(ready: readonly Member[]): number {
    const { groupWaitMs, groupIntervalMs } = this.target;
    if (this.number > 0) return this.#notifiedMs + groupIntervalMs;
    return Math.min(...ready.map(({ readyMs }) => readyMs)) + groupWaitMs;
  }

  #active(): Member[] {
    return [...this.members.values()].filter(({ alert }) => alert.resolvedMs === null);
  }

  /** The problem lasted long enough, but was over before this leader could tell it, for example while there was no quorum. */
  #wasMissed(member: Member, resolvedMs: number, now: Now, ports: IncidentPorts): boolean {
    const { told, hold, alert } = member;
    const { delayMs, groupWaitMs, escalatesAfterMs } = this.target;
    if (told !== null || hold !== null || this.number > 0 || escalatesAfterMs > 0) return false;
    const isLongEnough = resolvedMs - alert.sinceMs >= delayMs + groupWaitMs;
    return isLongEnough && this.#suppression(member, now, ports) === null;
  }

  #isHeld(member: Member, now: Now, ports: IncidentPorts): boolean {
    const { elapsedMs } = now;
    const suppression = this.#suppression(member, now, ports);
    // Somebody has acknowledged the warning, and now it is critical.
    const isWorse = suppression?.kind === 'acknowledged' && member.told !== null;
    if (suppression !== null && !isWorse) {
      member.hold = { kind: suppression.kind, isOver: false };
      member.readyMs = elapsedMs + recheckMs;
      return true;
    }
    const { hold } = member;
    if (hold === null || hold.isOver) return false;
    member.hold = { ...hold, isOver: true };
    const waitMs = Math.max(hold.kind === 'dependency' ? afterCauseMs : 0, this.target.escalatesAfterMs);
    member.readyMs = elapsedMs + waitMs;
    return waitMs > 0;
  }

  #lookAtEnd(now: Now, ports: IncidentPorts): number {
    const members = [...this.members.values()];
    const isTold = this.number > 0 && this.target.resolved;
    if (isTold && !this.#hasEnded) this.#notify('resolved', members, now, ports);
    else if (isTold) this.#refresh('resolved', members, now, ports);
    this.#hasEnded = true;
    this.#isClosed = !isTold || now.elapsedMs >= this.#notifiedMs + this.traits.refreshResolvedMs;
    return this.#isClosed
      ? Number.POSITIVE_INFINITY
      : Math.max(this.#refreshDueMs, now.elapsedMs + recheckMs);
  }

  /** Sends the newest notification again, to a receiver that forgets it. */
  #refresh(
    kind: NotificationKind,
    members: readonly Member[],
    { elapsedMs }: Now,
    ports: IncidentPorts,
  ): void {
    if (this.#refreshDueMs > elapsedMs || members.length === 0 || ports.isWaiting(this)) return;
    this.#refreshedMs = elapsedMs;
    ports.notify(this, { ...draftOf(kind, members), isRefresh: true });
  }

  #notify(
    kind: NotificationKind,
    members: readonly Member[],
    { elapsedMs }: Now,
    ports: IncidentPorts,
    note?: string,
  ): void {
    for (const member of members) member.told = member.told === 'critical' ? 'critical' : member.severity;
    this.number += 1;
    this.#notifiedMs = elapsedMs;
    this.#refreshedMs = elapsedMs;
    ports.notify(this, { ...draftOf(kind, members), ...(note !== undefined && { note }) });
  }
}

export interface ProblemEnd {
  /** '' when the node or check no longer exists. */
  readonly status: string;
  readonly output: string;
  /** Unix milliseconds. */
  readonly atMs: number;
}

/** Not mentioned yet, or worse since. */
function isUntold({ told, severity }: Member): boolean {
  return told === null || (told === 'warning' && severity === 'critical');
}

function draftOf(kind: NotificationKind, members: readonly Member[]): Draft {
  const lengthMax = members.length === 1 ? outputLengthMax : groupedOutputLengthMax;
  const alerts = members
    .slice(0, alertsMax)
    .map(({ alert }) => ({ ...alert, output: alert.output.slice(0, lengthMax) }));
  // Not that of the catalog: all notifications about a problem that did not become worse have the same severity.
  const severity = members.some(({ told }) => told === 'critical') ? 'critical' : 'warning';
  return { kind, severity, alerts, total: members.length, isRefresh: false };
}
