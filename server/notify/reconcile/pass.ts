/**
 * Holds the inputs, caches and intermediate results of one call of `reconcile`, the function that decides which
 * notifications to send.
 */
import type { Severity } from '../../../proto/schema/notify/settings.ts';
import type { Problem } from '../../../proto/schema/rpc/problems.ts';
import type { Incident, Member } from '../../fsm/tables/notify.ts';
import { earliest, type Now, never } from '../now.ts';
import { activeRecipient, defaultDelayMs, type Recipient, recipientsOf } from '../routing.ts';
import { type Flap, lastingMs, updateFlap } from '../suppression/flapping.ts';
import { acknowledgedBy, type Suppression, suppressionOf } from '../suppression/suppression.ts';
import type { NewNotice, Notified, Progress, ReconcileInput } from './types.ts';

export interface Membership {
  readonly incident: Incident;
  readonly member: Member;
}

export class Pass {
  readonly input: ReconcileInput;
  readonly now: Now;
  readonly before: Notified;
  /**
   * The problems by id, oldest first. Problems that have ended and need no further notification are left out.
   */
  readonly problems: ReadonlyMap<string, Problem>;
  /**
   * The newest problem of each node, check or service, by problem key. An open problem takes precedence over ended
   * ones.
   */
  readonly newest = new Map<string, Problem>();
  readonly progress = new Map<string, Progress>();
  readonly flap: Map<string, Flap>;
  readonly notices: NewNotice[] = [];
  readonly refreshes: NewNotice[] = [];
  dueClusterMs = never;
  readonly #memberships: ReadonlyMap<string, readonly Membership[]>;
  readonly #recipients = {
    warning: new Map<Problem, Recipient[]>(),
    critical: new Map<Problem, Recipient[]>(),
  };
  readonly #suppressions = new Map<Problem, Suppression | null>();
  /**
   * Failed starts by service name: the problems of checks that were deregistered while they were still in their start
   * period (the grace time of a new check).
   */
  readonly #failedStarts: ReadonlyMap<string, readonly Problem[]>;

  constructor(input: ReconcileInput, before: Notified) {
    this.input = input;
    this.now = input.now;
    this.before = before;
    const kept = [...before.progress.values()].flatMap(({ ended }) => ended ?? []);
    // Leave out warnings about the rollcall servers themselves. `server/self-monitoring` sends those separately,
    // because they must arrive even if this notification code hangs.
    const all = [...kept, ...input.problems].filter(({ kind }) => kind !== 'server');
    const relevant = relevantProblems(all, input, before).sort((a, b) => a.offset - b.offset);
    this.problems = new Map(relevant.map((each) => [each.id, each]));
    for (const problem of this.problems.values()) {
      if (this.newest.get(problem.key)?.ended !== null) this.newest.set(problem.key, problem);
    }
    this.#failedStarts = groupBy(all.filter(isFailedStart), ({ serviceName }) => serviceName);
    this.flap = new Map([...before.flap].filter(([, flap]) => updateFlap(flap, this.now.clusterMs, false)));
    this.#memberships = membershipsOf(before.incident.values());
  }

  /**
   * Whether the cluster time `atClusterMs` has been reached. If not, also schedules the next call of `reconcile` for no later
   * than that time.
   */
  hasReached(atClusterMs: number): boolean {
    if (atClusterMs <= this.now.clusterMs) return true;
    this.dueClusterMs = Math.min(this.dueClusterMs, atClusterMs);
    return false;
  }

  recipients(problem: Problem, severity = problem.severity): readonly Recipient[] {
    const known = this.#recipients[severity];
    if (!known.has(problem)) known.set(problem, recipientsOf(this.input.config.routes, problem, severity));
    return known.get(problem)!;
  }

  recipient(problem: Problem, receiver: string, severity?: Severity): Recipient | undefined {
    return activeRecipient(this.recipients(problem, severity), receiver, this.now.wallMs);
  }

  /**
   * Returns the open incidents, of all receivers, that contain the problem's node, check or service, each together with
   * its entry in the incident. The result shows the state before this call of `reconcile`.
   */
  memberships({ key }: Problem): readonly Membership[] {
    return this.#memberships.get(key) ?? [];
  }

  causes({ causes }: Problem): Problem[] {
    return causes.flatMap((key) => this.newest.get(key) ?? []);
  }

  suppression(problem: Problem): Suppression | null {
    if (!this.#suppressions.has(problem)) {
      const found =
        suppressionOf(this.input.state, problem, this.now.wallMs) ?? this.#suppressionOfCauses(problem);
      this.#suppressions.set(problem, found);
    }
    return this.#suppressions.get(problem)!;
  }

  /**
   * Returns why the problem of a whole service is suppressed through its causes, or null. The service is
   * suppressed if all check and node failures that keep it down are suppressed, for example by a silence. The
   * start period of a new instance does not count as a suppression if an earlier instance already failed to
   * start, because a crash loop would otherwise never be notified.
   */
  #suppressionOfCauses(problem: Problem): Suppression | null {
    if (problem.causes.length === 0) return null;
    const failedWallMs = earliest(
      this.#failedStarts.get(problem.serviceName) ?? [],
      ({ sinceWallMs, failingMs }) =>
        sinceWallMs >= problem.sinceWallMs - defaultDelayMs ? sinceWallMs + failingMs : never,
    );
    const all = this.causes(problem).map((cause) => {
      const found = this.suppression(cause);
      return found?.kind === 'start_period' && cause.sinceWallMs > failedWallMs ? null : found;
    });
    return all.includes(null) ? null : (all[0] ?? null);
  }

  /**
   * Returns who has acknowledged the problem, or null. The problem of a whole service also counts as acknowledged when
   * all the check and node failures that cause it are acknowledged.
   */
  acknowledgedBy(problem: Problem): string | null {
    const isLasting = ({ current, changedClusterMs }: Member) =>
      current !== null && this.hasReached(changedClusterMs + lastingMs);
    const by = (each: Problem) => acknowledgedBy(this.input.state, each, this.memberships(each), isLasting);
    const inherited = this.causes(problem).map(by);
    return by(problem) ?? (inherited.includes(null) ? null : (inherited[0] ?? null));
  }

  /**
   * Records a failure or recovery for flap detection, at most once per call of `reconcile`. Returns whether the node,
   * check or service is now flapping for this receiver.
   */
  countChange(receiver: string, key: string): boolean {
    const name = `${receiver}/${key}`;
    // First account for the quiet time since the last change, in which the flapping may have ended.
    const before = updateFlap(this.before.flap.get(name) ?? null, this.now.clusterMs, false);
    const flap = updateFlap(before, this.now.clusterMs, true)!;
    this.flap.set(name, flap);
    return flap.flapping;
  }
}

/**
 * Filters out the problems that have ended and need no further notification. In a large cluster nearly all
 * stored problems are of that kind, and sorting and indexing them would take most of the time of `reconcile`.
 */
function relevantProblems(
  all: readonly Problem[],
  { previous }: ReconcileInput,
  before: Notified,
): Problem[] {
  const members = [...before.incident.values()].flatMap((incident) => incident.members);
  const ids = new Set([...before.progress.keys(), ...members.map(({ problem }) => problem)]);
  const keys = new Set(members.map(({ key }) => key));
  for (const { id, key, causes, ended, severityOffset } of all) {
    if (ended !== null && severityOffset <= previous.offset && !ids.has(id)) continue;
    keys.add(key);
    for (const cause of causes) keys.add(cause);
  }
  return all.filter(({ key }) => keys.has(key));
}

function isFailedStart({ kind, isStarting, paused, ended }: Problem): boolean {
  return kind === 'check' && isStarting && (paused === 'deregistered' || ended?.status === '');
}

/**
 * Maps the key of each node, check or service to the open incidents that contain it. There can be two such incidents
 * for one receiver, if a problem was first notified on its own and later as part of an outage.
 */
export function membershipsOf(incidents: Iterable<Incident>): Map<string, Membership[]> {
  const open = [...incidents].filter(({ hasEnded }) => !hasEnded);
  const all = open.flatMap((incident) => incident.members.map((member) => ({ incident, member })));
  return groupBy(all, ({ member }) => member.key);
}

/** Replaces `Map.groupBy`, which needs Node.js 21. */
export function groupBy<T, Key>(items: Iterable<T>, keyOf: (item: T) => Key): Map<Key, T[]> {
  const groups = new Map<Key, T[]>();
  for (const item of items) {
    const key = keyOf(item);
    if (groups.has(key)) groups.get(key)!.push(item);
    else groups.set(key, [item]);
  }
  return groups;
}
