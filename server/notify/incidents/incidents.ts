/** Keeps track of the open problems, and routes them to the incidents of each receiver. */
import type { NotifyConfig } from '../../../proto/schema/notify/settings.ts';
import type { SavedIncident, SavedMember } from '../../fsm/tables/notify.ts';
import type { HealthView } from '../health-view.ts';
import type { Alert } from '../notification.ts';
import { Burst } from '../suppression/burst.ts';
import type { Incident, ProblemEnd, ReceiverTraits } from './incident.ts';
import { earliest, type Now, never } from './now.ts';
import type { Problems } from './problems.ts';
import { ReceiverIncidents, type ReceiverIncidentsPorts } from './receiver-incidents.ts';
import { noRoute, Routing } from './routing.ts';
import { keyOf, type Problem, severityOf, type Transition } from './transitions.ts';

export interface IncidentsPorts
  extends Pick<
    ReceiverIncidentsPorts,
    'incidentId' | 'isOverloaded' | 'isWaiting' | 'notify' | 'refresh' | 'forget'
  > {
  readonly config: Pick<NotifyConfig, 'routes' | 'outage'>;
  readonly receivers: readonly ReceiverTraits[];
  readonly health: HealthView;
  readonly problems: Problems;
}

type Failing = Pick<Alert, 'node' | 'service' | 'check'>;

/** How often flapping nodes and checks are tested for being steady. */
const flapCheckMs = 30_000;
/** Notified problems stay open for this time after their agent has left, so that its restart does not notify them again. */
const restartMs = 120_000;

export class Incidents {
  readonly #ports: IncidentsPorts;
  readonly #routing: Routing;
  readonly #burst: Burst;
  readonly #receivers: ReadonlyMap<string, ReceiverIncidents>;
  /** By node: when its time for a restart ends, in cluster time. With a new leader, this time begins again. */
  readonly #restarting = new Map<string, number>();
  #flapsDueMs = 0;

  constructor(ports: IncidentsPorts) {
    const { config, health, receivers } = ports;
    this.#ports = ports;
    this.#routing = new Routing(config);
    this.#burst = new Burst(config.outage);
    const shared: ReceiverIncidentsPorts = {
      ...ports,
      commonMeta: health.commonMeta,
      burstHoldsUntilMs: (openedMs) => this.#burst.holdsUntilMs(openedMs),
      routeAgain: (key, now) => this.#route(key, now),
      // An acknowledgement in the incident of one receiver applies to all receivers.
      suppressedBy: (alert, wallMs) => {
        const incidents = this.#notifiedIn(keyOf(alert)).map(({ id }) => id);
        return health.suppressedBy({ ...alert, incidents }, wallMs);
      },
    };
    this.#receivers = new Map(receivers.map((each) => [each.name, new ReceiverIncidents(each, shared)]));
  }

  /** When `run` has to be called, in cluster time. */
  get dueMs(): number {
    const flapsMs = this.#ports.problems.hasRecentChanges ? this.#flapsDueMs : never;
    return Math.min(
      flapsMs,
      earliest(this.#restarting.values(), (dueMs) => dueMs),
      earliest(this.#receivers.values(), ({ dueMs }) => dueMs),
    );
  }

  countOpen(receiver: string): number {
    return this.#receivers.get(receiver)!.open().length;
  }

  /** The nodes and checks that have a problem, or that a receiver knows as failing. */
  failing(fits: (each: Failing) => boolean = () => true): Failing[] {
    const found = new Map<string, Failing>();
    const alerts = [...this.#receivers.values()].map((receiver) => receiver.alerts());
    for (const list of [this.#ports.problems.open.values(), ...alerts]) {
      for (const each of list) if (fits(each)) found.set(keyOf(each), each);
    }
    return [...found.values()];
  }

  /** Continues from the records of an earlier leader. The receivers of the incidents must exist. */
  restore(incidents: readonly SavedIncident[], now: Now): void {
    const { health, problems, config } = this.#ports;
    for (const saved of incidents) {
      const targetOf = ({ alert, severity }: SavedMember) =>
        this.#routing.targets(health.describe(alert), severity).get(saved.receiver) ??
        noRoute(saved.receiver);
      this.#receivers.get(saved.receiver)!.restore(saved, targetOf, now);
    }
    for (const problem of problems.open.values()) {
      if (now.wallMs - problem.atMs <= config.outage.withinMs) this.#countInBurst(problem, now);
    }
    this.#routeAll(now);
  }

  apply(transition: Transition, now: Now): void {
    switch (transition.kind) {
      case 'problem':
        if (this.#ports.health.isAfterLeave(transition)) return;
        if (this.#ports.problems.put(transition, now.wallMs)) this.#countInBurst(transition, now);
        this.#route(keyOf(transition), now);
        return;
      case 'ended':
        this.#end(transition, transition, now);
        return;
      case 'nodeLeft':
        this.#awaitRestart(transition, now);
        return;
      case 'nodeBack':
        // The agent needs some time to register its checks again.
        if (this.#restarting.has(transition.node))
          this.#restarting.set(transition.node, now.elapsedMs + restartMs);
        this.#end({ ...transition, check: '' }, { status: 'alive', output: '', atMs: transition.atMs }, now);
        return;
      case 'serviceGone':
      case 'nodeGone':
        this.#remove(transition, now);
        return;
      case 'outage':
        this.#routeAll(now);
        return;
      case 'acknowledged':
        this.#acknowledge(transition, now);
    }
  }

  /** Makes the notifications that are due. */
  run(now: Now): void {
    if (this.#flapsDueMs <= now.elapsedMs) this.#endFlapping(now);
    for (const [node, dueMs] of this.#restarting) if (dueMs <= now.elapsedMs) this.#endRestart(node, now);
    for (const receiver of this.#receivers.values()) receiver.run(now);
  }

  #countInBurst({ node, check, status, isMarked }: Problem, { elapsedMs }: Now): void {
    if (severityOf(status) === 'critical' && !isMarked) this.#burst.add(node, check, elapsedMs);
    else this.#burst.remove(node, check);
  }

  #routeAll(now: Now): void {
    for (const key of this.#ports.problems.open.keys()) this.#route(key, now);
  }

  #route(key: string, now: Now): void {
    const { health, problems } = this.#ports;
    const problem = problems.open.get(key);
    if (problem === undefined) return;
    const { kind: _, id, atMs, isMarked = false, ...fields } = problem;
    const severity = severityOf(problem.status) === 'warning' ? 'warning' : 'critical';
    const subject = health.describe(problem);
    const labels = { ...subject.labels, datacenter: subject.datacenter };
    const alert = { ...fields, name: subject.checkName, labels, sinceMs: atMs, resolvedMs: null };
    const isFlapping = problems.isFlapping(key, now.wallMs);
    const routed = {
      id,
      alert,
      subject,
      isMarked,
      isFlapping,
      hasParent: health.hasParent(alert),
      outage: health.outageOf(alert),
      isInBurst: this.#burst.isActive(now.elapsedMs),
    };
    const targets = this.#routing.targets(subject, severity);
    for (const [name, receiver] of this.#receivers) {
      const target = targets.get(name);
      if (target !== undefined) receiver.add({ ...routed, severity, target }, now);
      // For example, it is a warning now, and the receiver gets only critical problems.
      else if (receiver.containing(key).some(({ members }) => members.get(key)!.severity !== severity)) {
        receiver.end(key, problem, isFlapping, now);
      }
    }
  }

  #end(which: Pick<Alert, 'node' | 'check'>, end: ProblemEnd, now: Now): void {
    const { problems } = this.#ports;
    const key = keyOf(which);
    problems.end(key, Math.min(end.atMs, now.wallMs));
    this.#burst.remove(which.node, which.check);
    const isFlapping = end.status !== '' && problems.isFlapping(key, now.wallMs);
    for (const receiver of this.#receivers.values()) receiver.end(key, end, isFlapping, now);
  }

  /** A node or a service was deregistered. */
  #remove({ node, service, atMs }: { node: string; service?: string; atMs: number }, now: Now): void {
    const gone = this.failing(
      (each) => each.node === node && (service === undefined || each.service === service),
    );
    for (const each of gone) this.#end(each, { status: '', output: '', atMs }, now);
  }

  #awaitRestart({ node, atMs }: { node: string; atMs: number }, now: Now): void {
    for (const each of this.failing((other) => other.node === node)) {
      const staysOpen = each.check !== '' && this.#notifiedIn(keyOf(each)).length > 0;
      if (staysOpen) this.#restarting.set(node, now.elapsedMs + restartMs);
      else this.#end(each, { status: '', output: '', atMs }, now);
    }
  }

  /** Ends the problems of checks that have not returned. */
  #endRestart(node: string, now: Now): void {
    this.#restarting.delete(node);
    for (const each of this.failing((other) => other.node === node)) {
      const state = this.#ports.health.stateOf(each);
      const isGone = state?.kind === 'nodeLeft' || (state?.kind === 'ended' && state.status === '');
      if (isGone) this.#end(each, { status: '', output: '', atMs: now.wallMs }, now);
    }
  }

  /** A check that is steady and still fails is a new problem for the receiver. */
  #endFlapping(now: Now): void {
    const { problems, health } = this.#ports;
    this.#flapsDueMs = now.elapsedMs + flapCheckMs;
    problems.expire(now.wallMs);
    for (const receiver of this.#receivers.values()) {
      for (const alert of [...receiver.alerts('flapping')]) {
        const key = keyOf(alert);
        if (problems.isFlapping(key, now.wallMs)) continue;
        const state = health.stateOf(alert);
        const { status, output } =
          state !== null && 'status' in state ? state : { status: 'alive', output: '' };
        receiver.endFlapping(key, { status, output, atMs: now.wallMs }, now);
        this.#route(key, now);
      }
    }
  }

  #notifiedIn(key: string): Incident[] {
    return [...this.#receivers.values()]
      .flatMap((receiver) => receiver.containing(key))
      .filter(({ members }) => members.get(key)!.notified !== null);
  }

  #acknowledge(which: Extract<Transition, { kind: 'acknowledged' }>, now: Now): void {
    const named = [...this.#receivers.values()]
      .flatMap((each) => each.open())
      .filter(({ id }) => id === which.incident);
    const keys = which.incident === '' ? [keyOf(which)] : named.flatMap(({ members }) => [...members.keys()]);
    for (const incident of new Set(keys.flatMap((key) => this.#notifiedIn(key))))
      incident.acknowledge(which.by, now);
  }
}
