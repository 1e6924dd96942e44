/**
 * The open incidents of all receivers. Only those that were told are saved: a new leader finds the other problems in the catalog.
 */

import type { Alert } from '../notification.ts';
import type { SavedIncident } from '../records.ts';
import { Incident, type IncidentPorts, type Now, type ProblemEnd, type ReceiverTraits } from './incident.ts';
import { groupOf, type Routing, type Subject, type Target } from './routing.ts';
import { type Problem, severityOf, type Transition } from './transitions.ts';

export interface IncidentsPorts extends IncidentPorts {
  readonly routing: Routing;
  /** The beginning of all incident ids, so that those of another event log differ. */
  readonly idPrefix: string;
  describe(node: string, service: string, check: string): Subject;
  traits(receiver: string): ReceiverTraits;
  /** Whether so many notifications wait for the receiver that new problems should be told together. */
  isOverloaded(receiver: string): boolean;
  /** The incident is over, and its last notification was made. */
  forget(incident: Incident): void;
}

/** The open incidents of one receiver, by node or check, and by lane. */
interface ReceiverIncidents {
  readonly byMember: Map<string, Incident>;
  readonly byLane: Map<string, Incident>;
}

/** The lane for all problems that start while a receiver is overloaded. */
const overflowLane = '*';
const overflow = { group: [], groupWaitMs: 0, groupIntervalMs: 60_000 } as const;

export class Incidents {
  readonly #ports: IncidentsPorts;
  readonly #receivers = new Map<string, ReceiverIncidents>();
  readonly #changed = new Set<Incident>();
  #dueMs = Number.POSITIVE_INFINITY;

  constructor(ports: IncidentsPorts) {
    this.#ports = ports;
  }

  /** When `run` has to be called, in time of the cluster. */
  get dueMs(): number {
    return this.#changed.size > 0 ? 0 : this.#dueMs;
  }

  /** Number of open incidents that the receiver was told about. */
  countOpen(receiver: string): number {
    return [...this.#of(receiver).byLane.values()].filter(({ number, isOver }) => number > 0 && !isOver)
      .length;
  }

  /** The nodes and checks with a problem. */
  problems(): Array<Pick<Alert, 'node' | 'service' | 'check'>> {
    const found = new Map<string, Alert>();
    for (const { byMember } of this.#receivers.values()) {
      for (const [key, { members }] of byMember) {
        const alert = members.get(key)?.alert;
        if (alert?.resolvedMs === null) found.set(key, alert);
      }
    }
    return [...found.values()];
  }

  restore(saved: SavedIncident, now: Now): void {
    const { id, receiver, lane } = saved;
    const { byLane, byMember } = this.#of(receiver);
    const [first] = saved.members;
    const members = saved.members.filter(({ alert }) => !byMember.has(keyOf(alert)));
    if (first === undefined || members.length === 0 || byLane.has(lane)) return;
    const { node, service, check } = first.alert;
    const subject = this.#ports.describe(node, service, check);
    const target = this.#ports.routing.targets(subject, first.severity).get(receiver);
    const incident = this.#open(receiver, lane, id, target ?? noRoute(receiver));
    incident.restore({ ...saved, members }, keyOf, now);
    for (const key of incident.members.keys()) byMember.set(key, incident);
  }

  apply(transition: Transition, now: Now): void {
    if (transition.kind === 'acknowledged') {
      this.#acknowledge(transition, now);
      return;
    }
    const { node } = transition;
    switch (transition.kind) {
      case 'problem':
        this.#onProblem(transition, now);
        return;
      case 'ended':
        this.#endOne({ node, check: transition.check }, transition, now);
        return;
      case 'nodeBack':
        this.#endOne({ node, check: '' }, { status: 'alive', output: '', atMs: transition.atMs }, now);
        return;
      case 'serviceGone': {
        const { service } = transition;
        this.#endAll((alert) => alert.node === node && alert.service === service, transition.atMs, now);
        return;
      }
      case 'nodeGone':
        this.#endAll((alert) => alert.node === node, transition.atMs, now);
    }
  }

  /** Makes the notifications that are due. */
  run(now: Now): void {
    const isDue = this.#dueMs <= now.elapsedMs;
    if (isDue) this.#dueMs = Number.POSITIVE_INFINITY;
    const looked = isDue
      ? [...this.#receivers.values()].flatMap(({ byLane }) => [...byLane.values()])
      : [...this.#changed];
    this.#changed.clear();
    for (const incident of looked) {
      this.#dueMs = Math.min(this.#dueMs, incident.look(now, this.#ports));
      if (incident.isClosed) this.#close(incident);
    }
  }

  #acknowledge(which: Extract<Transition, { kind: 'acknowledged' }>, now: Now): void {
    const key = keyOf(which);
    for (const { byLane } of this.#receivers.values()) {
      for (const incident of byLane.values()) {
        const isMeant = which.incident === '' ? incident.members.has(key) : incident.id === which.incident;
        if (isMeant) incident.acknowledge(which.by, now, this.#ports);
      }
    }
  }

  #onProblem(problem: Problem, now: Now): void {
    const { node, service, check, status, output, atMs, offset, id } = problem;
    const severity = severityOf(status) === 'warning' ? 'warning' : 'critical';
    const subject = this.#ports.describe(node, service, check);
    const labels = { ...subject.labels, datacenter: subject.datacenter };
    const alert: Alert = {
      ...{ node, service, check, name: subject.checkName, status, output, labels, offset },
      sinceMs: atMs,
      resolvedMs: null,
    };
    const key = keyOf(alert);
    const targets = this.#ports.routing.targets(subject, severity);
    for (const [receiver, { byMember }] of this.#receivers) {
      // Now a warning, for example, and the receiver is only told what is critical.
      if (byMember.has(key) && !targets.has(receiver)) this.#end(receiver, key, problem, now);
    }
    for (const [receiver, target] of targets) {
      const { byMember, byLane } = this.#of(receiver);
      const lane = this.#laneOf(key, target, subject, severity);
      const known = byMember.get(key) ?? byLane.get(lane);
      // The end of the last incident is still repeated.
      if (known?.isOver && known.number > 0) this.#close(known);
      const isOpen = known !== undefined && byLane.get(known.lane) === known;
      const incident = isOpen ? known : this.#open(receiver, lane, `${this.#ports.idPrefix}${id}`, target);
      incident.add(key, alert, severity, now);
      byMember.set(key, incident);
      this.#changed.add(incident);
    }
  }

  #laneOf(key: string, target: Target, subject: Subject, severity: 'critical' | 'warning'): string {
    const { receiver, group } = target;
    if (this.#ports.isOverloaded(receiver)) return overflowLane;
    if (group === null || this.#ports.traits(receiver).ungrouped) return key;
    return groupOf(group, subject, severity);
  }

  #open(receiver: string, lane: string, id: string, target: Target): Incident {
    const incident = new Incident({
      ...{ id, lane, traits: this.#ports.traits(receiver) },
      target: lane === overflowLane ? { ...target, ...overflow } : target,
    });
    this.#of(receiver).byLane.set(lane, incident);
    this.#changed.add(incident);
    return incident;
  }

  #endOne(which: Pick<Alert, 'node' | 'check'>, end: ProblemEnd, now: Now): void {
    const key = keyOf(which);
    for (const receiver of this.#receivers.keys()) this.#end(receiver, key, end, now);
  }

  #endAll(isGone: (alert: Alert) => boolean, atMs: number, now: Now): void {
    for (const [receiver, { byMember }] of this.#receivers) {
      for (const [key, { members }] of [...byMember]) {
        const alert = members.get(key)?.alert;
        if (alert !== undefined && isGone(alert))
          this.#end(receiver, key, { status: '', output: '', atMs }, now);
      }
    }
  }

  #end(receiver: string, key: string, end: ProblemEnd, now: Now): void {
    const { byMember } = this.#of(receiver);
    const incident = byMember.get(key);
    if (incident === undefined) return;
    incident.end(key, end, now, this.#ports);
    byMember.delete(key);
    this.#changed.add(incident);
    // Its last notification must be made before the same check can fail again.
    if (!incident.isOver) return;
    this.#dueMs = Math.min(this.#dueMs, incident.look(now, this.#ports));
    if (incident.isClosed) this.#close(incident);
  }

  #close(incident: Incident): void {
    const { byLane } = this.#of(incident.receiver);
    this.#changed.delete(incident);
    if (byLane.get(incident.lane) !== incident) return;
    byLane.delete(incident.lane);
    this.#ports.forget(incident);
  }

  #of(receiver: string): ReceiverIncidents {
    let found = this.#receivers.get(receiver);
    if (found === undefined) {
      found = { byMember: new Map(), byLane: new Map() };
      this.#receivers.set(receiver, found);
    }
    return found;
  }
}

function keyOf({ node, check }: Pick<Alert, 'node' | 'check'>): string {
  return `${encodeURIComponent(node)}/${check}`;
}

/** For an incident that no route selects any more, after a change of the configuration: only its end is told. */
function noRoute(receiver: string): Target {
  const times = { delayMs: 0, groupWaitMs: 0, groupIntervalMs: 0, escalatesAfterMs: 0 };
  return { ...times, receiver, group: null, repeatMs: null, resolved: true };
}
