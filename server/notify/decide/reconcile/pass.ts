import type { Severity } from '../../../../proto/schema/notify/config.ts';
import type { Problem } from '../../../../proto/schema/rpc/problems.ts';
import {
  type Failures,
  type Flap,
  type FlapPhase,
  type FlapSubject,
  failuresInAlerts,
  failuresInRecord,
  flapName,
  phaseOf,
} from '../../../state/fsm/notify/flaps.ts';
import type { ToldAlert } from '../../../state/fsm/notify/incidents.ts';
import type { NewNotification } from '../../../state/fsm/notify/notifications.ts';
import type { ProblemRecord } from '../../../state/fsm/notify/problem-records.ts';
import type { Acknowledgement } from '../../../state/fsm/problems/acknowledgements.ts';
import { type Inputs, inputKinds } from '../../../state/fsm/problems/change-feed.ts';
import { endClusterMsOf } from '../../../state/fsm/problems/start-period.ts';
import { earliest, type Now, never } from '../../now.ts';
import {
  acknowledgementsOf,
  oneForEachPerson,
  sharedByAll,
  stops,
  withoutStopped,
} from '../alerts/acknowledgement.ts';
import type { Suppression } from '../reasons/reason.ts';
import { formerSubjects } from '../routing/instance-subjects.ts';
import { forRoutes, namedReceivers } from '../routing/named-receivers.ts';
import {
  activeRecipient,
  type Recipient,
  selectsInstances,
  serviceRecipientsOf,
} from '../routing/routing.ts';
import type { IncidentIndex, IndexedAlert } from './incident-index.ts';
import { withInherited } from './inherited-recipients.ts';
import { inputOf } from './inputs.ts';
import { isRow, type KnownProblems, problemAt, type StoredProblem } from './known-problems.ts';
import { StepBudget } from './steps.ts';
import type { Notified, ReconcileInput } from './types.ts';

/** The problems, and what the receivers were told before this step. */
export interface Known extends Pick<Notified, 'records' | 'flap'> {
  readonly problems: KnownProblems;
  readonly incidents: IncidentIndex;
}

/** The function of `reasons/list.ts`. The caller passes it in, because the reasons import this file. */
type SuppressionOf = (pass: Pass, problem: Problem) => Suppression | null;

/**
 * After an absence of the servers, the agents connect again within about this time, and in any order. The first
 * one to report a recovery need not have been the first to recover, and another may still report a failure.
 */
const lateReportsMs = 10_000;

export class Pass {
  readonly input: ReconcileInput;
  readonly now: Now;
  readonly before: Known;
  readonly changedRecords = new Map<string, ProblemRecord>();
  readonly changedFlaps = new Map<string, Flap>();
  readonly notifications: NewNotification[] = [];
  readonly refreshes: NewNotification[] = [];
  readonly budget: StepBudget;
  /** Offset of the newest event that the problems in `before` reflect. */
  readonly offset: number;
  /** See `Reconciled.work`. */
  work = 0;
  /** Offset of the newest event at the time when the current key was last evaluated. */
  seenOffset: number;
  /** The inputs that were read for the current key. See `inputs.ts`. */
  readonly inputs = new Set<string>();
  /** The earliest time that `hasReached` was asked about in vain. */
  dueClusterMs = never;
  #lastStartWallMs: number | null = null;
  readonly #problems = new Map<StoredProblem, Problem>();
  readonly #combinedRecipients = new Map<Problem, readonly Recipient[]>();
  readonly #inherited = new Map<Problem, readonly Recipient[]>();
  readonly #suppressions = new Map<Problem, Suppression | null>();
  readonly #suppressionOf: SuppressionOf;
  readonly #read: Inputs = { nodes: new Set(), nodeSettings: new Set(), services: new Set() };

  constructor(input: ReconcileInput, before: Known, suppressionOf: SuppressionOf, budget = new StepBudget()) {
    this.#suppressionOf = suppressionOf;
    this.budget = budget;
    this.input = input;
    this.now = input.now;
    this.before = before;
    this.offset = input.state.events.last;
    this.seenOffset = input.previous.offset;
  }

  /** Forgets what was read so far, before the next key is evaluated or the notifications are created. */
  begin(seenOffset = this.input.previous.offset): void {
    this.seenOffset = seenOffset;
    this.dueClusterMs = never;
    this.inputs.clear();
    // A remembered suppression would hide from the next key which inputs that suppression has.
    this.#suppressions.clear();
    this.#inherited.clear();
  }

  /**
   * Whether the cluster time `atClusterMs` has been reached. If not, the current key, incident or group is
   * looked at again no later than that time.
   */
  hasReached(atClusterMs: number): boolean {
    if (atClusterMs <= this.now.clusterMs) return true;
    this.dueClusterMs = Math.min(this.dueClusterMs, atClusterMs);
    return false;
  }

  problem(id: string): Problem | undefined {
    const stored = this.before.problems.get(id);
    return stored && this.#current(stored);
  }

  /**
   * Returns for how many milliseconds a problem has had its status without a break; 0 if it has ended or is
   * paused.
   */
  unchangedMs(id: string): number {
    const stored = this.before.problems.get(id);
    if (stored?.ended !== null || stored.paused !== '' || !isRow(stored)) return 0;
    return this.now.clusterMs - stored.countedClusterMs;
  }

  /** Returns the problems of one node, check or service, oldest first. */
  problemsWithKey(key: string): Problem[] {
    return this.before.problems.withKey(key).map((stored) => this.#current(stored));
  }

  /**
   * Returns the newest problem of a node, check or service. An open problem takes precedence over ended ones.
   */
  newest(key: string): Problem | undefined {
    const all = this.before.problems.withKey(key);
    const stored = all.find(({ ended }) => ended === null) ?? all.at(-1);
    return stored && this.#current(stored);
  }

  /** Returns when the newest problem began, in Unix milliseconds. This looks at all problems. */
  lastStartWallMs(): number {
    this.#lastStartWallMs ??= -earliest(
      this.before.problems.values(),
      ({ criticalSinceWallMs, sinceWallMs }) => -(criticalSinceWallMs ?? sinceWallMs),
    );
    return this.#lastStartWallMs;
  }

  #current(stored: StoredProblem): Problem {
    const isEndHeld = this.#awaitsReports(stored);
    const problem = this.#problems.getOrInsertComputed(stored, () => {
      const found = problemAt(this.input.state, stored, this.now);
      return isEndHeld ? { ...found, ended: null, paused: 'pending' } : found;
    });
    if (problem.isStarting && isRow(stored)) this.hasReached(endClusterMsOf(stored.start));
    return problem;
  }

  /**
   * Whether a service on several hosts has recovered by a late report, and the other hosts may still correct
   * that. Its problem counts as paused meanwhile, because an event or a notification cannot be changed later.
   */
  #awaitsReports(stored: StoredProblem): boolean {
    if (!isRow(stored) || !stored.isLate || stored.ended?.status !== 'passing') return false;
    if (stored.subject.nodes?.length === 1 || this.input.state.earlierProblems.has(stored.id)) return false;
    return !this.hasReached(stored.countedClusterMs + lateReportsMs);
  }

  record(id: string): ProblemRecord | undefined {
    return this.changedRecords.get(id) ?? this.before.records.get(id);
  }

  /**
   * Returns the `receivers` of the problem's definition. The record keeps them after the definition is
   * removed. The default receivers would otherwise hear of a failure that was not meant for them.
   */
  named(problem: Problem): readonly string[] {
    const named = namedReceivers(this.input.state, problem);
    if (named !== undefined) this.inputs.add(inputOf('definitions', ''));
    const isFailing = problem.ended === null && problem.paused === '';
    return named ?? (isFailing ? [] : (this.before.records.get(problem.id)?.receivers ?? []));
  }

  recipients(problem: Problem, severity = problem.severity): readonly Recipient[] {
    const { routes } = this.input.config;
    const recipients =
      problem.kind === 'service' && selectsInstances(routes)
        ? this.#recipientsOfService(problem)
        : this.#withInherited(problem, severity);
    for (const { route } of recipients)
      if (route.hours !== null) this.inputs.add(inputOf('hours', routes.indexOf(route)));
    if (this.input.state.acknowledgements.size === 0 || severity !== problem.severity) return recipients;
    return withoutStopped(recipients, this.acknowledgements(problem));
  }

  #withInherited(problem: Problem, severity: Severity): readonly Recipient[] {
    const { state, config } = this.input;
    const subject = forRoutes(state, problem, this.named(problem));
    const own = this.before.problems.recipients(config.routes, subject, severity);
    if (severity === 'warning') return own;
    const recipients = this.#inherited.get(problem) ?? withInherited(this, problem, own);
    this.#inherited.set(problem, recipients);
    return recipients;
  }

  #recipientsOfService(problem: Problem): readonly Recipient[] {
    const { state, config } = this.input;
    this.inputs.add(inputOf('services', problem.serviceName));
    const subject = forRoutes(state, problem, this.named(problem));
    const recipients =
      this.#combinedRecipients.get(problem) ??
      serviceRecipientsOf(config.routes, subject, [
        ...this.before.problems.routedInstances(config.routes, state, problem),
        ...formerSubjects(state, problem),
      ]);
    this.#combinedRecipients.set(problem, recipients);
    return recipients;
  }

  recipient(problem: Problem, receiver: string, severity?: Severity): Recipient | undefined {
    return activeRecipient(this.recipients(problem, severity), receiver, this.now.wallMs);
  }

  /**
   * Returns the told alerts of all receivers about the problem's node, check or service, as they were before
   * this step.
   */
  alertsOf({ key }: Problem): readonly IndexedAlert[] {
    return this.before.incidents.alertsOf(key);
  }

  causes({ causes }: Problem): Problem[] {
    for (const key of causes) this.inputs.add(inputOf('key', key));
    return causes.flatMap((key) => this.newest(key) ?? []);
  }

  /** Returns why no receiver is told of the problem now, or null. */
  suppression(problem: Problem): Suppression | null {
    if (!this.#suppressions.has(problem)) this.#suppressions.set(problem, this.#suppressionOf(this, problem));
    return this.#suppressions.get(problem)!;
  }

  /**
   * Notes the problem's node as an input, and for a site also its hosts. Maintenance and parents depend on
   * these.
   */
  noteNodeOf({ node, ended, paused }: Problem): void {
    // A failing check updates its problem when its `depends_on` changes, so the other checks of the node do
    // not matter.
    this.inputs.add(inputOf(ended === null && paused === '' ? 'nodeSettings' : 'nodes', node));
    for (const host of this.input.state.catalog.lookups.nodeSite.nodes(node).keys())
      this.inputs.add(inputOf('nodeSettings', host));
  }

  /** Calls a function that collects the nodes and services that it reads, and notes these as inputs. */
  noteInputs<Result>(readState: (read: Inputs) => Result): Result {
    const read = this.#read;
    const result = readState(read);
    for (const kind of inputKinds) {
      if (read[kind].size === 0) continue;
      for (const name of read[kind]) if (name !== '') this.inputs.add(inputOf(kind, name));
      read[kind].clear();
    }
    return result;
  }

  /**
   * Returns the acknowledgements of the problem, one for each person. The problem of a whole service also
   * counts as acknowledged when all the check and node failures that cause it are acknowledged.
   */
  acknowledgements(problem: Problem): Acknowledgement[] {
    const causes = this.causes(problem);
    if (this.input.state.acknowledgements.size === 0) return [];
    const isFlapping = (told: ToldAlert) => this.flapPhase(told) === 'yes';
    const of = (each: Problem) => acknowledgementsOf(this.input.state, each, this.alertsOf(each), isFlapping);
    // In lists, a check or node has its root as a cause, but is not acknowledged with that root.
    const all = problem.kind === 'service' ? [...of(problem), ...sharedByAll(causes.map(of))] : of(problem);
    return all.length > 1 ? oneForEachPerson(all) : all;
  }

  /** Returns those of the problem's acknowledgements that stop the receiver. */
  acknowledgementsFor(problem: Problem, receiver: string): Acknowledgement[] {
    return this.acknowledgements(problem).filter((given) => this.concerns(given, problem, receiver));
  }

  isAcknowledged(problem: Problem, receiver: string): boolean {
    return this.acknowledgementsFor(problem, receiver).length > 0;
  }

  /** Whether an acknowledgement stops a route that is left to the receiver. See `withoutStopped`. */
  concerns(given: Pick<Acknowledgement, 'receiver'>, problem: Problem, receiver: string): boolean {
    if (given.receiver === undefined || given.receiver === receiver) return true;
    return this.recipients(problem).some((each) => each.receiver === receiver && stops(given, each));
  }

  /** Returns the acknowledgements with a comment that the receiver may read, and has not read in `told`. */
  commentsFor(problem: Problem, receiver: string, told?: ToldAlert): Acknowledgement[] {
    const found = this.acknowledgementsFor(problem, receiver).filter(
      ({ comment, offset }) => comment !== undefined && offset > (told?.commentOffset ?? 0),
    );
    return found.length > 0 && this.isGeneral(receiver) ? found : [];
  }

  /** Whether the receiver may read names. Any other receiver may be a customer's. */
  isGeneral(receiver: string): boolean {
    return this.input.receivers.some((each) => each.name === receiver && each.isGeneral);
  }

  failures({ key, severity }: FlapSubject): Failures | undefined {
    const name = flapName(key, severity);
    const stored = failuresInRecord(this.changedFlaps.get(name) ?? this.before.flap.get(name));
    if (stored !== undefined) return stored;
    const alerts = this.before.incidents.alertsOf(key).map(({ told }) => told);
    return failuresInAlerts(
      alerts.filter((told) => told.severity === severity),
      this.now,
    );
  }

  flapPhase(subject: FlapSubject): FlapPhase {
    return phaseOf(this.failures(subject), (atClusterMs) => this.hasReached(atClusterMs));
  }
}
