/**
 * The agent's part of `rollcall repair`: it decides when the caller may run its command, and keeps the count of
 * attempts, which therefore outlasts the caller. The command itself runs with the caller's rights.
 *
 * The check `ID:repair` tells people what the repaired check would hide. It is a warning after repeated attempts,
 * and critical from the moment the limit stops an attempt until the repaired check recovers.
 */
import type { RunReport } from '../../checks/reports.ts';
import type { Clock, StoredValue } from '../../proto/runtime/host.ts';
import { sleep } from '../../proto/runtime/tasks/notifier.ts';
import type { OwnCheck } from '../../proto/schema/catalog.ts';
import { startPeriodOf } from '../../proto/schema/check-labels.ts';
import { nodeMaintenance, serviceMaintenancePrefix } from '../../proto/schema/constants.ts';
import { durationText } from '../../proto/time/duration.ts';
import type { LocalServices } from './local-services.ts';
import type { LocalState } from './local-state.ts';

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
}

interface Ports {
  readonly clock: Clock;
  readonly state: LocalState;
  readonly saved: StoredValue<readonly SavedRepair[]>;
  readonly services: Pick<LocalServices, 'running' | 'runner'>;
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

export class Repairs {
  readonly #ports: Ports;
  readonly #all = new Map<string, SavedRepair>();
  /** When each check was added, or minus infinity once it has worked. */
  readonly #startedMs = new Map<string, number>();
  /** The checks for which `#settle` runs. */
  readonly #settling = new Set<string>();
  readonly #stopping = new AbortController();
  #isAging = false;

  constructor(ports: Ports) {
    this.#ports = ports;
  }

  /** Call it after the checks are restored. */
  restore(): void {
    const { state, clock, saved } = this.#ports;
    for (const repair of structuredClone(saved.read() ?? [])) this.#all.set(repair.check, repair);
    state.subscribeToChecks((id, row) => {
      if (row === undefined) this.#startedMs.delete(id);
      else if (!this.#startedMs.has(id)) this.#startedMs.set(id, clock.nowMs());
      // Not at once, because the caller may be in the middle of several changes.
      if (this.#all.has(id)) clock.after(0, () => this.#report(id));
    });
    state.onStatusChange(({ check, to }) => to === 'passing' && this.#startedMs.set(check.id, -Infinity));
    for (const { id, type } of state.ownChecks())
      if (type === 'repair') this.#report(id.slice(0, id.lastIndexOf(':')));
    void this.#age();
  }

  stop(): void {
    this.#stopping.abort();
  }

  /** Begins the start periods again, as the runner does after a suspend. */
  afterPause(): void {
    for (const id of this.#startedMs.keys()) this.#startedMs.set(id, this.#ports.clock.nowMs());
  }

  receive({ definition, result }: RunReport): void {
    if (works(result) && this.#startedMs.has(definition.id)) this.#startedMs.set(definition.id, -Infinity);
  }

  /**
   * Resolves with `isGranted` when an attempt is stored, so that the caller must run its command and then call
   * `end`. Otherwise resolves after a while, and `detail` says why there is no attempt.
   */
  async begin(
    id: string,
    limits: RepairLimits,
    signal: AbortSignal,
  ): Promise<{ isGranted: boolean; detail: string }> {
    const { clock, state, services, saved } = this.#ports;
    const isCritical = () => state.check(id)?.status === 'critical';
    await sleep(clock, isCritical() ? retryMs : waitMs, signal, (wake) =>
      state.onStatusChange(({ check }) => check.id === id && wake()),
    );
    const repair = this.#all.get(id) ?? { check: id, attemptsWallMs: [], isRunning: false, ...limits };
    if (!repair.isRunning) Object.assign(repair, limits);
    const obstacle = () =>
      isCritical() ? this.#obstacleOf(repair, state.check(id)!) : 'the check is not critical';
    const rest = (detail: string) => sleep(clock, restMs, signal).then(() => ({ isGranted: false, detail }));
    // Also while the check passes, so that a plan is known if the servers are gone when it fails.
    if (!isCritical()) await this.#isInPlan();
    if (obstacle() !== '') return { isGranted: false, detail: obstacle() };
    const count = this.#countOf(repair, limits.windowMs);
    const limit = `${limits.attemptsMax} in ${durationText(limits.windowMs, 'exact')}`;
    const paused = { isGranted: false, detail: `paused at the limit of ${limit}` };
    if (count >= limits.attemptsMax && state.check(rowId(id))?.status === 'critical') return paused;
    if (await this.#isInPlan()) return rest(inMaintenance);
    // The status may be minutes old, and somebody may have repaired the service since.
    const run = await services.running.runCheck(id);
    // Another caller has begun the first attempt meanwhile.
    if ((this.#all.get(id) ?? repair) !== repair) return { isGranted: false, detail: '' };
    const result = typeof run === 'object' ? run.result : undefined;
    if (result?.cannotCheck) return rest('the check cannot be run, so the service may well work');
    if (result && result.status !== 'critical' && !works(result))
      return rest('waiting for a conclusive result');
    const hasPassed = result !== undefined && works(result);
    if (hasPassed || obstacle() !== '' || signal.aborted)
      return { isGranted: false, detail: obstacle() || 'the check works again' };
    if (this.#countOf(repair, limits.windowMs) >= limits.attemptsMax) {
      this.#report(
        id,
        `The repair has given up: ${id} is still critical at the limit of attempts, which is ${limit}. It tries again when the limit allows.`,
      );
      return paused;
    }
    repair.attemptsWallMs.push(clock.wallMs());
    repair.isRunning = true;
    this.#all.set(id, repair);
    this.#save();
    void this.#age();
    const detail = `attempt ${count + 1} of ${limit}`;
    state.recordRepair(id, 'started', detail);
    // A full disk may be what the command repairs.
    await saved.saved().catch(() => {});
    return { isGranted: true, detail };
  }

  /** Takes the outcome of the command, such as "exited with code 1", and resolves with that of the attempt. */
  async end(id: string, outcome: string): Promise<string> {
    const repair = this.#all.get(id);
    if (!repair?.isRunning || this.#settling.has(id)) return '';
    this.#settling.add(id);
    const detail = `the command ${outcome}, and the check ${(await this.#settle(id)) ? 'works again' : 'still fails'}`;
    this.#settling.delete(id);
    if (this.#stopping.signal.aborted) return '';
    repair.isRunning = false;
    this.#save();
    this.#ports.state.recordRepair(id, 'ended', detail);
    this.#report(id);
    return detail;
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

  #obstacleOf({ check, isRunning, attemptsWallMs, timeoutMs }: SavedRepair, row: OwnCheck): string {
    const { clock, state } = this.#ports;
    if (state.check(nodeMaintenance) ?? state.check(serviceMaintenancePrefix + row.serviceId))
      return inMaintenance;
    if (clock.nowMs() - this.#startedMs.get(check)! < startPeriodOf(row))
      return 'waiting for the end of the start period';
    // A caller that was killed never reports the end of its command.
    const mayRun = isRunning && Math.abs(clock.wallMs() - attemptsWallMs.at(-1)!) < timeoutMs + settleMsMin;
    return mayRun || this.#settling.has(check) ? 'waiting for the previous attempt' : '';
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
    if (own?.status === 'critical' && (row?.status === 'critical' || row?.status === 'pending')) return;
    const count = this.#countOf(repair, dayMs);
    const status = surrender ? 'critical' : count >= repeatedMin ? 'warning' : 'passing';
    if (own === undefined && status === 'passing') return;
    const { name, notes, serviceId } = (row ?? definition)!;
    const Labels = row?.definition.Labels ?? definition?.labels;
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
      definition: { StartPeriodMs: 0, AffectsDiscovery: false, ...(Labels && { Labels }) },
    });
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
        if (kept.length === 0 && this.#ports.state.check(rowId(id))?.status !== 'critical')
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
