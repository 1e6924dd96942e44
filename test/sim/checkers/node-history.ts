/**
 * Records what happened to one node and compares it with the event log: each absence must be there once, with
 * its kind, and each change of a check once and in order. Absences that were too short to be detected may be
 * missing.
 *
 * Everything that may be missing is listed in README.md of this folder, and in docs/reference/event-log.md,
 * "What the log may leave out".
 */
import { keepaliveMs } from '../../../proto/rpc/keepalive.ts';
import type { HealthEvent } from '../../../proto/schema/event.ts';
import type { AbsenceEvidence } from '../../../proto/schema/event-fields.ts';
import { wallStartMs } from '../machine/clock.ts';
import { type Period, Periods } from './periods.ts';

export interface Absence extends Period {
  readonly kind: 'failed' | 'left';
  /**
   * Why the agent ceased to run. `kill` is also a loss of power, and `error` is an exit of the agent by
   * itself.
   */
  readonly cause: 'stop' | 'kill' | 'pause' | 'error';
  /** The host booted before the agent ran again. */
  hasBooted: boolean;
  /**
   * How long a slow disk needed to replace a file at the time of a kill. The kill loses a save that is not
   * complete.
   */
  readonly saveMs: number;
  /** Set for an agent that is not a server. If its host boots, the servers date the end of the agent. */
  readonly isClient?: boolean;
  /** Set if the cluster has a single server, which was this host or was down too. */
  readonly withOnlyServer?: boolean;
}

/**
 * A failure may be logged this long after its end: the last attempts to reach the host must time out first.
 */
export const verdictMs = 10_000;

/**
 * An absence of this length must be in the event log: time for failure detection, confirmation and the
 * leader's proposal.
 */
const detectedMs = { failed: 20_000, left: 5_000 } as const;
/** The same for an agent that was killed, and that has reported the gap after its next start. */
const killedMs = 8_000;
/** A crash is dated by the agent's last save, which can be this long before the crash. */
const saveIntervalMs = 5_100;
/** The last contact with a client agent can be two intervals of the keepalive before its crash. */
const contactMs = 2 * keepaliveMs + 100;

/** How much too early a crash may be dated. */
export function earlyMsOf({ isClient, hasBooted, saveMs, withOnlyServer }: Absence): number {
  if (withOnlyServer && hasBooted) return 60_000 + saveMs;
  return (isClient && hasBooted ? contactMs : saveIntervalMs) + saveMs;
}
/**
 * A leader whose host has a wrong clock uses the time that it got over the network, which is not exact to the
 * millisecond.
 */
const clockErrorMs = 10;

interface Result {
  readonly status: string;
  readonly atMs: number;
}

export class NodeHistory {
  readonly name: string;
  readonly absences: Absence[] = [];
  /** The network kept the host from a majority of the servers. They cannot tell that from a failure. */
  readonly cutOff = new Periods();
  /**
   * The servers had a quorum, and no message of this host could get to them, not even through other hosts.
   */
  readonly gone = new Periods();
  /** The network had a fault somewhere, or a disk was full. The reason of an absence may then be unknown. */
  readonly disturbed = new Periods();
  /**
   * No running server could hear that this agent left, and neither could all of the other agents, if any ran.
   */
  readonly unheard = new Periods();
  /** Rises with each change of `statuses`. */
  changes = 0;
  /** Results of each check in order, without repetitions. */
  readonly #results = new Map<string, Result[]>();
  /** When a reload removed a check. */
  readonly #removedMs = new Map<string, number>();
  /** Time of the last result that differed from the one before. */
  changedMs = 0;
  /**
   * Records that were only in the journal when the agent ended. The servers get them when the host returns.
   */
  unsentRecords = 0;
  /**
   * The host was renamed or is a copy, so its agent starts with the results that were saved under another
   * name.
   */
  hasSavedResults = false;
  /** First start under this name. */
  #startedMs: number | null = null;

  constructor(name: string) {
    this.name = name;
  }

  left(cause: Absence['cause'], nowMs: number, saveMs = 0, isClient = false, withOnlyServer = false): void {
    if (this.absences.at(-1)?.untilMs === Number.POSITIVE_INFINITY) return;
    const kind = cause === 'stop' ? 'left' : 'failed';
    this.absences.push({
      kind,
      cause,
      saveMs,
      isClient,
      withOnlyServer,
      hasBooted: false,
      fromMs: nowMs,
      untilMs: Number.POSITIVE_INFINITY,
    });
  }

  /** The host has booted while the agent was absent. */
  booted(): void {
    const last = this.absences.at(-1);
    if (last?.untilMs === Number.POSITIVE_INFINITY) last.hasBooted = true;
  }

  returned(nowMs: number): void {
    this.#startedMs ??= nowMs;
    this.unsentRecords = 0;
    const last = this.absences.at(-1);
    if (last !== undefined) last.untilMs = Math.min(last.untilMs, nowMs);
  }

  /** A check has run with this result. */
  ran(check: string, status: string, nowMs: number): void {
    const results = this.#results.get(check) ?? [];
    this.#results.set(check, results);
    if (results.at(-1)?.status === status) return;
    results.push({ status, atMs: nowMs });
    this.changedMs = nowMs;
    this.changes += 1;
  }

  /** A reload has removed the check. */
  removed(check: string, nowMs: number): void {
    this.#removedMs.set(check, nowMs);
    this.changes += 1;
  }

  /** The last result of each check; '' if the check was removed. */
  statuses(): [check: string, status: string][] {
    return [...this.#results].map(([check, results]) => [
      check,
      this.#removedMs.has(check) ? '' : results.at(-1)!.status,
    ]);
  }

  /** The first difference between the events of this node and what happened; '' when there is none. */
  compare(events: readonly HealthEvent[], nowMs: number): string {
    const own = events.filter(({ Node }) => Node === this.name);
    const joined = own.find(({ Kind }) => isNodeState(Kind));
    const firstGoneMs = this.absences[0]?.fromMs ?? Number.POSITIVE_INFINITY;
    // A renamed host joins the catalog when the failure of its old name was detected. If it stops before
    // that, it never joins.
    if (joined === undefined && firstGoneMs - (this.#startedMs ?? 0) < detectedMs.failed) return '';
    const joinedMs = joined === undefined ? 0 : timeOf(joined);
    const difference = this.#brokenChain(own) || this.#compareAbsences(own, joinedMs, nowMs);
    return difference || this.#compareResults(own, firstGoneMs - joinedMs < detectedMs.left);
  }

  /** As `compare`, for the results of the checks alone. */
  compareResults(events: readonly HealthEvent[]): string {
    return this.#compareResults(
      events.filter(({ Node }) => Node === this.name),
      false,
    );
  }

  #brokenChain(events: readonly HealthEvent[]): string {
    let state = '';
    for (const { Kind, From, To, Offset } of events) {
      if (!isNodeState(Kind)) continue;
      if (From !== state || From === To)
        return `event ${Offset}: ${this.name} changes from "${From}" to "${To}", but was "${state}"`;
      state = To;
    }
    return '';
  }

  /** Absences that ended before the node joined the catalog may be missing. */
  #compareAbsences(events: readonly HealthEvent[], joinedMs: number, nowMs: number): string {
    const missing = new Set(this.absences);
    for (const event of events) {
      const { Kind, To, Offset } = event;
      if (Kind !== 'node.failed' && Kind !== 'node.left') continue;
      const begun = [...missing].filter(
        ({ kind, fromMs }) =>
          (kind === To || (To === 'failed' && this.unheard.covers(fromMs, fromMs))) &&
          fromMs <= timeOf(event) + clockErrorMs,
      );
      const absence = absenceOf(event, begun, events);
      const isOfCut = To === 'failed' && this.cutOff.list.some((cut) => explains(cut, event));
      if (isOfCut && (absence === undefined || !explains(absence, event) || blamesNetwork(event, events)))
        continue;
      if (absence === undefined) return `event ${Offset} says that ${this.name} ${To}, but it did not`;
      missing.delete(absence);
    }
    for (const absence of missing) {
      const { kind, fromMs, untilMs } = absence;
      // The servers see one failure, from the start of the cut on, whatever the host does meanwhile.
      const isCutOff = this.cutOff.overlaps(fromMs - verdictMs, fromMs + 1_000);
      if (isCutOff && isAbsentDuring(events, absence)) continue;
      if (untilMs <= joinedMs || Math.min(untilMs, nowMs) - fromMs < this.#loggedFromMs(absence)) continue;
      // A short return may be missing too. The event log then has two absences as one.
      const isPartOf = (other: Absence) =>
        Math.max(fromMs - other.untilMs, other.fromMs - untilMs) < detectedMs.left;
      if (this.absences.some((other) => !missing.has(other) && isPartOf(other))) continue;
      if (this.#followsUnseenRun(absence, missing) || endsJustAfterReturn(events, absence)) continue;
      return `${this.name} ${kind} at ${(fromMs / 1_000).toFixed(3)} s, and the event log does not have it`;
    }
    return '';
  }

  /**
   * Whether the log has the host as absent already, and lacks only a short run while the servers were
   * disturbed. Only the agent can report that run, and the agent is still off.
   */
  #followsUnseenRun(absence: Absence, missing: ReadonlySet<Absence>): boolean {
    const earlier = this.absences[this.absences.indexOf(absence) - 1];
    if (earlier === undefined || missing.has(earlier) || absence.untilMs !== Number.POSITIVE_INFINITY)
      return false;
    const isShort = absence.fromMs - earlier.untilMs < detectedMs.failed;
    return (
      earlier.kind === absence.kind && isShort && this.disturbed.overlaps(earlier.untilMs, absence.fromMs)
    );
  }

  /**
   * The length from which an absence must be in the event log. Only the agent can report a short absence, and
   * only while it runs.
   */
  #loggedFromMs({ kind, cause, hasBooted }: Absence): number {
    if (this.absences.at(-1)!.untilMs === Number.POSITIVE_INFINITY) return detectedMs[kind];
    if (hasBooted) return 0;
    return cause === 'kill' ? killedMs : detectedMs[kind];
  }

  /** `hasEndedEarly`: the agent ended so soon after the join that it may not have synced its checks. */
  #compareResults(events: readonly HealthEvent[], hasEndedEarly: boolean): string {
    const ofChecks = events.filter(({ Kind }) => Kind.startsWith('check.'));
    const [first] = ofChecks;
    const syncedMs = first === undefined ? Number.POSITIVE_INFINITY : timeOf(first);
    for (const [check, results] of this.#results) {
      const logged: string[] = [];
      for (const { Check, To } of ofChecks) {
        if (Check !== check || To === 'pending' || To === '') continue;
        if (logged.at(-1) !== To) logged.push(To);
      }
      const statuses = results.map(({ status }) => status);
      const isLoggedFrom = (from: number) =>
        from + logged.length >= results.length - this.unsentRecords &&
        statuses.slice(from, from + logged.length).join() === logged.join();
      // An agent writes no journal record for a result that it has saved already, even under another name.
      // The servers get that result only with the first sync, and so not at all if the check has changed or
      // was removed by then, or if there was no sync.
      const replacedMs = results[1]?.atMs ?? this.#removedMs.get(check) ?? Number.POSITIVE_INFINITY;
      const mayLackFirst = replacedMs < syncedMs || (first === undefined && hasEndedEarly);
      const isLogged = isLoggedFrom(0) || (this.hasSavedResults && mayLackFirst && isLoggedFrom(1));
      if (!isLogged)
        return `${this.name}/${check} was ${statuses.join(', ')}, but the event log has ${logged.join(', ')}`;
    }
    return '';
  }
}

/**
 * Finds the absence that an exit in the log stands for. That is the last one that had begun. But an absence
 * that the agent reported afterwards is logged together with its return, and is the one that ended closest to
 * that return.
 */
function absenceOf(
  exit: HealthEvent,
  begun: readonly Absence[],
  events: readonly HealthEvent[],
): Absence | undefined {
  const next = events.find(({ Offset }) => Offset === exit.Offset + 1);
  if (exit.Cause !== 'late' || next?.Cause !== 'late' || next.To !== 'alive') return begun.at(-1);
  const distanceMs = ({ untilMs }: Absence) => Math.abs(timesOf(next)[1]! - untilMs);
  return begun.toSorted((a, b) => distanceMs(a) - distanceMs(b))[0];
}

/**
 * Whether the return after this exit says that the agent ran all the time. `absence-reasons.ts` checks that
 * statement.
 */
function blamesNetwork(exit: HealthEvent, events: readonly HealthEvent[]): boolean {
  const returned = events.find(({ Offset, To }) => Offset > exit.Offset && To === 'alive');
  return (returned?.Evidence as AbsenceEvidence | null | undefined)?.Absence === 'unreachable';
}

/**
 * Whether the whole absence lies in the 3 s after a logged recovery. The leader takes the agent's report for
 * the absence before.
 */
function endsJustAfterReturn(events: readonly HealthEvent[], { fromMs, untilMs }: Period): boolean {
  return events.some(
    (event) => event.Kind === 'node.recovered' && timeOf(event) <= fromMs && untilMs <= timeOf(event) + 3_000,
  );
}

/** Whether the log has the node as absent at some time of this period, or because of it. */
function isAbsentDuring(events: readonly HealthEvent[], { fromMs, untilMs }: Period): boolean {
  const states = events.filter(({ Kind }) => isNodeState(Kind));
  return states.some((exit, index) => {
    const next = states[index + 1];
    const lastsUntilThen = next === undefined || timeOf(next) >= fromMs;
    return exit.To !== 'alive' && Math.min(...timesOf(exit)) <= untilMs + verdictMs && lastsUntilThen;
  });
}

/** Whether a failure was observed or logged in this period or right after it. */
export function explains(period: Period | Absence, event: HealthEvent): boolean {
  const { untilMs } = period;
  const isCrash = 'cause' in period && period.cause === 'kill' && event.Cause === 'late';
  const fromMs = period.fromMs - (isCrash ? earlyMsOf(period) : 0);
  return timesOf(event).some((atMs) => fromMs <= atMs + clockErrorMs && atMs <= untilMs + verdictMs);
}

/** When the event was logged and when it was observed, in virtual milliseconds. */
export function timesOf(event: HealthEvent): number[] {
  return [timeOf(event), Date.parse(event.ObservedAt || event.Time) - wallStartMs];
}

/** Virtual milliseconds. */
export function timeOf({ Time }: HealthEvent): number {
  return Date.parse(Time) - wallStartMs;
}

export function isNodeState(kind: string): boolean {
  return ['node.joined', 'node.recovered', 'node.failed', 'node.left', 'node.reaped'].includes(kind);
}
