/**
 * Decides which notifications to send. It does no I/O and reads no clock: the leader gives it events, the time and the answers of the
 * receivers, writes its records to Raft and sends what it returns.
 *
 *     event ──▶ incident ──▶ notice ──▶ saved in Raft ──▶ sent ──▶ result saved in Raft
 *
 * A notice is saved before it is sent. So the next leader sends the same text with the same key if it does not know whether this
 * one was delivered.
 */

import type { ReceiverStatus } from '../../proto/rpc.ts';
import type { HealthEvent } from '../../proto/schema/event.ts';
import type { NotifyConfig } from '../../proto/schema/notify/settings.ts';
import {
  incidentKey,
  type RecordBatch,
  recordsOf,
  type SavedIncident,
  type SavedRecords,
} from '../fsm/tables/notify.ts';
import type { HealthView } from './health-view.ts';
import type { Draft } from './incidents/draft.ts';
import type { Incident, ReceiverTraits } from './incidents/incident.ts';
import { Incidents } from './incidents/incidents.ts';
import type { Lane } from './incidents/lane.ts';
import type { Now } from './incidents/now.ts';
import { Problems } from './incidents/problems.ts';
import { digestOf, transitionOf } from './incidents/transitions.ts';
import type { DeliveryResult } from './notification.ts';
import { type Attempt, Outbox } from './outbox.ts';
import {
  type FailedNotice,
  type Notice,
  type Position,
  type ReceiverCounts,
  type RecentNotification,
  RecordChanges,
} from './records.ts';

export interface CorePorts {
  readonly config: Pick<NotifyConfig, 'routes' | 'outage'>;
  readonly receivers: readonly ReceiverTraits[];
  readonly logId: string;
  readonly health: HealthView;
  /** A number in [0, 1). */
  random(): number;
}

const recentMax = 100;
const failedMax = 1_000;
/** The position is written with other records, or after this time. */
const savePositionMs = 60_000;

export class NotifyCore {
  readonly #ports: CorePorts;
  readonly #incidents: Incidents;
  readonly #outboxes: ReadonlyMap<string, Outbox>;
  readonly #counts = new Map<string, ReceiverCounts>();
  readonly #failed = new Map<number, FailedNotice>();
  readonly #changes = new RecordChanges();
  readonly #touched = new Set<Incident>();
  /** Sequence of the newest notice that is in Raft. Later ones must not be sent yet. */
  #savedSequence = 0;
  #now: Now = { elapsedMs: 0, wallMs: 0 };
  #position: Position;
  #savedOffset: number;
  #savedMs: number;
  /** Nodes to compare with the catalog; `all` after events were skipped. */
  #toCompare: Set<string> | 'all' | null = 'all';
  #isPositionNew = false;

  constructor(ports: CorePorts, records: SavedRecords, now: Now) {
    this.#ports = ports;
    this.#now = now;
    this.#position = (records.get('position') as Position | undefined) ?? { offset: 0, sequence: 0 };
    this.#savedOffset = this.#position.offset;
    this.#savedMs = now.elapsedMs;
    this.#outboxes = new Map(ports.receivers.map(({ name }) => [name, new Outbox(ports.random)]));
    const byName = new Map(ports.receivers.map((receiver) => [receiver.name, receiver]));
    this.#incidents = new Incidents({
      ...ports,
      problems: new Problems(records, this.#changes),
      incidentId: (problemId, lane) => this.#incidentId(problemId, lane),
      isOverloaded: (name) => this.#outbox(name).count >= byName.get(name)!.waitingMax,
      isWaiting: ({ receiver, lane }) => this.#outbox(receiver).isWaiting(lane.name),
      notify: (incident, draft) => this.#notify(incident, draft),
      refresh: (incident, draft) =>
        this.#outbox(incident.receiver).refresh(this.#noticeOf(incident, draft, 0)),
      forget: (incident) => {
        this.#touched.delete(incident);
        if (incident.number > 0) this.#changes.remove(incidentKey(incident));
      },
    });
    this.#load(records);
  }

  /** Offset of the last event that was taken into account. */
  get offset(): number {
    return this.#position.offset;
  }

  /** Takes the events in order. */
  take(events: readonly HealthEvent[], now: Now): void {
    this.#now = now;
    for (const event of events) {
      const transition = transitionOf(event);
      if (transition !== null) this.#incidents.apply(transition, now);
      // Its checks may have had a problem all the time, for which there is no new event.
      if (transition?.kind === 'nodeBack' && this.#toCompare !== 'all') {
        this.#toCompare = (this.#toCompare ?? new Set()).add(event.Node);
      }
      this.#position = { ...this.#position, offset: event.Offset };
    }
  }

  /** The events up to `offset` are not available: the catalog shows what has changed. */
  skip(offset: number): void {
    this.#position = { ...this.#position, offset };
    this.#toCompare = 'all';
    this.#isPositionNew = true;
  }

  /** Has to be called when the catalog is at `offset`. Does nothing unless events were skipped or a node has returned. */
  compare(now: Now): void {
    const toCompare = this.#toCompare;
    if (toCompare === null) return;
    this.#toCompare = null;
    this.#now = now;
    const { health } = this.#ports;
    if (toCompare === 'all') {
      for (const open of this.#incidents.failing()) {
        const transition = health.stateOf(open);
        if (transition !== null && transition.kind !== 'problem') this.#incidents.apply(transition, now);
      }
      for (const problem of health.problems()) this.#incidents.apply(problem, now);
    } else {
      for (const node of toCompare) {
        for (const problem of health.problems(node)) this.#incidents.apply(problem, now);
      }
    }
  }

  /** The records to write to Raft; null when there is nothing to write. `saved` has to be called when that is done. */
  run(now: Now): readonly RecordBatch[] | null {
    this.#now = now;
    this.#incidents.run(now);
    const isOld = now.elapsedMs - this.#savedMs >= savePositionMs && this.offset !== this.#savedOffset;
    if (this.#changes.isEmpty && this.#touched.size === 0 && !isOld && !this.#isPositionNew) return null;
    for (const incident of this.#touched) this.#changes.put(incidentKey(incident), incident.save());
    this.#touched.clear();
    this.#changes.put('position', this.#position);
    this.#isPositionNew = false;
    this.#savedOffset = this.offset;
    this.#savedMs = now.elapsedMs;
    return this.#changes.take();
  }

  /** The records of `run` are in Raft, so its notices can be sent. `take`, `compare` and `run` must not be called in between. */
  saved(): void {
    this.#savedSequence = this.#position.sequence;
  }

  /** What to send now. */
  toSend(now: Now): Attempt[] {
    const attempts = [...this.#outboxes.values()].flatMap((outbox) =>
      outbox.take(now.elapsedMs, this.#savedSequence),
    );
    return attempts.filter((attempt) => {
      const start = this.#failedStartOf(attempt.notice)?.result;
      if (start === undefined) return true;
      const reason = `not sent, because the first notification failed: ${start.detail}`;
      this.settle(attempt, start.title, { kind: 'rejected', reason }, now);
      return false;
    });
  }

  /** The answer of the receiver, or why there was none. */
  settle(attempt: Attempt, title: string, result: DeliveryResult, now: Now): void {
    const { notice, isRefresh } = attempt;
    const outcome = this.#outboxes.get(notice.receiver)?.settle(attempt, result, now.elapsedMs) ?? 'retry';
    if (outcome === 'retry' || isRefresh) return;
    const { sequence, receiver, incident, number, kind } = notice;
    const detail = result.kind === 'delivered' ? result.detail : result.reason;
    this.#changes.remove(noticeKey(sequence), unitOf(notice));
    const recent: RecentNotification = {
      sequence,
      receiver,
      incident,
      number,
      kind,
      title,
      detail,
      atMs: now.wallMs,
      result: outcome,
    };
    this.#changes.put(`recent/${sequence % recentMax}`, recent);
    const counts = this.#counts.get(receiver) ?? { delivered: 0, failed: 0 };
    const next = { ...counts, [outcome]: counts[outcome] + 1 };
    this.#counts.set(receiver, next);
    this.#changes.put(`receiver/${receiver}`, next);
    if (outcome === 'failed') this.#fail({ notice, result: recent });
    else this.#forgetFailed(notice);
  }

  /** Sends failed notifications again, in order. Returns their number. */
  retryFailed(): number {
    const failed = [...this.#failed.values()].filter(({ notice }) => this.#outboxes.has(notice.receiver));
    for (const { notice } of failed) {
      this.#failed.delete(notice.sequence);
      this.#changes.remove(failedKey(notice.sequence));
      this.#enqueue(notice);
    }
    return failed.length;
  }

  /** When `run` or `toSend` have something to do, in time of the cluster. */
  dueMs({ elapsedMs }: Now): number {
    if (!this.#changes.isEmpty || this.#touched.size > 0) return elapsedMs;
    const saveMs =
      this.offset === this.#savedOffset ? Number.POSITIVE_INFINITY : this.#savedMs + savePositionMs;
    const outboxes = [...this.#outboxes.values()].map((outbox) => outbox.dueMs(elapsedMs));
    return Math.min(this.#incidents.dueMs, saveMs, ...outboxes);
  }

  status(): ReceiverStatus[] {
    return [...this.#outboxes].map(([name, outbox]) => ({
      name,
      ...(this.#counts.get(name) ?? { delivered: 0, failed: 0 }),
      waiting: outbox.count,
      oldestMs: outbox.oldestMs,
      openIncidents: this.#incidents.countOpen(name),
      reachable: !outbox.isUnreachable,
      lastError: outbox.lastError,
    }));
  }

  #load(records: SavedRecords): void {
    const notices = recordsOf<Notice>(records, 'notice').sort((a, b) => a.sequence - b.sequence);
    for (const notice of notices) {
      const outbox = this.#outboxes.get(notice.receiver);
      if (outbox === undefined) this.#changes.remove(noticeKey(notice.sequence));
      else outbox.add(notice);
    }
    // The last leader may have stopped between two batches, before it wrote the position.
    this.#savedSequence = Math.max(this.#position.sequence, notices.at(-1)?.sequence ?? 0);
    this.#position = { ...this.#position, sequence: this.#savedSequence };
    const incidents = recordsOf<SavedIncident>(records, 'incident');
    // A receiver may have been removed from the configuration.
    const isUsable = ({ receiver, members }: SavedIncident) =>
      this.#outboxes.has(receiver) && members.length > 0;
    for (const saved of incidents) if (!isUsable(saved)) this.#changes.remove(incidentKey(saved));
    this.#incidents.restore(incidents.filter(isUsable), this.#now);
    const failed = recordsOf<FailedNotice>(records, 'failed').sort(
      (a, b) => a.notice.sequence - b.notice.sequence,
    );
    for (const one of failed) this.#failed.set(one.notice.sequence, one);
    for (const name of this.#outboxes.keys()) {
      const counts = records.get(`receiver/${name}`) as ReceiverCounts | undefined;
      if (counts !== undefined) this.#counts.set(name, counts);
    }
  }

  /** A single problem has the same id for all receivers. One problem can open several other incidents, so those need a suffix. */
  #incidentId(problemId: string, { kind, name }: Lane): string {
    const id = `${this.#ports.logId.slice(0, 8)}-${problemId}`;
    return kind === 'single' ? id : `${id}-${digestOf(`${name} ${this.#position.sequence}`)}`;
  }

  #notify(incident: Incident, draft: Draft): void {
    const sequence = this.#position.sequence + 1;
    this.#position = { ...this.#position, sequence };
    this.#touched.add(incident);
    this.#enqueue(this.#noticeOf(incident, draft, sequence));
  }

  #noticeOf({ id, receiver, lane, number }: Incident, draft: Draft, sequence: number): Notice {
    return {
      ...draft,
      sequence,
      receiver,
      lane: lane.name,
      number,
      incident: id,
      createdMs: this.#now.wallMs,
    };
  }

  #enqueue(notice: Notice): void {
    this.#changes.put(noticeKey(notice.sequence), notice, unitOf(notice));
    this.#outbox(notice.receiver).add(notice);
  }

  #fail(failed: FailedNotice): void {
    const { sequence } = failed.notice;
    this.#failed.set(sequence, failed);
    this.#changes.put(failedKey(sequence), failed);
    for (const oldest of this.#failed.keys()) {
      if (this.#failed.size <= failedMax) break;
      this.#failed.delete(oldest);
      this.#changes.remove(failedKey(oldest));
    }
  }

  /** For the end of an incident: its first notification, if that could not be delivered. */
  #failedStartOf({ kind, receiver, incident }: Notice): FailedNotice | undefined {
    if (kind !== 'resolved' && kind !== 'steady') return undefined;
    return [...this.#failed.values()].find(
      ({ notice }) => notice.receiver === receiver && notice.incident === incident && notice.number === 1,
    );
  }

  /** A delivered notification replaces the failed ones of its incident. */
  #forgetFailed({ receiver, incident }: Notice): void {
    for (const [sequence, { notice }] of this.#failed) {
      if (notice.receiver !== receiver || notice.incident !== incident) continue;
      this.#failed.delete(sequence);
      this.#changes.remove(failedKey(sequence));
    }
  }

  #outbox(receiver: string): Outbox {
    return this.#outboxes.get(receiver)!;
  }
}

/** A notice is written together with its incident. */
function unitOf({ receiver, incident }: Notice): string {
  return incidentKey({ receiver, id: incident });
}

function noticeKey(sequence: number): string {
  return `notice/${sequence}`;
}

function failedKey(sequence: number): string {
  return `failed/${sequence}`;
}
