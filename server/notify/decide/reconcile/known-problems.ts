/**
 * The problems that notifications can be about, by id and by key. Warnings about the rollcall servers
 * themselves are left out. `server/leader/self-monitoring` sends those separately, because they must arrive
 * even if this notification code hangs.
 */
import type { RouteConfig, Severity } from '../../../../proto/schema/notify/config.ts';
import type { Problem } from '../../../../proto/schema/rpc/problems.ts';
import { listedProblem } from '../../../state/fsm/problems/list.ts';
import { isStarting } from '../../../state/fsm/problems/start-period.ts';
import type { ProblemRow } from '../../../state/fsm/problems/state.ts';
import type { State } from '../../../state/fsm/state.ts';
import type { Now } from '../../now.ts';
import { registeredSubjects } from '../routing/instance-subjects.ts';
import type { Subject } from '../routing/route-match.ts';
import { differentlyRouted, type Recipient, recipientsOf } from '../routing/routing.ts';
import { MultiMap } from './multi-map.ts';

/** A problem as the state machine stores it, or a copy of a problem, whose durations do not grow. */
export type StoredProblem = ProblemRow | Problem;

interface Entry extends Record<Severity, readonly Recipient[] | null> {
  readonly stored: StoredProblem;
}

export class KnownProblems {
  readonly #byId = new Map<string, Entry>();
  /** The results of `routedInstances`, by problem id. */
  readonly #instances = new Map<string, { version: string; subjects: readonly Subject[] }>();
  readonly #byKey = new Map<string, readonly StoredProblem[]>();
  /**
   * Failed starts by service name: the problems of checks that were deregistered while they were still in
   * their start period (the grace time of a new check).
   */
  readonly failedStarts = new MultiMap<StoredProblem>();
  /** The problems of nodes. */
  readonly ofNodes = new Set<StoredProblem>();

  get(id: string): StoredProblem | undefined {
    return this.#byId.get(id)?.stored;
  }

  /** Returns the problems of one node, check or service, oldest first. */
  withKey(key: string): readonly StoredProblem[] {
    return this.#byKey.get(key) ?? [];
  }

  *values(): Iterable<StoredProblem> {
    for (const { stored } of this.#byId.values()) yield stored;
  }

  set(stored: StoredProblem): void {
    const old = this.#byId.get(stored.id);
    const subject = storedSubjectOf(stored);
    const kept = old !== undefined && storedSubjectOf(old.stored) === subject ? old : undefined;
    if (old !== undefined) this.#unlist(old.stored);
    this.#byId.set(stored.id, { stored, warning: kept?.warning ?? null, critical: kept?.critical ?? null });
    const others = this.#byKey.get(stored.key);
    this.#byKey.set(stored.key, others === undefined ? [stored] : [...others, stored].sort(oldestFirst));
    if (isFailedStart(stored)) this.failedStarts.add(subject.serviceName, stored);
    if (subject.node !== '' && subject.check === '') this.ofNodes.add(stored);
  }

  delete(stored: StoredProblem): void {
    this.#byId.delete(stored.id);
    this.#instances.delete(stored.id);
    this.#unlist(stored);
  }

  /**
   * Returns the result of `recipientsOf`, which is remembered until the names or labels of the problem
   * change.
   */
  recipients(
    routes: readonly RouteConfig[],
    problem: Problem & Subject,
    severity: Severity,
  ): readonly Recipient[] {
    const entry = this.#byId.get(problem.id);
    // The site and the `receivers` of a target can change while its problem stays the same.
    if (entry === undefined || problem.site !== undefined || problem.receivers !== undefined)
      return recipientsOf(routes, problem, severity);
    entry[severity] ??= recipientsOf(routes, problem, severity);
    return entry[severity];
  }

  /**
   * Returns the registered instances of a service that match different routes. The result is remembered, so
   * that a change of health does not compare thousands of instances with the routes again.
   */
  routedInstances(
    routes: readonly RouteConfig[],
    state: Readonly<State>,
    problem: Problem,
  ): readonly Subject[] {
    const version = JSON.stringify([
      state.catalog.instanceLabels.version(problem.serviceName),
      problem.nodes,
    ]);
    const known = this.#instances.get(problem.id);
    if (known?.version === version) return known.subjects;
    const subjects = differentlyRouted(routes, registeredSubjects(state, problem));
    if (this.#byId.has(problem.id)) this.#instances.set(problem.id, { version, subjects });
    return subjects;
  }

  #unlist(stored: StoredProblem): void {
    const others = this.withKey(stored.key).filter((each) => each !== stored);
    if (others.length === 0) this.#byKey.delete(stored.key);
    else this.#byKey.set(stored.key, others);
    this.failedStarts.delete(storedSubjectOf(stored).serviceName, stored);
    this.ofNodes.delete(stored);
  }
}

export function isRow(stored: StoredProblem): stored is ProblemRow {
  return 'subject' in stored;
}

export function storedSubjectOf(stored: StoredProblem): ProblemRow['subject'] {
  return isRow(stored) ? stored.subject : stored;
}

/** Returns the problem with its durations up to `now`. */
export function problemAt(state: Readonly<State>, stored: StoredProblem, now: Now): Problem {
  return isRow(stored) ? listedProblem(state, stored, now) : stored;
}

export function isFailedStart(stored: StoredProblem): boolean {
  if (stored.paused !== 'deregistered' && stored.ended?.status !== '') return false;
  return storedSubjectOf(stored).check !== '' && (isRow(stored) ? isStarting(stored) : stored.isStarting);
}

/**
 * Sorts problems by their first event. One event can begin the problems of a check and of several services.
 */
export function oldestFirst(a: StoredProblem, b: StoredProblem): number {
  return a.offset - b.offset || a.causes.length - b.causes.length || (a.id < b.id ? -1 : 1);
}
