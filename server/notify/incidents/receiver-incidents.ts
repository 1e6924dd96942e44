/** The open incidents of one receiver: decides which incident a problem belongs to, and runs those that are due. */

import type { SavedIncident, SavedMember } from '../../fsm/tables/notify.ts';
import type { Outage } from '../../fsm/tables/outages.ts';
import type { Alert } from '../notification.ts';
import { Incident, type IncidentPorts, type ProblemEnd, type ReceiverTraits } from './incident.ts';
import { type Lane, overflowLane } from './lane.ts';
import { Member, type MemberFields } from './member.ts';
import { earliest, type Now, never } from './now.ts';
import { groupOf, type Subject, type Target } from './routing.ts';
import { keyOf } from './transitions.ts';

export interface ReceiverIncidentsPorts extends IncidentPorts {
  incidentId(problemId: string, lane: Lane): string;
  isOverloaded(receiver: string): boolean;
  /** The incident has made its last notification. */
  forget(incident: Incident): void;
  /** The problem needs a new incident, if it is still open. */
  routeAgain(key: string, now: Now): void;
}

/** A problem that a route sends to this receiver. */
export interface RoutedProblem extends MemberFields {
  readonly id: string;
  readonly subject: Subject;
  readonly outage: Outage | null;
  readonly isFlapping: boolean;
  readonly isInBurst: boolean;
}

export class ReceiverIncidents {
  readonly #traits: ReceiverTraits;
  readonly #ports: ReceiverIncidentsPorts;
  readonly #byLane = new Map<string, Incident>();
  /** Active members only. A problem that was notified before its outage was detected is in two incidents. */
  readonly #byMember = new Map<string, readonly Incident[]>();
  /** All incidents, and when each has to run. */
  readonly #deadlines = new Map<Incident, number>();
  readonly #changed = new Set<Incident>();
  #dueMs = never;

  constructor(traits: ReceiverTraits, ports: ReceiverIncidentsPorts) {
    this.#traits = traits;
    this.#ports = ports;
  }

  /** When `run` has to be called, in cluster time. */
  get dueMs(): number {
    return this.#changed.size > 0 ? 0 : this.#dueMs;
  }

  /** The incidents that were notified and have not ended. */
  open(): Incident[] {
    return [...this.#deadlines.keys()].filter(({ number, hasEnded }) => number > 0 && !hasEnded);
  }

  containing(key: string): readonly Incident[] {
    return this.#byMember.get(key) ?? [];
  }

  /** The active members of all incidents, or of those of one kind. */
  *alerts(kind?: Lane['kind']): Generator<Alert> {
    for (const [key, incidents] of this.#byMember) {
      const incident = incidents.find(({ lane }) => kind === undefined || lane.kind === kind);
      if (incident !== undefined) yield incident.members.get(key)!.alert;
    }
  }

  restore(saved: SavedIncident, targetOf: (member: SavedMember) => Target, now: Now): void {
    const members = saved.members.map((each) => new Member({ ...each, target: targetOf(each) }, now));
    const lane = { name: saved.lane, kind: saved.kind, scope: saved.scope };
    const incident = this.#open(saved.id, lane, members[0]!.target, null);
    for (const member of members) {
      member.markNotified();
      this.#join(incident, member);
    }
    incident.restore(saved, now);
  }

  /** Adds a problem, updates its status, or moves it into an outage that has begun. */
  add(problem: RoutedProblem, now: Now): void {
    const key = keyOf(problem.alert);
    const member = new Member(problem, now);
    const present = this.containing(key);
    for (const incident of present) this.#join(incident, member);
    const lane = this.#laneOf(problem);
    const joinsOutage = lane.kind === 'outage' && !present.some((each) => each.lane.kind === 'outage');
    if (present.length > 0 && !joinsOutage) return;
    for (const incident of present) {
      const { notified } = incident.members.get(key)!;
      if (notified === null) this.#withdraw(incident, key);
      // A check that has failed again during a silence must not be listed in the outage.
      else if (!problem.isMarked) member.markNotified();
    }
    this.#join(this.#incidentIn(lane, problem, now), member);
  }

  end(key: string, end: ProblemEnd, isFlapping: boolean, now: Now): void {
    for (const incident of this.containing(key)) this.#end(incident, key, end, isFlapping, now);
  }

  /** The node or check has stopped flapping. */
  endFlapping(key: string, end: ProblemEnd, now: Now): void {
    for (const incident of this.containing(key).filter(({ lane }) => lane.kind === 'flapping')) {
      if (incident.members.get(key)!.notified === null) this.#withdraw(incident, key);
      else this.#end(incident, key, end, false, now);
    }
  }

  /** Makes the notifications that are due. */
  run(now: Now): void {
    const isDue = this.#dueMs <= now.elapsedMs;
    for (const [incident, dueMs] of isDue ? this.#deadlines : []) {
      if (dueMs <= now.elapsedMs) this.#changed.add(incident);
    }
    for (const incident of this.#changed) this.#run(incident, now);
    if (isDue) this.#dueMs = earliest(this.#deadlines.values(), (dueMs) => dueMs);
  }

  #laneOf({ alert, severity, subject, target, outage, isFlapping, isInBurst }: RoutedProblem): Lane {
    const { name: receiver, ungrouped, isForPeople } = this.#traits;
    if (this.#ports.isOverloaded(receiver)) return overflowLane;
    if (outage !== null && !ungrouped)
      return { name: `outage ${outage.offset}`, kind: 'outage', scope: outage.scope };
    const group = ungrouped ? null : target.group;
    if (isInBurst && isForPeople && group === null) return overflowLane;
    const name = group === null ? keyOf(alert) : groupOf(group, subject, severity);
    // A single check keeps its lane, so that `steady` arrives before its next `firing`.
    if (isFlapping && target.flapping)
      return { name: group === null ? name : `flapping ${name}`, kind: 'flapping' };
    return { name, kind: group === null ? 'single' : 'group' };
  }

  #incidentIn(lane: Lane, { id, target, isInBurst }: RoutedProblem, now: Now): Incident {
    const known = this.#byLane.get(lane.name);
    if (known?.hasEnded === false && known.members.size > 0) return known;
    // Its end must not be refreshed over the new problem.
    if (known !== undefined) this.#delete(known);
    const burstMs = isInBurst && !this.#traits.ungrouped ? now.elapsedMs : null;
    return this.#open(this.#ports.incidentId(id, lane), lane, target, burstMs);
  }

  #open(id: string, lane: Lane, target: Target, burstMs: number | null): Incident {
    const incident = new Incident({ id, lane, target, burstMs, traits: this.#traits }, this.#ports);
    this.#byLane.set(lane.name, incident);
    this.#deadlines.set(incident, never);
    return incident;
  }

  #join(incident: Incident, member: Member): void {
    const key = keyOf(member.alert);
    const present = this.containing(key);
    incident.add(key, member);
    if (member.isActive && !present.includes(incident)) this.#byMember.set(key, [...present, incident]);
    this.#changed.add(incident);
  }

  #end(incident: Incident, key: string, end: ProblemEnd, isFlapping: boolean, now: Now): void {
    if (incident.end(key, end, isFlapping, now)) this.#unlink(incident, key);
    // Its last notification must be made before the same check can fail again.
    if (!incident.hasActiveMembers) this.#run(incident, now);
  }

  /** Removes a member that was not notified. */
  #withdraw(incident: Incident, key: string): void {
    incident.members.delete(key);
    this.#unlink(incident, key);
  }

  #unlink(incident: Incident, key: string): void {
    const others = this.containing(key).filter((other) => other !== incident);
    if (others.length > 0) this.#byMember.set(key, others);
    else this.#byMember.delete(key);
    this.#changed.add(incident);
  }

  #run(incident: Incident, now: Now): void {
    const dueMs = incident.run(now);
    const waiting = incident.hasEnded ? [...incident.members].filter(([, { isActive }]) => isActive) : [];
    for (const [key] of waiting) this.#withdraw(incident, key);
    this.#changed.delete(incident);
    if (dueMs === null) this.#delete(incident);
    else this.#deadlines.set(incident, dueMs);
    this.#dueMs = Math.min(this.#dueMs, dueMs ?? never);
    for (const [key] of waiting) this.#ports.routeAgain(key, now);
  }

  #delete(incident: Incident): void {
    this.#changed.delete(incident);
    this.#deadlines.delete(incident);
    if (this.#byLane.get(incident.lane.name) === incident) this.#byLane.delete(incident.lane.name);
    this.#ports.forget(incident);
  }
}
