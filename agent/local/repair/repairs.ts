/**
 * The agent's part of `rollcall repair`: it decides when the caller may run its command, and keeps the count of
 * attempts, which therefore outlasts the caller. The command itself runs with the caller's rights.
 *
 * The check `ID:repair` shows people what the repaired check would hide. It is a warning after repeated attempts,
 * and critical from the moment the limit stops an attempt until the repaired check recovers.
 */
import type { RunReport } from '../../../checks/reports.ts';
import { ExpectedError } from '../../../proto/errors.ts';
import type { Clock, StoredValue } from '../../../proto/runtime/host.ts';
import { sleep } from '../../../proto/runtime/tasks/notifier.ts';
import { isMaintenanceId } from '../../../proto/schema/built-in-checks.ts';
import { startPeriodOf, withLabels } from '../../../proto/schema/check-labels.ts';
import { afterParentMs, nodeMaintenance, serviceMaintenancePrefix } from '../../../proto/schema/constants.ts';
import type { ParentsVerdict } from '../../../proto/schema/rpc/parents.ts';
import { durationText } from '../../../proto/time/duration.ts';
import type { LocalServices } from '../local-services.ts';
import type { LocalState } from '../local-state.ts';
import { endText } from './end-text.ts';
import { Parents, type ParentsQuestion } from './parents.ts';
import { type ServiceState, StartPeriods } from './start-periods.ts';

export interface RepairLimits {
  readonly attemptsMax: number;
  readonly windowMs: number;
  /** How long the command may run. */
  readonly timeoutMs: number;
}

export interface SavedRepair extends RepairLimits {
  readonly check: string;
  attemptsWallMs: number[];
  /** Whether the newest attempt has no outcome yet. */
  isRunning: boolean;
  /** The boot in which the newest attempt has begun. */
  bootId?: string | undefined;
  /** How the newest attempt has ended. */
  lastEnd?: string;
  /** The id of an attempt that has not reported its end, so that its command may still run. Unset once the check works. */
  unreported?: number;
}

/** What the caller has just seen of the units or containers that its command restarts. */
export interface SeenService {
  readonly names: readonly string[];
  readonly state: ServiceState | undefined;
}

export interface CommandEnd {
  /** The id that `begin` has given. Default: the newest attempt. */
  readonly attempt?: number | undefined;
  /** Such as "exited with code 1". Null if the command still runs at its timeout. */
  readonly outcome: string | null;
  readonly output: string;
}

export interface AttemptEnd {
  /** The text of `repair.ended`; '' if the attempt had already ended. */
  readonly detail: string;
  readonly works: boolean;
}

/** What the agent has seen of one check since it has started. Times are of the monotonic clock. */
interface Watched {
  /** When the check was added, or minus infinity once it has worked. */
  startedMs: number;
  /** False if the check was added since the start of the agent, and has only failed. */
  hasWorked: boolean;
  /** When the parents were first seen to be back during this failure. Infinity while one is down. */
  parentBackMs: number;
  /** When a command was killed during this failure. */
  killedMs: number;
  readonly starts: StartPeriods;
}

interface Ports {
  readonly node: string;
  readonly bootId: string | undefined;
  readonly clock: Clock;
  readonly state: LocalState;
  readonly saved: StoredValue<readonly SavedRepair[]>;
  readonly services: Pick<LocalServices, 'running' | 'runner'>;
  /** Resolves with null if no server answers. */
  askParents(question: ParentsQuestion): Promise<ParentsVerdict | null>;
  /** Asks the servers until when the plans for this host or its site run: 0 without one. Null without an answer. */
  askPlannedUntil(): Promise<number | null>;
  /** The last answer of `askPlannedUntil`, which holds while no server answers, also after a reboot. */
  readonly plannedUntil: StoredValue<number>;
}

const dayMs = 24 * 3_600_000;
/** This many attempts in a day are a warning. */
const repeatedMin = 3;
const retryMs = 2_000;
/** Even without a start period, a program needs a moment to listen again. */
const settleMsMin = 5_000;
const waitMs = 30_000;
/** The further pause after an obstacle that took a request or a run to find. */
const restMs = 10_000;
/** How long after the timeout, and after a start of the agent, the report about a command may still arrive. */
const reportMs = 30_000;

export class Repairs {
  readonly #ports: Ports;
  readonly #all = new Map<string, SavedRepair>();
  readonly #watched = new Map<string, Watched>();
  /** The attempts whose command has ended, and which wait for the check. */
  readonly #ending = new Map<string, Promise<AttemptEnd>>();
  readonly #parents: Parents;
  readonly #stopping = new AbortController();
  #isAging = false;

  constructor(ports: Ports) {
    this.#ports = ports;
    this.#parents = new Parents({ ...ports, runner: ports.services.runner });
  }

  /** Call it after the checks are restored. */
  restore(): void {
    const { state, clock, saved, services } = this.#ports;
    for (const repair of structuredClone(saved.read() ?? [])) this.#all.set(repair.check, repair);
    state.subscribeToChecks((id, row) => {
      if (row === undefined) this.#watched.delete(id);
      else if (!this.#watched.has(id)) {
        const [parentBackMs, killedMs] = [-Infinity, -Infinity];
        this.#watched.set(id, {
          startedMs: clock.nowMs(),
          hasWorked: services.runner.view(id)?.restored === true,
          parentBackMs,
          killedMs,
          starts: new StartPeriods(),
        });
      }
      if (row === undefined && isMaintenanceId(id)) this.#afterMaintenance(id);
      // Not at once, because the caller may be in the middle of several changes.
      if (this.#all.has(id)) clock.after(0, () => this.#report(id));
    });
    // A TTL or alias check has no runs.
    state.onStatusChange(({ check, to }) => {
      if (to === 'passing' || to === 'critical') this.#note(check.id, { status: to });
    });
    for (const repair of this.#all.values()) if (repair.isRunning) void this.#endIfUnreported(repair);
    for (const { id, type } of state.ownChecks())
      if (type === 'repair') this.#report(id.slice(0, id.lastIndexOf(':')));
    void this.#age();
  }

  stop(): void {
    this.#stopping.abort();
  }

  /** Begins the start periods again, as the runner does after a suspend. */
  afterPause(): void {
    for (const watched of this.#watched.values()) watched.startedMs = this.#ports.clock.nowMs();
  }

  receive({ definition, result }: RunReport): void {
    this.#note(definition.id, result);
  }

  /**
   * Resolves with the id of an `attempt` when one is stored, so that the caller must run its command and then call
   * `end`. Otherwise resolves after a while, and `detail` says why there is no attempt.
   */
  async begin(
    id: string,
    limits: RepairLimits,
    service: SeenService,
    signal: AbortSignal,
  ): Promise<{ attempt?: number; detail: string }> {
    const { clock, state, services, saved, bootId, askParents } = this.#ports;
    const isCritical = () => state.check(id)?.status === 'critical';
    const refuse = async (detail: string, forMs = retryMs) => {
      await sleep(clock, forMs, signal, (wake) =>
        state.onStatusChange(({ check }) => check.id === id && wake()),
      );
      return { detail };
    };
    const watched = this.#watched.get(id);
    if (watched === undefined || !isCritical()) {
      // Ask also while the check passes, so that a plan is known if the servers are gone when it fails.
      const [refusal] = await Promise.all([refuse('', waitMs), this.#isInPlan()]);
      // After a failure the caller asks again, because `service` is outdated by now.
      return isCritical() ? refusal : { detail: notCritical };
    }
    const repair = this.#all.get(id) ?? { check: id, attemptsWallMs: [], isRunning: false, ...limits };
    if (!repair.isRunning) {
      Object.assign(repair, limits);
      watched.starts.see(service.state, clock.nowMs(), startPeriodOf(state.check(id)!));
    }
    const limit = `${limits.attemptsMax} in ${durationText(limits.windowMs, 'exact')}`;
    const paused = `paused at the limit of ${limit}`;
    const isAtLimit = () => this.#countOf(repair, limits.windowMs) >= limits.attemptsMax;
    if (!repair.isRunning && isAtLimit() && state.check(rowId(id))?.status === 'critical')
      return refuse(paused);
    const question = () => this.#parents.questionOf(id, watched.hasWorked, service.names);
    const [verdict, isInPlan] = await Promise.all([askParents(question()), this.#isInPlan()]);
    if (isInPlan) {
      watched.starts.noteMaintenanceEnd(clock.nowMs());
      return refuse(inMaintenance, restMs);
    }
    const obstacle = () => this.#obstacleOf(repair, question(), verdict);
    // Thousands of hosts may wait for one database.
    if (obstacle() !== '') return refuse(obstacle(), verdict?.down ? restMs : retryMs);
    // The status may be minutes old: somebody may have repaired the service since, or a parent may have failed.
    const [run] = await Promise.all(
      [id, ...this.#parents.checksToRun(id)].map((each) => services.running.runCheck(each)),
    );
    // Another caller has begun the first attempt meanwhile.
    if ((this.#all.get(id) ?? repair) !== repair) return { detail: '' };
    const result = typeof run === 'object' ? run.result : undefined;
    if (result?.cannotCheck) return refuse('the check cannot be run, so the service may well work', restMs);
    if (result && result.status !== 'critical' && !works(result))
      return refuse('waiting for a conclusive result', restMs);
    if (result !== undefined && works(result)) return refuse('the check works again');
    if (obstacle() !== '' || signal.aborted) return refuse(obstacle());
    if (isAtLimit()) {
      const lines = [
        `The repair has given up at its limit of ${limit}`,
        `${id} is still critical. The repair tries again when the limit allows.`,
        ...(repair.lastEnd ? [`Last attempt: ${repair.lastEnd}`] : []),
      ];
      this.#report(id, lines.join('\n'));
      return { detail: paused };
    }
    const attempt = clock.wallMs();
    repair.attemptsWallMs.push(attempt);
    Object.assign(repair, { isRunning: true, bootId });
    watched.starts.noteAttempt();
    this.#all.set(id, repair);
    this.#save();
    void this.#age();
    void this.#endIfUnreported(repair);
    const detail = `attempt ${this.#countOf(repair, limits.windowMs)} of ${limit}`;
    state.recordRepair(id, 'started', detail);
    // A full disk may be what the command repairs.
    await saved.saved().catch(() => {});
    return { attempt, detail };
  }

  /**
   * Takes the end of the command, and resolves with that of the attempt. Rejects if the agent stops meanwhile, so
   * that the caller reports again after the restart.
   */
  async end(id: string, { attempt, outcome, output }: CommandEnd): Promise<AttemptEnd> {
    const repair = this.#all.get(id);
    // The caller may have lost the first answer, and still needs to know whether to kill the command.
    if (!repair?.isRunning || (attempt !== undefined && attempt !== repair.attemptsWallMs.at(-1)))
      return { detail: '', works: outcome === null && (await this.#worksNow(id)) };
    const settling = async (): Promise<AttemptEnd> => {
      const works = await (outcome === null ? this.#worksNow(id) : this.#settle(id));
      const watched = this.#watched.get(id);
      if (watched && outcome === null && !works) watched.killedMs = this.#ports.clock.nowMs();
      return { detail: endText({ outcome, output, works, timeoutMs: repair.timeoutMs }), works };
    };
    return this.#ending.get(id) ?? this.#finish(repair, settling());
  }

  /** Returns the id of an attempt whose command may still run after its timeout, or 0. */
  overdueAttemptOf(id: string): number {
    const repair = this.#all.get(id);
    const newest = repair?.attemptsWallMs.at(-1) ?? 0;
    const isOverdue = repair?.isRunning && Math.abs(this.#ports.clock.wallMs() - newest) >= repair.timeoutMs;
    return isOverdue ? newest : (repair?.unreported ?? 0);
  }

  #finish(repair: SavedRepair, settling: Promise<AttemptEnd>): Promise<AttemptEnd> {
    const ending = settling
      .finally(() => this.#ending.delete(repair.check))
      .then((end) => {
        if (this.#stopping.signal.aborted) throw new ExpectedError('STOPPING');
        this.#ports.state.recordRepair(repair.check, 'ended', end.detail);
        Object.assign(repair, { isRunning: false, lastEnd: end.detail });
        this.#save();
        this.#report(repair.check);
        return end;
      });
    this.#ending.set(repair.check, ending);
    return ending;
  }

  /** Ends the newest attempt if nobody reports on it, because its process was killed or the host has rebooted. */
  async #endIfUnreported(repair: SavedRepair): Promise<void> {
    const { clock, bootId } = this.#ports;
    const { check: id, timeoutMs, attemptsWallMs } = repair;
    const attempt = attemptsWallMs.at(-1);
    const hasRebooted = (repair.bootId ?? bootId) !== bootId;
    const leftMs = Math.max(0, timeoutMs - Math.abs(clock.wallMs() - (attempt ?? 0)));
    await sleep(clock, hasRebooted ? 0 : leftMs + reportMs, this.#stopping.signal);
    const isOpen = repair.isRunning && repair.attemptsWallMs.at(-1) === attempt && !this.#ending.has(id);
    if (!isOpen || this.#stopping.signal.aborted) return;
    const outcome = hasRebooted ? 'was interrupted by a reboot' : 'has not reported its end';
    if (!hasRebooted && attempt !== undefined) repair.unreported = attempt;
    await this.end(id, { outcome, output: '' }).catch(() => {});
  }

  /** One failed run does not count while the status is still good, as with `failures_before_critical`. */
  async #worksNow(id: string): Promise<boolean> {
    const { state, services } = this.#ports;
    const run = await services.running.runCheck(id);
    if (this.#stopping.signal.aborted) throw new ExpectedError('STOPPING');
    const status = state.check(id)?.status;
    return (typeof run === 'object' && works(run.result)) || status === 'passing' || status === 'warning';
  }

  /** Runs the check until it works, for at most its start period, so that a slow start is not cut short. */
  async #settle(id: string): Promise<boolean> {
    const { clock, state, services } = this.#ports;
    const row = state.check(id);
    const endMs = clock.nowMs() + Math.max(settleMsMin, row ? startPeriodOf(row) : 0);
    for (const { signal } = this.#stopping; !signal.aborted; await sleep(clock, retryMs, signal)) {
      const run = await services.running.runCheck(id);
      const result = typeof run === 'object' ? run.result : state.check(id);
      if (result === undefined) break;
      if (works(result)) return true;
      if (clock.nowMs() >= endMs) break;
    }
    return false;
  }

  #note(id: string, result: Parameters<typeof works>[0]): void {
    const watched = this.#watched.get(id);
    if (watched === undefined) return;
    const nowMs = this.#ports.clock.nowMs();
    if (result.status === 'critical') watched.starts.noteFailure(nowMs);
    if (!works(result)) return;
    watched.startedMs = watched.parentBackMs = watched.killedMs = -Infinity;
    watched.hasWorked = true;
    watched.starts.noteWorking(nowMs);
    const repair = this.#all.get(id);
    if (repair?.unreported === undefined) return;
    // That command may be the service itself.
    delete repair.unreported;
    this.#save();
  }

  #afterMaintenance(maintenanceId: string): void {
    const { clock, state } = this.#ports;
    const rows =
      maintenanceId === nodeMaintenance
        ? state.ownChecks()
        : state.checksOf(maintenanceId.slice(serviceMaintenancePrefix.length));
    for (const { id } of rows) this.#watched.get(id)?.starts.noteMaintenanceEnd(clock.nowMs());
  }

  /** Returns why there is no attempt now, or ''. Notes a parent that is down, and runs its check from time to time. */
  #obstacleOf(
    { check: id, isRunning }: SavedRepair,
    question: ParentsQuestion,
    verdict: ParentsVerdict | null,
  ): string {
    const { clock, state, services } = this.#ports;
    const [row, watched, nowMs] = [state.check(id), this.#watched.get(id), clock.nowMs()];
    if (row?.status !== 'critical' || watched === undefined) return notCritical;
    if (state.check(nodeMaintenance) ?? state.check(serviceMaintenancePrefix + row.serviceId))
      return inMaintenance;
    if (isRunning) return 'waiting for the previous attempt';
    const parent = this.#parents.failedParentOf(question, verdict);
    if (parent !== '') {
      watched.parentBackMs = Infinity;
      for (const each of this.#parents.outdatedFailures(id)) void services.running.runCheck(each);
      return `waiting while ${parent} is down, because a restart cannot help`;
    }
    // The parent may have come back at any time since the last look, so the wait begins now.
    watched.parentBackMs = Math.min(watched.parentBackMs, nowMs);
    if (nowMs - watched.parentBackMs < afterParentMs)
      return 'waiting for the service to recover after its parent';
    const periodMs = startPeriodOf(row);
    if (nowMs - watched.startedMs < periodMs || nowMs - watched.killedMs < Math.max(settleMsMin, periodMs))
      return 'waiting for the end of the start period';
    if (nowMs - watched.starts.failedMs < this.#parents.verdictMsOf(id, verdict))
      return 'waiting to see whether a parent on another host has failed too';
    return watched.starts.obstacle(nowMs, periodMs);
  }

  async #isInPlan(): Promise<boolean> {
    const { clock, plannedUntil, askPlannedUntil } = this.#ports;
    const answer = await askPlannedUntil();
    if (answer !== null && answer !== (plannedUntil.read() ?? 0)) plannedUntil.write(answer);
    return clock.wallMs() < (plannedUntil.read() ?? 0);
  }

  #countOf({ attemptsWallMs }: SavedRepair, windowMs: number): number {
    return attemptsWallMs.filter((atWallMs) => Math.abs(this.#ports.clock.wallMs() - atWallMs) < windowMs)
      .length;
  }

  /** Brings the check `ID:repair` up to date. `surrender` is its output if the limit has just stopped an attempt. */
  #report(id: string, surrender = ''): void {
    if (this.#stopping.signal.aborted) return;
    const { state, services } = this.#ports;
    const [repair, row, own] = [this.#all.get(id), state.check(id), state.check(rowId(id))];
    if (own !== undefined && own.type !== 'repair') return;
    const definition = services.runner.view(id)?.definition;
    if (repair === undefined || (row ?? definition) === undefined) {
      state.removeCheck(rowId(id));
      return;
    }
    const count = this.#countOf(repair, dayMs);
    const status = surrender ? 'critical' : count >= repeatedMin ? 'warning' : 'passing';
    if (own === undefined && status === 'passing') return;
    const { name, notes, serviceId } = (row ?? definition)!;
    const labels = row?.definition.Labels ?? definition?.labels;
    const dependsOn = definition?.dependsOn;
    state.putCheck({
      ...{
        id: rowId(id),
        name: `Repair of ${name}`,
        notes,
        serviceId,
        type: 'repair',
        status: 'pending',
        output: '',
      },
      definition: withLabels({
        startPeriodMs: 0,
        affectsDiscovery: false,
        ...(labels && { labels }),
        ...(dependsOn && { dependsOn }),
      }),
    });
    if (own?.status === 'critical' && (row?.status === 'critical' || row?.status === 'pending')) return;
    const output =
      surrender || `${id} has needed ${count} ${count === 1 ? 'repair' : 'repairs'} in 24 hours.`;
    if (own?.status !== status) state.changeStatus(rowId(id), status, output, 'check');
    else if (own.output !== output) state.changeOutput(rowId(id), status, output);
  }

  /** Forgets old attempts, which also ends a warning. */
  async #age(): Promise<void> {
    if (this.#isAging) return;
    this.#isAging = true;
    const { clock } = this.#ports;
    const { signal } = this.#stopping;
    while (this.#all.size > 0) {
      await sleep(clock, 10 * 60_000, signal);
      if (signal.aborted) return;
      for (const [id, repair] of this.#all) {
        const kept = repair.attemptsWallMs.filter(
          (at) => Math.abs(clock.wallMs() - at) < Math.max(dayMs, repair.windowMs),
        );
        const isChanged = kept.length < repair.attemptsWallMs.length;
        repair.attemptsWallMs = kept;
        if (
          kept.length === 0 &&
          !repair.isRunning &&
          this.#ports.state.check(rowId(id))?.status !== 'critical'
        )
          this.#all.delete(id);
        if (isChanged) this.#save();
        this.#report(id);
      }
    }
    this.#isAging = false;
  }

  #save(): void {
    this.#ports.saved.write(structuredClone([...this.#all.values()]));
  }
}

const notCritical = 'the check is not critical';
const inMaintenance = 'waiting for the end of the maintenance';

/** A unit or container that is still starting has an inconclusive result. */
function works({
  status,
  isInconclusive,
}: {
  status: string;
  isInconclusive?: boolean | undefined;
}): boolean {
  return status !== 'critical' && !isInconclusive;
}

/** With this id, the routes and silences that name the repaired check also select the check of its repair. */
function rowId(id: string): string {
  return `${id}:repair`;
}
