/**
 * Compares what each receiver should know, according to the current problems and routes, with what the
 * receiver has been told, and returns the missing notifications. One such comparison is called a pass.
 *
 * The first pass of a `Reconciler` looks at everything, and defines what is right. A later pass must give the
 * same result as the first pass of a new `Reconciler` would, but looks only at what has changed:
 *
 * 1. It evaluates a key (the problems of one node, check or service) if one of its problems, alerts or
 *    inputs has changed, or if its deadline has come. See `inputs.ts`.
 * 2. It tells the pending alerts that have waited long enough. See `incidents/grouping.ts`.
 * 3. It follows up on an incident if one of its alerts was evaluated, or if its deadline has come. See
 *    `incidents/follow-up.ts`.
 *
 * A large pass takes several steps (see `steps.ts`). It takes in changes of the problems only until all keys
 * are evaluated. A change that arrives while the notifications are created is left to the next pass.
 */

import { runAtOnce } from '../../../../proto/runtime/slices/scheduler.ts';
import { failedInSilenceOrMaintenance } from '../../../../proto/schema/problem-json.ts';
import type { Problem } from '../../../../proto/schema/rpc/problems.ts';
import { behind } from '../../../state/fsm/causes/graph.ts';
import { type Flap, hasExpired } from '../../../state/fsm/notify/flaps.ts';
import { type Incident, nameOf, type ToldAlert } from '../../../state/fsm/notify/incidents.ts';
import type { ProblemRecord } from '../../../state/fsm/notify/problem-records.ts';
import { isSameData } from '../../../state/fsm/plain-data.ts';
import type { ProblemChanges } from '../../../state/fsm/problems/change-feed.ts';
import { inputKinds } from '../../../state/fsm/problems/change-feed.ts';
import { allRows, rowWithKey } from '../../../state/fsm/problems/state.ts';
import { type State, tableIndex } from '../../../state/fsm/state.ts';
import { eventLogReceiver } from '../../notification.ts';
import { never } from '../../now.ts';
import { countFailure, noteChanges } from '../alerts/failure-count.ts';
import { type FoundAlerts, findPending, receiversOf } from '../alerts/pending.ts';
import { updatedAlert } from '../alerts/update.ts';
import { fire } from '../incidents/fire.ts';
import { followUp } from '../incidents/follow-up.ts';
import { summaryOf } from '../incidents/follow-up-times.ts';
import { groupsToSend } from '../incidents/grouping.ts';
import { outageCandidates, restOfOutage } from '../incidents/rest-of-outage.ts';
import { suppressionOf } from '../reasons/list.ts';
import { additionTo, alertUpdate, standInOf } from '../subscribers/alert-events.ts';
import { endWithoutProblem } from '../subscribers/event-content.ts';
import { addProblemUpdates } from '../subscribers/problem-events.ts';
import { Deadlines } from './deadlines.ts';
import { IncidentIndex, type IndexedAlert, type IndexedIncident } from './incident-index.ts';
import { AcknowledgementTracker, HoursTracker, inputOf, Readers, SilenceTracker } from './inputs.ts';
import {
  isFailedStart,
  isRow,
  KnownProblems,
  type StoredProblem,
  storedSubjectOf,
} from './known-problems.ts';
import type { MultiMap } from './multi-map.ts';
import { Pass } from './pass.ts';
import { PendingQueue } from './pending-queue.ts';
import { recordOf } from './problem-record.ts';
import { costOfKey, costPerStep, recordCost, StepBudget, type Steps } from './steps.ts';
import type { Notified, ReceiverInput, Reconciled, ReconcileInput, RecordUpdates } from './types.ts';

const minuteMs = 60_000;
/**
 * Interval between passes while a receiver has undelivered notifications. Some notifications are created only
 * after the previous one was delivered.
 */
const sendingMs = 1_000;

type Setup = Pick<ReconcileInput, 'state' | 'config' | 'receivers'>;

interface Receiver extends ReceiverInput {
  readonly queue: PendingQueue;
}

/**
 * The last step of a pass evaluates the keys that changed during the pass, if they are at most this many
 * steps' worth.
 */
const lateStepsMax = 3;

export class Reconciler {
  readonly #receivers: ReadonlyMap<string, Receiver>;
  readonly #problems = new KnownProblems();
  readonly #incidents = new IncidentIndex();
  readonly #records = new Map<string, ProblemRecord>();
  /** In the order of their last change, which is also the order in which they are deleted. */
  readonly #flap = new Map<string, Flap>();
  /** What each key has added to the queues of the receivers. */
  readonly #found = new Map<string, ReadonlyArray<readonly [PendingQueue, FoundAlerts]>>();
  readonly #readers = new Readers();
  readonly #hours: HoursTracker;
  readonly #silences = new SilenceTracker();
  readonly #acknowledgements = new AcknowledgementTracker();
  #outagesIndex = -1;
  #dependentsVersion = 0;
  #appliedRevision = 0;
  readonly #keyDeadlines = new Deadlines<string>();
  readonly #incidentDeadlines = new Deadlines<IndexedIncident>();
  /** The keys that the current pass still has to evaluate, or the next pass if none is running. */
  #keys = new Set<string>();
  /**
   * The keys that have changed since the current pass began. The last step of the pass evaluates all of them.
   */
  readonly #lateKeys = new Set<string>();
  /** Number of late keys that the current pass last moved to further steps. */
  #postponedKeys = Infinity;
  /** The keys whose records the current pass has changed. These records are inputs of the next pass. */
  #nextKeys = new Set<string>();
  /**
   * For the keys that earlier steps of the current pass have evaluated, the offset of the newest event at
   * that time.
   */
  readonly #seenOffsets = new Map<string, number>();
  #toFollowUp = new Set<IndexedIncident>();
  /** The incidents whose follow-up waits until the outbox has sent the notifications of their lane. */
  readonly #behindOutbox = new Set<IndexedIncident>();
  /** The keys whose `alert.*` event may have to list more of what the problem affects. */
  readonly #alertKeys = new Set<string>();
  #updates = noUpdates();
  #work = 0;

  /** `config` and `receivers` must stay the same in all passes. Call `load` before the first pass. */
  constructor({ config, receivers }: Omit<Setup, 'state'>) {
    this.#receivers = new Map(receivers.map((each) => [each.name, { ...each, queue: new PendingQueue() }]));
    this.#hours = new HoursTracker(config.routes);
  }

  /**
   * Continues from what the receivers were told, and from the problems as they are in the first of these
   * steps.
   */
  *load(state: Readonly<State>, notified: Notified): Steps {
    const rows = [...allRows(state)];
    const budget = new StepBudget();
    yield* budget.forEach(rows, costOfRecord, (row) => this.#problems.set(row));
    yield* budget.forEach(notified.records, costOfRecord, ([id, record]) => {
      this.#records.set(id, record);
      if (this.#problems.get(id) === undefined) this.#onDeleted(id);
    });
    const flaps = [...notified.flap].sort(([, a], [, b]) => a.atClusterMs - b.atClusterMs);
    for (const [name, flap] of flaps) this.#flap.set(name, flap);
    for (const { key } of this.#problems.values()) this.#keys.add(key);
    yield* budget.forEach(notified.incident.values(), costOfIncident, (incident) => {
      this.#toFollowUp.add(this.#incidents.put(incident, true, (key) => this.#keys.add(key)));
    });
  }

  /** Adds an incident between two passes. Returns false if its receiver already has it or its alert. */
  adopt(incident: Incident): boolean {
    const isKnown = ({ key }: ToldAlert) =>
      this.#incidents.alertsOf(key).some((each) => each.incident.receiver === incident.receiver);
    if (this.#incidents.get(incident) || incident.alerts.every(isKnown)) return false;
    this.#toFollowUp.add(this.#incidents.put(incident, true, (key) => this.#keys.add(key)));
    return true;
  }

  /** Whether a pass has begun and needs further calls of `advance`. */
  get isInPass(): boolean {
    return this.#seenOffsets.size > 0;
  }

  /**
   * Returns a `Reconciler` that continues from the same records, but looks at everything in its next step. It
   * is needed when the changes since the last step are unknown.
   */
  anew(setup: Setup): Reconciler {
    const next = new Reconciler(setup);
    runAtOnce(next.load(setup.state, this.notified()));
    for (const [key, offset] of this.#seenOffsets) next.#seenOffsets.set(key, offset);
    const { incident, records, flap, subscriberUpdates } = this.#updates;
    for (const each of [...subscriberUpdates, ...next.#updates.subscriberUpdates.splice(0)])
      next.#updates.subscriberUpdates.push(each);
    for (const [name, { before, indexed }] of incident)
      next.#updates.incident.set(name, { before, indexed: indexed && next.#incidents.get(indexed.head)! });
    for (const [id, value] of records)
      if (!next.#updates.records.has(id)) next.#updates.records.set(id, value);
    for (const [name, value] of flap) next.#updates.flap.set(name, value);
    return next;
  }

  /**
   * Makes the next pass look at all open problems, incidents and waiting failures, whether or not a change
   * was reported for them. Unlike `anew`, this keeps the indexes and skips the finished problems. Call it
   * only between two passes.
   */
  reviewAll(state: Readonly<State>): void {
    const review = (stored: StoredProblem) => {
      if (this.#problems.get(stored.id) !== stored) this.#problems.set(stored);
      this.#keys.add(stored.key);
    };
    for (const row of state.problemIndex.open) review(row);
    for (const id of this.#records.keys()) {
      const known = this.#problems.get(id)!;
      review(state.earlierProblems.get(id) ?? rowWithKey(state, known.key) ?? known);
    }
    for (const indexed of this.#incidents.values()) {
      this.#toFollowUp.add(indexed);
      for (const { told } of indexed.entries) this.#keys.add(told.key);
    }
    for (const { queue } of this.#receivers.values())
      for (const lane of queue.lanes.keys()) queue.review(lane);
  }

  /** Returns a copy of what the receivers were told. */
  notified(): Notified {
    const incident = new Map([...this.#incidents.values()].map((each) => [nameOf(each.head), each.incident]));
    return { incident, records: new Map(this.#records), flap: new Map(this.#flap) };
  }

  /**
   * Begins or continues a pass. `changes` is what has changed since the last call. Returns the result of the
   * pass, or null if keys are left for another call. Changes during a pass add a bounded number of calls. The
   * caller must run all returned steps before the next call.
   */
  *advance(input: ReconcileInput, changes: ProblemChanges, costMax = costPerStep): Steps<Reconciled | null> {
    const known = {
      problems: this.#problems,
      incidents: this.#incidents,
      records: this.#records,
      flap: this.#flap,
    };
    const pass = new Pass(input, known, suppressionOf, new StepBudget(costMax));
    this.#findChangedKeys(input, changes, this.isInPass ? this.#lateKeys : this.#keys);
    const keys = this.#takeKeys(input, costMax);
    const isLastCall = this.#keys.size === 0;
    // Read this now, because an outbox can become empty between two steps, after its incidents were looked
    // at.
    const isSending = input.receivers.some(({ outbox }) => outbox.count > 0);
    // This first work of a step never waits, so the keys are evaluated with the state that `changes`
    // describes.
    yield* pass.budget.spend(keys.length);
    if (keys.length > 0) this.#seekOutages();
    const alerts = keys.flatMap((key) => this.#evaluate(pass, key));
    for (const [{ indexed }] of alerts) this.#toFollowUp.add(indexed);
    const incidents = isLastCall ? yield* this.#notify(pass) : [];
    const { dueClusterMs, notifications, refreshes } = pass;
    // Only now store the results, because every rule reads the records as they were before this call.
    for (const [entry, told] of alerts) this.#storeAlert(entry, told);
    yield* pass.budget.forEach(
      incidents,
      ({ incident }) => (incident.receiver === eventLogReceiver ? 1 : costOfIncident(incident)),
      (change) => this.#storeIncident(pass, change),
    );
    yield* pass.budget.forEach(pass.changedRecords, costOfRecord, ([id, record]) =>
      this.#storeRecord(id, record, input.previous.offset),
    );
    if (isLastCall) yield* this.#addToAlerts(pass);
    this.#storeFlaps(pass);
    this.#work += keys.length + pass.work;
    if (!isLastCall) {
      for (const key of keys) this.#seenOffsets.set(key, pass.offset);
      return null;
    }
    // The caller records all results in one step.
    yield* pass.budget.spend((this.#updates.incident.size + this.#updates.records.size) * recordCost);
    const result = {
      updates: this.#updates,
      notifications,
      refreshes,
      work: this.#work,
      dueClusterMs: Math.min(dueClusterMs, this.#dueClusterMs(pass, isSending || refreshes.length > 0)),
    };
    this.#updates = noUpdates();
    this.#work = 0;
    this.#seenOffsets.clear();
    this.#postponedKeys = Infinity;
    this.#keys = this.#nextKeys;
    this.#nextKeys = new Set();
    return result;
  }

  /** Applies `changes` to the index of problems, and adds the keys that must be evaluated again to `keys`. */
  #findChangedKeys({ state, now }: ReconcileInput, changes: ProblemChanges, keys: Set<string>): void {
    for (const [id, row] of changes.rows) {
      const old = this.#problems.get(id);
      if (row === null) this.#onDeleted(id);
      else this.#problems.set(row);
      for (const stored of [old, row]) if (stored) this.#markProblem(stored, keys);
    }
    const inputs = [
      ...inputKinds.flatMap((kind) => [...changes[kind]].map((name) => inputOf(kind, name))),
      ...this.#hours.changedInputs(now.wallMs),
    ];
    // A target can also depend on the host at its address without `depends_on`.
    const version = state.catalog.lookups.dependents.version + state.appliedRevision;
    if (version !== this.#dependentsVersion) {
      inputs.push(inputOf('dependents', 'some'));
      // Most problems have nothing behind them, before and after, and finding that out is cheap.
      for (const key of this.#readers.of(inputOf('dependents', 'none')))
        if (this.#hasDependents(state, key)) keys.add(key);
    }
    this.#dependentsVersion = version;
    if (state.appliedRevision !== this.#appliedRevision) inputs.push(inputOf('definitions', ''));
    this.#appliedRevision = state.appliedRevision;
    for (const input of inputs) this.#markReaders(input, keys);
    for (const key of this.#silences.changedKeys(state, this.#problems, this.#readers, now.wallMs))
      this.#mark(key, keys);
    for (const key of this.#acknowledgements.changedKeys(state, this.#problems, this.#incidents))
      this.#mark(key, keys);
    for (const key of this.#keyDeadlines.takeDue(now.clusterMs)) keys.add(key);
    const outagesIndex = tableIndex(state, 'outages');
    if (outagesIndex === this.#outagesIndex) return;
    this.#outagesIndex = outagesIndex;
    this.#seekOutages();
    for (const { queue } of this.#receivers.values())
      for (const lane of queue.lanes.keys()) queue.review(lane);
  }

  /** That search looks at all open problems, so it is repeated only after a change. */
  #seekOutages(): void {
    for (const { queue } of this.#receivers.values()) queue.outagesClusterMs = -never;
  }

  /**
   * Handles a problem that the state machine no longer has. Its copy takes its place while a notification is
   * outstanding.
   */
  #onDeleted(id: string): void {
    const stored = this.#problems.get(id);
    const copy = this.#records.get(id)?.ended;
    if (stored !== undefined) this.#problems.delete(stored);
    if (copy) this.#problems.set(copy);
    else if (this.#records.delete(id)) {
      this.#updates.records.set(id, null);
      this.#updates.subscriberUpdates.push([endWithoutProblem(`problem ${id}`), `problems/${id}`]);
    }
  }

  #hasDependents(state: Readonly<State>, key: string): boolean {
    return this.#problems.withKey(key).some((stored) => behind(state, storedSubjectOf(stored)).length > 0);
  }

  #mark(key: string, keys: Set<string>): void {
    keys.add(key);
    this.#markReaders(inputOf('key', key), keys);
  }

  #markReaders(input: string, keys: Set<string>): void {
    for (const key of this.#readers.of(input)) keys.add(key);
  }

  #markProblem(stored: StoredProblem, keys: Set<string>): void {
    this.#mark(stored.key, keys);
    if (isFailedStart(stored))
      this.#markReaders(inputOf('failedStarts', storedSubjectOf(stored).serviceName), keys);
  }

  /** Removes the keys for this step from `#keys`, and returns them. */
  #takeKeys({ previous }: ReconcileInput, costMax: number): string[] {
    const keys: string[] = [];
    let visited = 0;
    let cost = 0;
    for (const key of this.#keys) {
      // Skipping a finished key is cheap, but the removal of a node can finish thousands of keys.
      if (cost >= costMax || visited++ * recordCost >= costMax) return keys;
      this.#keys.delete(key);
      if (this.#isFinished(key, previous.offset)) continue;
      keys.push(key);
      cost += costOfKey(key);
    }
    if (this.#lateKeys.size === 0) return keys;
    let lateCost = 0;
    for (const key of this.#lateKeys) lateCost += costOfKey(key);
    // Many late keys get further steps. Their number must halve each time, so that constant changes cannot
    // prolong the pass.
    if (lateCost > lateStepsMax * costMax && this.#lateKeys.size <= this.#postponedKeys / 2) {
      this.#postponedKeys = this.#lateKeys.size;
      this.#keys = new Set(this.#lateKeys);
      this.#lateKeys.clear();
      return keys;
    }
    const all = [...new Set([...keys, ...this.#lateKeys])];
    this.#lateKeys.clear();
    return all;
  }

  /**
   * Whether all problems of the key have ended and left nothing behind. In a large cluster, nearly all keys
   * are like that.
   */
  #isFinished(key: string, seenOffset: number): boolean {
    const isFinished = ({ id, ended, severityOffset }: StoredProblem) =>
      ended !== null && severityOffset <= seenOffset && !this.#records.has(id);
    if (!this.#problems.withKey(key).every(isFinished) || this.#incidents.alertsOf(key).length > 0)
      return false;
    this.#remember(key, [], noInputs, never);
    return true;
  }

  /**
   * Brings the records, the told alerts and the pending alerts of one key up to date. Returns the told alerts
   * in their new state.
   */
  #evaluate(pass: Pass, key: string): Array<[IndexedAlert, ToldAlert]> {
    pass.begin(this.#seenOffsets.get(key));
    noteChanges(pass, key);
    const problems = pass.problemsWithKey(key).filter((problem) => {
      const record = recordOf(pass, problem);
      if (record !== null)
        pass.changedRecords.set(problem.id, addProblemUpdates(pass, problem, record, this.#updates));
      return record !== null;
    });
    const alerts = this.#incidents
      .alertsOf(key)
      .map((entry): [IndexedAlert, ToldAlert] => [entry, this.#updateAlert(pass, entry)]);
    const found = receiversOf(pass, problems, alerts).flatMap((name) => {
      const receiver = this.#receivers.get(name);
      if (receiver === undefined) return [];
      const known = alerts
        .filter(([{ incident }, told]) => incident.receiver === name && told.key === key)
        .map(([{ indexed, incident }, told]) => ({ indexed, incident, told }));
      return [[receiver.queue, findPending(pass, receiver, problems, known)] as const];
    });
    for (const problem of problems) countFailure(pass, problem);
    if (alerts.length > 0) this.#alertKeys.add(key);
    for (const standIn of problems.flatMap((problem) => standInOf(pass, problem) ?? [])) {
      pass.inputs.add(inputOf('heldBy', standIn));
      this.#alertKeys.add(standIn);
    }
    this.#remember(key, found, pass.inputs, pass.dueClusterMs);
    return alerts;
  }

  *#addToAlerts(pass: Pass): Steps {
    for (const key of this.#alertKeys) {
      for (const { indexed } of this.#incidents.alertsOf(key)) {
        if (indexed.head.receiver !== eventLogReceiver) continue;
        yield* pass.budget.spend(1);
        const addition = additionTo(pass, indexed.incident, this.#heldKeys(indexed.incident));
        if (addition !== null)
          this.#updates.subscriberUpdates.push([addition, `incidents/${nameOf(indexed.head)}`]);
      }
    }
    this.#alertKeys.clear();
  }

  #heldKeys({ alerts }: Incident): Iterable<string> {
    return this.#readers.of(inputOf('heldBy', alerts[0]!.key));
  }

  #remember(
    key: string,
    found: ReadonlyArray<readonly [PendingQueue, FoundAlerts]>,
    inputs: ReadonlySet<string>,
    dueClusterMs: number,
  ): void {
    for (const [queue, each] of found) queue.add(each);
    for (const [queue, each] of this.#found.get(key) ?? []) queue.delete(each);
    if (found.length === 0) this.#found.delete(key);
    else this.#found.set(key, found);
    this.#readers.set(key, inputs);
    this.#keyDeadlines.set(key, dueClusterMs);
  }

  #updateAlert(pass: Pass, entry: IndexedAlert): ToldAlert {
    const { indexed, incident, position } = entry;
    const receiver = this.#receivers.get(incident.receiver)!;
    const told = updatedAlert(pass, receiver, incident, entry.told);
    if (told !== entry.told) {
      this.#noteUpdate(indexed);
      indexed.setAlert(position, told);
    }
    const before = indexed.summary;
    indexed.summaries.set(position, summaryOf(pass, incident, told));
    const after = indexed.summary;
    if (waitFields.some((field) => after[field] !== before[field])) receiver.queue.review(incident.lane);
    return told;
  }

  /** Creates the notifications, and returns the changes to the incidents. */
  *#notify(pass: Pass): Steps<IncidentChange[]> {
    pass.begin();
    const changes: IncidentChange[] = [];
    const incidents = this.#incidentsToFollowUp(pass);
    const handled = new Set<IndexedIncident | undefined>();
    let ofOutages: MultiMap<Problem> | undefined;
    for (const receiver of this.#receivers.values()) {
      const fired: Incident[] = [];
      for (const group of yield* groupsToSend(pass, receiver, receiver.queue)) {
        yield* pass.budget.spend(1 + group.pending.length * recordCost);
        if (group.scope !== '') ofOutages ??= yield* outageCandidates(pass);
        const candidates = group.scope === '' ? [] : ofOutages!.get(receiver.name);
        fired.push(...fire(pass, receiver, group, yield* restOfOutage(pass, receiver, group, candidates)));
      }
      for (const incident of fired) {
        handled.add(this.#incidents.get(incident));
        changes.push({ kind: 'fired', incident });
        // Drop an ended incident if a new incident about the same check or group (`lane`) has just been
        // notified. Otherwise the periodic repeat of the old `resolved` notification could resolve the new
        // alert in Alertmanager.
        for (const indexed of this.#incidents.inLane(receiver.name, incident.lane)) {
          if (!indexed.head.hasEnded || handled.has(indexed)) continue;
          handled.add(indexed);
          changes.push({ kind: 'deleted', incident: indexed.incident });
        }
      }
      const { dueClusterMs } = pass;
      for (const indexed of incidents.get(receiver.name) ?? []) {
        if (handled.has(indexed)) continue;
        yield* pass.budget.spend(1);
        changes.push(...this.#followUp(pass, receiver, indexed));
      }
      pass.dueClusterMs = dueClusterMs;
    }
    return changes;
  }

  /** Returns the incidents that may need a follow-up, by receiver. */
  #incidentsToFollowUp(pass: Pass): Map<string, IndexedIncident[]> {
    const incidents = this.#toFollowUp;
    this.#toFollowUp = new Set();
    for (const indexed of this.#incidentDeadlines.takeDue(pass.now.clusterMs)) incidents.add(indexed);
    for (const indexed of this.#behindOutbox) {
      const { receiver, lane } = indexed.head;
      if (!this.#receivers.get(receiver)!.outbox.isWaiting(lane)) incidents.add(indexed);
    }
    pass.work += incidents.size + this.#behindOutbox.size;
    return Map.groupBy(
      [...incidents].sort((a, b) => a.order - b.order),
      ({ head }) => head.receiver,
    );
  }

  #followUp(pass: Pass, receiver: Receiver, indexed: IndexedIncident): IncidentChange[] {
    const { incident } = indexed;
    const refreshCount = pass.refreshes.length;
    pass.dueClusterMs = never;
    const next = followUp(pass, receiver, indexed);
    this.#incidentDeadlines.set(indexed, pass.dueClusterMs);
    if (pass.refreshes.length > refreshCount || receiver.outbox.isWaiting(incident.lane))
      this.#behindOutbox.add(indexed);
    else this.#behindOutbox.delete(indexed);
    if (next === incident) return [];
    return [next === null ? { kind: 'deleted', incident } : { kind: 'changed', incident: next }];
  }

  #noteUpdate(indexed: IndexedIncident): void {
    const name = nameOf(indexed.head);
    if (!this.#updates.incident.has(name))
      this.#updates.incident.set(name, { before: indexed.incident, indexed });
  }

  #storeAlert(entry: IndexedAlert, told: ToldAlert): void {
    if (told === entry.told) return;
    this.#mark(entry.told.key, this.#nextKeys);
    this.#mark(told.key, this.#nextKeys);
    this.#incidents.setAlert(entry, told);
  }

  #storeIncident(pass: Pass, { kind, incident }: IncidentChange): void {
    const name = nameOf(incident);
    const old = this.#incidents.get(incident);
    const before = this.#updates.incident.get(name)?.before ?? old?.incident ?? null;
    const mark = (key: string) => this.#mark(key, this.#nextKeys);
    this.#receivers.get(incident.receiver)!.queue.review(incident.lane);
    // Subscribers are not told of an acknowledgement. After a restore, such an update would also open the
    // alert again.
    const isForSubscribers =
      kind !== 'changed' || incident.alerts[0]?.severity !== old?.incident.alerts[0]?.severity;
    if (incident.receiver === eventLogReceiver && isForSubscribers)
      this.#updates.subscriberUpdates.push([
        alertUpdate(pass, incident, kind === 'deleted', this.#heldKeys(incident)),
        `incidents/${name}`,
      ]);
    if (kind === 'deleted') {
      this.#incidents.delete(old!, mark);
      this.#incidentDeadlines.set(old!, never);
      this.#behindOutbox.delete(old!);
      this.#updates.incident.set(name, { before, indexed: null });
      return;
    }
    const indexed = this.#incidents.put(incident, kind === 'fired', mark);
    this.#toFollowUp.add(indexed);
    this.#updates.incident.set(name, { before, indexed });
  }

  #storeRecord(id: string, record: ProblemRecord, seenOffset: number): void {
    const before = this.#records.get(id);
    const { ended, due, announced } = record;
    // Keep the record of a failure that began after the last pass until the next pass. If this pass is saved
    // only in part, the next leader would otherwise announce that failure again.
    const isFinished =
      ended !== null &&
      due.every(({ isNotified }) => isNotified) &&
      (announced === null || ended.severityOffset <= seenOffset);
    if (!isFinished && isSameData(before, record)) return;
    const stored = this.#problems.get(id)!;
    if (before !== undefined || !isPlainStart(stored, record, seenOffset)) this.#nextKeys.add(stored.key);
    if (isFinished) this.#records.delete(id);
    else this.#records.set(id, record);
    if (!isFinished || before !== undefined) this.#updates.records.set(id, isFinished ? null : record);
    if (!isFinished || isRow(stored)) return;
    this.#problems.delete(stored);
    this.#markProblem(stored, this.#nextKeys);
  }

  #storeFlaps({ changedFlaps, now }: Pass): void {
    for (const [name, flap] of changedFlaps) {
      this.#flap.delete(name);
      this.#flap.set(name, flap);
      this.#updates.flap.set(name, flap);
    }
    for (const [name, flap] of this.#flap) {
      if (!hasExpired(flap, now.clusterMs)) break;
      this.#flap.delete(name);
      this.#updates.flap.set(name, null);
    }
  }

  /** Returns the cluster time at which the next pass must run even if the state does not change. */
  #dueClusterMs({ now, notifications }: Pass, isSending: boolean): number {
    // After a notification, run again at once. The problem may have ended already, in which case its
    // `resolved` notification must follow.
    if (notifications.length > 0) return now.clusterMs;
    return Math.min(
      this.#keyDeadlines.nextClusterMs,
      this.#incidentDeadlines.nextClusterMs,
      now.clusterMs + this.#silences.untilWallMs - now.wallMs,
      // The `hours` of a route can begin or end at each full minute.
      now.clusterMs + (isSending ? sendingMs : minuteMs - (now.wallMs % minuteMs)),
    );
  }
}

interface IncidentChange {
  /** `fired` means that problems were added to a new or existing incident. */
  readonly kind: 'fired' | 'changed' | 'deleted';
  readonly incident: Incident;
}

/** The fields of an incident's summary that decide how long further failures wait to join that incident. */
const waitFields = ['hasCritical', 'hasAcknowledged'] as const;

const noInputs: ReadonlySet<string> = new Set();

/**
 * Whether the first record of a problem says no more than that a critical failure has begun and was
 * announced. The rules conclude from such a record what they have concluded without it, so the next pass need
 * not evaluate its key again. Most failures begin like that.
 */
function isPlainStart(stored: StoredProblem, record: ProblemRecord, seenOffset: number): boolean {
  const { severity, suppressedBy, due, announced } = record;
  const isNew = stored.severityOffset > seenOffset && !failedInSilenceOrMaintenance(stored);
  return isNew && severity === 'critical' && suppressedBy === null && due.length === 0 && announced !== null;
}

function costOfRecord(): number {
  return recordCost;
}

function costOfIncident({ alerts }: Incident): number {
  return (1 + alerts.length) * recordCost;
}

function noUpdates(): RecordUpdates {
  return { incident: new Map(), records: new Map(), flap: new Map(), subscriberUpdates: [] };
}
