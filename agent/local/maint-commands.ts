/**
 * The agent's part of `rollcall maint -- COMMAND`: it waits for the host's turn, starts maintenance mode, and
 * ends that mode when the host is healthy again. The command runs in the caller's terminal, and the caller
 * only reports its progress. The work is saved, because the command may restart the agent or the host.
 *
 *     waiting ─► ready ─► running ─► checking ─► ended
 *
 * `running` also ends with a new start of the host. When the time limit is over, the checks decide once,
 * without the minute.
 */

import type { CheckView, RunReport } from '../../checks/reports.ts';
import type { CheckRunner } from '../../checks/runner.ts';
import { scheduleOf } from '../../checks/schedule.ts';
import { ExpectedError, isExpected } from '../../proto/errors.ts';
import type { Rpc } from '../../proto/rpc/rpc.ts';
import type { Clock, StoredValue } from '../../proto/runtime/host.ts';
import { sleep } from '../../proto/runtime/tasks/notifier.ts';
import type { OwnService } from '../../proto/schema/catalog.ts';
import { nodeMaintenance, serviceMaintenancePrefix, type workPhases } from '../../proto/schema/constants.ts';
import { discoveryStatus } from '../../proto/schema/consul-status.ts';
import { joinNames } from '../../proto/wording/join-names.ts';
import type { Journal } from '../link/journal/journal.ts';
import type { LocalState } from './local-state.ts';
import type { Maintenance } from './maintenance.ts';

export interface MaintRequest {
  /** Chosen by the caller. */
  readonly id: number;
  /** Service ids. `['']` stands for the whole host. */
  readonly services: readonly string[];
  readonly reason: string;
  readonly durationMs: number;
  /** Set if the host waits for its turn. `onePer` is a key of `node_meta`, or ''. */
  readonly turn?: { readonly onePer: string } | undefined;
  readonly accessorId?: string | undefined;
}

/** What the caller says about its command. */
export const commandStates = ['waiting', 'running', 'finished', 'cancelled'] as const;

export interface SavedMaintCommand extends MaintRequest {
  phase: (typeof workPhases)[number];
  /** What the work waits for. When it has ended: why it has failed, or ''. */
  detail: string;
  remarks: string[];
  /** True from the first request for a turn until the servers have stored its end. */
  mayHaveTurn: boolean;
  /** Set when the maintenance begins. */
  start?: {
    readonly bootId: string | null;
    untilWallMs: number;
    /** The names of the services in `services`. A deployment may register them again with other ids. */
    readonly serviceNames?: readonly string[];
    readonly criticalChecks: readonly string[];
    /** For each service whose maintenance this work has started, the `ID` of the time limit. */
    readonly limits: ReadonlyArray<readonly [service: string, id: number]>;
  };
}

/** What is lost in a restart of the agent, so that the checks begin anew. Times are monotonic. */
interface Progress {
  readonly work: SavedMaintCommand;
  reportedMs: number;
  /** The revision of the journal that has the newest change of the maintenance. */
  revision: number;
  healthySinceMs: number;
  /** When the checks began, on the wall clock. */
  checkingWallMs?: number;
  failedRun?: { readonly id: string; readonly atMs: number };
  /** When the newest run of each check has ended, by check id. Infinity while the check runs. */
  readonly ranMs: Map<string, number>;
}

export interface MaintPorts {
  readonly node: string;
  readonly clock: Clock;
  readonly state: LocalState;
  /** See `AgentHost.bootId`. */
  readonly bootId: string | null;
  readonly saved: StoredValue<readonly SavedMaintCommand[]>;
  readonly runner: CheckRunner;
  readonly maintenance: Maintenance;
  readonly journal: Pick<Journal, 'lastRevision' | 'length'>;
  rpc(): Pick<Rpc, 'call'>;
}

const stepMs = 1_000;
const healthyMs = 60_000;
/** A failing check runs this often, so that a long `interval` does not keep a healthy host out of DNS. */
const retryMs = 10_000;
/** A caller that is silent for this long before its command has started gets no turn, and loses its maintenance. */
const silentCallerMs = 20_000;
const commandsMax = 32;

export class MaintCommands {
  readonly #ports: MaintPorts;
  readonly #all = new Map<number, Progress>();
  readonly #stopping = new AbortController();
  #isFollowing = false;

  constructor(ports: MaintPorts) {
    this.#ports = ports;
  }

  /** Continues the saved work. Call it after the maintenance is restored. */
  restore(): void {
    for (const work of structuredClone(this.#ports.saved.read() ?? [])) {
      if (work.phase === 'running' && work.start!.bootId !== this.#ports.bootId) work.phase = 'checking';
      this.#add(work);
    }
    void this.#follow();
  }

  stop(): void {
    this.#stopping.abort();
  }

  /** Resolves when the last change is on disk. */
  saved(): Promise<void> {
    return this.#ports.saved.saved();
  }

  /**
   * Takes the caller's report, and creates the work at its first one. `isStored` says whether the servers have
   * the newest change of the maintenance and the turn. Throws NOT_FOUND if a later report is about unknown work, and
   * BAD_REQUEST if 32 commands are in progress.
   */
  report(request: MaintRequest, command: (typeof commandStates)[number]) {
    const { clock, journal } = this.#ports;
    let progress = this.#all.get(request.id);
    if (progress === undefined && command !== 'waiting')
      throw new ExpectedError('NOT_FOUND', 'the agent no longer knows this maintenance');
    progress ??= this.#create(request);
    const { work } = progress;
    const { phase, mayHaveTurn } = work;
    progress.reportedMs = clock.nowMs();
    if (command === 'waiting' && phase === 'waiting' && !work.turn) this.#begin(progress);
    else if (command === 'waiting' && phase === 'waiting') work.mayHaveTurn = true;
    else if (command === 'running' && phase === 'ready') work.phase = 'running';
    else if (command === 'finished' && phase === 'running') work.phase = 'checking';
    else if (command === 'cancelled' && phase !== 'ended') this.#end(progress, 'the work was cancelled');
    if (work.phase !== phase || work.mayHaveTurn !== mayHaveTurn) this.#save();
    void this.#follow();
    const isStored = journal.length === 0 || journal.lastRevision - journal.length >= progress.revision;
    return { ...work, isStored: isStored && !(work.phase === 'ended' && work.mayHaveTurn) };
  }

  /** Returns what the work with this id is about, and who has begun it. */
  find(id: number): MaintRequest | undefined {
    return this.#all.get(id)?.work;
  }

  /** Somebody has turned the maintenance of this service off, which also ends the turn of its work. */
  endTimeOf(service: string): void {
    const all = [...this.#all.values()].filter(
      ({ work }) => this.#isActive(work) && work.services.includes(service),
    );
    for (const { work } of all) if (work.start) work.start.untilWallMs = 0;
    if (all.length > 0) this.#save();
  }

  /** A failed run restarts the minute, even if the next run passes before the next step. */
  receive({ definition: { id }, result }: RunReport): void {
    if (result.status !== 'critical') return;
    for (const progress of this.#all.values()) {
      const view = progress.work.phase === 'checking' && this.#ports.runner.view(id);
      if (!view || !isNewFailure(progress.work, view) || !keepsOutOfDns(view)) continue;
      progress.healthySinceMs = Infinity;
      progress.failedRun = { id, atMs: this.#ports.clock.nowMs() };
    }
  }

  #create(request: MaintRequest): Progress {
    const old = [...this.#all.values()].find((each) => !this.#isActive(each.work));
    if (this.#all.size >= commandsMax && (old === undefined || !this.#all.delete(old.work.id)))
      throw new ExpectedError(
        'BAD_REQUEST',
        `${commandsMax} commands are in maintenance on this host already`,
      );
    return this.#add({ ...request, phase: 'waiting', detail: '', remarks: [], mayHaveTurn: false });
  }

  #add(work: SavedMaintCommand): Progress {
    const reportedMs = this.#ports.clock.nowMs();
    const progress = { work, reportedMs, revision: 0, healthySinceMs: Infinity, ranMs: new Map() };
    this.#all.set(work.id, progress);
    return progress;
  }

  #save(): void {
    this.#ports.saved.write(structuredClone([...this.#all.values()].map(({ work }) => work)));
  }

  /** A command that outlasts its time limit needs no steps until it has finished. */
  #isActive(work: SavedMaintCommand): boolean {
    if (work.phase === 'running') return work.mayHaveTurn || !this.#isOver(work);
    return work.mayHaveTurn || work.phase === 'ready' || work.phase === 'checking';
  }

  async #follow(): Promise<void> {
    if (this.#isFollowing) return;
    this.#isFollowing = true;
    const { signal } = this.#stopping;
    const busy = new Set<Progress>();
    while (!signal.aborted) {
      const active = [...this.#all.values()].filter(({ work }) => this.#isActive(work));
      if (active.length === 0) break;
      // A call that waits for a leader must not delay other work.
      for (const progress of active.filter((each) => !busy.has(each))) {
        busy.add(progress);
        void this.#step(progress).finally(() => busy.delete(progress));
      }
      await sleep(this.#ports.clock, stepMs, signal);
    }
    this.#isFollowing = false;
  }

  async #step(progress: Progress): Promise<void> {
    const { work } = progress;
    const isSilent = this.#ports.clock.nowMs() - progress.reportedMs > silentCallerMs;
    switch (work.phase) {
      case 'waiting':
        return isSilent ? this.#endTurn(work) : this.#askForTurn(progress);
      case 'ready':
        if (isSilent || this.#isOver(work))
          this.#end(progress, 'the maintenance has ended before the command could start');
        return;
      case 'running':
        return this.#isOver(work) ? this.#endTurn(work) : undefined;
      case 'checking':
        return this.#check(progress);
      case 'ended':
        return this.#endTurn(work);
    }
  }

  async #askForTurn(progress: Progress): Promise<void> {
    const { node, clock, rpc } = this.#ports;
    const { work } = progress;
    const { id, durationMs, turn } = work;
    try {
      const answer = await rpc().call('maintenance.beginTurn', { node, id, durationMs, ...turn! });
      if (work.phase !== 'waiting' || this.#stopping.signal.aborted) return;
      work.detail = answer.waitsFor;
      if (answer.isAlone) work.remarks.push('this host shares no service with another host');
      if (answer.waitsFor === '') this.#begin(progress);
      else await sleep(clock, answer.retryMs - stepMs, this.#stopping.signal);
    } catch (error) {
      if (!isExpected(error)) throw error;
      if (work.phase !== 'waiting') return;
      work.detail = error.message;
      if (error.code === 'BAD_REQUEST') this.#end(progress, error.message);
    }
  }

  async #endTurn(work: SavedMaintCommand): Promise<void> {
    const { node, rpc } = this.#ports;
    try {
      await rpc().call('maintenance.endTurn', { node, id: work.id });
    } catch (error) {
      if (!isExpected(error)) throw error;
      return;
    }
    work.mayHaveTurn = false;
    if (!this.#stopping.signal.aborted) this.#save();
  }

  #begin(progress: Progress): void {
    const { clock, state, journal, bootId } = this.#ports;
    const { work } = progress;
    const off = work.services.filter((service) => state.check(checkIdOf(service)) === undefined);
    if (off.length < work.services.length)
      work.remarks.push('maintenance mode was on already, and stays as it is');
    for (const service of off)
      this.#ports.maintenance.set(
        service,
        true,
        work.reason,
        work.durationMs,
        work.accessorId,
        service === '',
      );
    // Nomad may move its services to another host for good.
    const isCovered = ({ id }: OwnService) =>
      work.services.includes(id) || (work.services[0] === '' && !id.startsWith('_nomad-'));
    work.start = {
      serviceNames: [
        ...new Set(
          state
            .ownServices()
            .filter(isCovered)
            .map(({ name }) => name),
        ),
      ],
      bootId,
      untilWallMs: clock.wallMs() + work.durationMs,
      criticalChecks: state.ownChecks().flatMap(({ id, status }) => (status === 'critical' ? id : [])),
      limits: off.map((service) => [service, this.#limitOf(service) ?? 0]),
    };
    work.phase = 'ready';
    progress.revision = journal.lastRevision;
    this.#save();
  }

  #limitOf(service: string): number | undefined {
    return this.#ports.state.check(checkIdOf(service))?.definition.TimeLimit?.ID;
  }

  /** The services whose maintenance is still the one that this work has started. */
  #ownServices({ start }: SavedMaintCommand): string[] {
    return start?.limits.flatMap(([service, id]) => (this.#limitOf(service) === id ? service : [])) ?? [];
  }

  /**
   * Whether the time is over, or somebody has ended or replaced the host's maintenance. The maintenance of a
   * service is also lost when a deployment registers that service anew, and the work then goes on.
   */
  #isOver(work: SavedMaintCommand): boolean {
    const { limits, untilWallMs } = work.start!;
    if (this.#ownServices(work).length > 0) return false;
    const hadHost = limits.some(([service]) => service === '');
    return hadHost || this.#ports.clock.wallMs() >= untilWallMs;
  }

  #check(progress: Progress): void {
    const { work, ranMs } = progress;
    const nowMs = this.#ports.clock.nowMs();
    const views = this.#ports.runner.views().filter((view) => concerns(work, view));
    const failing = views.filter((view) => isNewFailure(work, view));
    const isOver = this.#isOver(work);
    const other = [...this.#all.values()].find(
      ({ work: each }) =>
        ['ready', 'running'].includes(each.phase) && !this.#isOver(each) && overlaps(work, each),
    );
    const lost = (work.start!.serviceNames ?? []).filter(
      (name) => !this.#ports.state.ownServices().some((service) => service.name === name),
    );
    // A check that only notifies must not keep the host out of DNS. It makes the command fail after the minute.
    progress.healthySinceMs =
      failing.some(keepsOutOfDns) || lost.length > 0 || other
        ? Infinity
        : Math.min(progress.healthySinceMs, nowMs);
    // All checks run once more at the end of the minute. With `interval: 5m`, a program that crashes soon after
    // its start would otherwise pass.
    // A check that cannot judge yet, as during the first crashes of a container, gets another minute.
    const inDoubt = views.filter((view) => view.lastResult?.isInconclusive && keepsOutOfDns(view));
    const minuteEndMs = progress.healthySinceMs + healthyMs * (inDoubt.length > 0 ? 2 : 1);
    const retried = new Set(failing.map(({ definition }) => definition.itemOf ?? definition.id));
    const ids = views.filter(hasInterval).map(({ definition }) => definition.id);
    for (const id of ids) {
      const lastMs = ranMs.get(id);
      const isRetried = retried.has(id) && !isOver && nowMs >= lastMs! + retryMs;
      if (lastMs === undefined || isRetried || (nowMs >= minuteEndMs && lastMs < minuteEndMs))
        void this.#run(id, ranMs);
    }
    const { failedRun } = progress;
    let failure =
      failing.length === 0 ? '' : `${namesOf(failing)} ${failing.length > 1 ? 'are' : 'is'} failing`;
    if (failedRun && nowMs < failedRun.atMs + healthyMs)
      failure ||= `${failedRun.id} has failed within the last minute`;
    if (lost.length > 0) failure ||= `the service ${joinNames(lost)} is not registered`;
    const { awaited, unproven } = this.#withoutNewResult(progress, views);
    if (awaited.length > 0)
      failure ||= `${namesOf(awaited)} ${awaited.length > 1 ? 'have' : 'has'} not passed since the command`;
    const hasResults = ids.every((id) => ranMs.get(id) !== Infinity);
    if (hasResults && (isOver || (nowMs >= minuteEndMs && awaited.length === 0))) {
      if (unproven.length > 0)
        work.remarks.push(`no result of ${namesOf(unproven)} is due within --for, so none was awaited`);
      if (inDoubt.length > 0) work.remarks.push(`the result of ${namesOf(inDoubt)} is not certain yet`);
      this.#end(progress, failure || this.#downService(views));
    } else if (other !== undefined) work.detail = `other work is in progress: ${other.work.reason}`;
    else work.detail = failure || 'the checks must pass for a minute';
  }

  /**
   * Returns the `ttl` and `cron` checks that have had no result since the command, which the agent cannot run
   * itself. Those that keep a service out of DNS are `awaited`, if their next result is due within the time limit.
   */
  #withoutNewResult(progress: Progress, views: readonly CheckView[]) {
    const { clock, node } = this.#ports;
    progress.checkingWallMs ??= clock.wallMs();
    const sinceWallMs = progress.checkingWallMs;
    const { untilWallMs, criticalChecks } = progress.work.start!;
    const all = views.filter(
      ({ definition: { id, cron, spec, itemOf }, resultWallMs }) =>
        (cron !== null || spec.type === 'ttl') &&
        !itemOf &&
        (resultWallMs ?? 0) < sinceWallMs &&
        !criticalChecks.includes(id),
    );
    const dueWallMs = ({ definition, resultWallMs }: CheckView) =>
      definition.spec.type === 'ttl'
        ? (resultWallMs ?? sinceWallMs) + definition.spec.ttlMs
        : (scheduleOf(node, definition).nextCronWallMs!(sinceWallMs) ?? Infinity);
    const awaited = all.filter((view) => keepsOutOfDns(view) && dueWallMs(view) < untilWallMs);
    return { awaited, unproven: all.filter((view) => keepsOutOfDns(view) && !awaited.includes(view)) };
  }

  /** Says why a service is down whose check was failing before the command too, or returns ''. */
  #downService(views: readonly CheckView[]): string {
    const { state } = this.#ports;
    const down = views.filter(({ definition: { id } }) => {
      const row = state.check(id);
      return row && discoveryStatus(row, 'critical') === 'critical' && state.ownServices().length > 0;
    });
    return down.length === 0 ? '' : `${namesOf(down)} ${down.length > 1 ? 'are' : 'is'} still not passing`;
  }

  async #run(id: string, ranMs: Progress['ranMs']): Promise<void> {
    ranMs.set(id, Infinity);
    // A check that a reload has replaced has no result, and runs again.
    if ((await this.#ports.runner.runNow(id)) === null) ranMs.delete(id);
    else ranMs.set(id, this.#ports.clock.nowMs());
  }

  #end(progress: Progress, failure: string): void {
    const { work } = progress;
    for (const service of this.#ownServices(work))
      this.#ports.maintenance.set(service, false, '', undefined, work.accessorId);
    Object.assign(work, { phase: 'ended', detail: failure });
    progress.revision = this.#ports.journal.lastRevision;
    this.#save();
  }
}

function checkIdOf(service: string): string {
  return service === '' ? nodeMaintenance : serviceMaintenancePrefix + service;
}

function overlaps(a: SavedMaintCommand, b: SavedMaintCommand): boolean {
  return a.services.some((service) => service === '' || b.services.includes(service) || b.services[0] === '');
}

/** An alias check is left out, because it follows the maintenance itself, or the checks of another host. */
function concerns({ services }: SavedMaintCommand, { definition: { serviceId, spec } }: CheckView): boolean {
  return spec.type !== 'alias' && (services[0] === '' || serviceId === '' || services.includes(serviceId));
}

function keepsOutOfDns({ definition }: CheckView): boolean {
  return definition.affectsDiscovery !== false;
}

function isNewFailure(work: SavedMaintCommand, view: CheckView): boolean {
  const { status, result, definition } = view;
  // After a reboot, a check is pending until it has passed.
  const isFailing =
    status === 'critical' || result === 'critical' || (status === 'pending' && hasInterval(view));
  return isFailing && concerns(work, view) && !work.start!.criticalChecks.includes(definition.id);
}

/** A mount, unit or container is run by the check whose pattern has found it. */
function hasInterval({ definition: { intervalMs, cron, itemOf } }: CheckView): boolean {
  return intervalMs > 0 && cron === null && itemOf === undefined;
}

function namesOf(views: readonly CheckView[]): string {
  return joinNames(views.map(({ definition }) => definition.id));
}
