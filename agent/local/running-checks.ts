/**
 * Runs the checks of this host, wherever they are defined, and writes their results to the rows that
 * anti-entropy sends to the servers.
 */
import { measuredValues } from '../../checks/measured-values.ts';
import type { RunReport, StatusChange } from '../../checks/reports.ts';
import type { CheckRunner } from '../../checks/runner.ts';
import type { OwnCheck } from '../../proto/schema/catalog.ts';
import { withLabels } from '../../proto/schema/check-labels.ts';
import type { CheckDefinition } from '../../proto/schema/definitions.ts';
import type { RecheckResult } from '../../proto/schema/rpc/agents.ts';
import type { CatalogStatus } from '../../proto/schema/rpc/journal.ts';
import { AliasRunner, type AliasRunnerPorts } from './alias-runner.ts';
import { FailureOutputs } from './failure-outputs.ts';
import { ItemChecks } from './item-checks.ts';
import { ProgramChecks } from './program-checks.ts';
import { ServiceRemovals } from './service-removals.ts';
import { ShutdownFailures, type ShutdownFailuresPorts } from './shutdown-failures.ts';
import type { CheckRun, TtlUpdateResult } from './types.ts';
import { ValueHistory } from './value-history.ts';

export interface RunningChecksPorts extends AliasRunnerPorts, Pick<ShutdownFailuresPorts, 'isShuttingDown'> {
  /**
   * Whether many hosts have failed or no server responds. During such an outage, no service is removed
   * automatically.
   */
  isOutage(): Promise<boolean>;
  /**
   * Called after a report for a TTL check. `pauseMs` is the time since its last result; Infinity for the
   * first result since the agent started.
   */
  onTtlReport?(pauseMs: number): void;
  makeRunner(onChange: (change: StatusChange) => void, onRun: (report: RunReport) => void): CheckRunner;
}

/** What the running checks need from the owner of their definitions. */
interface Definitions {
  originOf(definition: CheckDefinition): OwnCheck['definition'];
  removeCheck(id: string): void;
  removeService(serviceId: string, checkId: string, criticalMs: number): void;
}

export class RunningChecks {
  readonly #ports: RunningChecksPorts & Definitions;
  readonly runner: CheckRunner;
  readonly values: ValueHistory;
  readonly items: ItemChecks;
  readonly programs: ProgramChecks;
  readonly #aliases: AliasRunner;
  readonly #removals: ServiceRemovals;
  readonly #failureOutputs: FailureOutputs;
  readonly #shutdown: ShutdownFailures;
  /** The ids of the checks that `#followPrediction` keeps out of service discovery. */
  readonly #predicting = new Set<string>();

  constructor(ports: RunningChecksPorts & Definitions) {
    this.#ports = ports;
    this.values = new ValueHistory(ports.clock);
    this.#shutdown = new ShutdownFailures({ ...ports, report: (change) => this.#receiveChange(change) });
    this.runner = ports.makeRunner(
      (change) => this.#shutdown.receive(change),
      (report) => {
        this.values.record(report);
        this.items.receive(report);
        this.programs.receive(report);
        this.#failureOutputs.update(report.definition);
        this.#followPrediction(report.definition, ports.state.check(report.definition.id)?.status);
      },
    );
    this.#failureOutputs = new FailureOutputs(ports.clock, ports.state, this.runner);
    const rows = {
      node: ports.node,
      state: ports.state,
      runner: this.runner,
      putRow: this.#putRow.bind(this),
    };
    this.items = new ItemChecks({ ...rows, remove: ports.removeCheck });
    this.programs = new ProgramChecks(rows);
    this.#removals = new ServiceRemovals({ ...ports, remove: ports.removeService });
    this.#aliases = new AliasRunner(ports, this.runner);
  }

  /** See `LocalAliases.batch`. */
  batch<Result>(work: () => Result): Result {
    return this.#aliases.results.batch(work);
  }

  async stop(): Promise<void> {
    this.#shutdown.stop();
    this.#removals.stop();
    await this.runner.stop();
    this.#aliases.stop();
  }

  /**
   * Runs the check now, or waits for the run in progress. For an item that a pattern found, runs the check
   * with the pattern.
   */
  async runCheck(id: string): Promise<CheckRun | 'unknown' | 'not run'> {
    const before = this.runner.view(id);
    if (before === undefined) return 'unknown';
    const runId = before.definition.itemOf ?? id;
    const ofRun = await this.runner.runNow(runId);
    const after = this.runner.view(runId);
    if (ofRun === null || after === undefined) return 'not run';
    const result = this.items.find(runId, id, ofRun.items) ?? ofRun;
    // If the check no longer exists, it was the check of a mount, unit or container that has just passed.
    // Such checks are removed when they pass.
    const to = this.runner.view(id)?.status ?? 'passing';
    const values = measuredValues(result, this.#ports.clock.wallMs());
    return { result, durationMs: after.durationMs ?? 0, values, from: before.status, to };
  }

  /** See `CheckRunner.recheck`. The servers get the new output too, because they are about to send a message. */
  recheck(id: string, request: number): RecheckResult | null {
    const result = this.runner.recheck(id, request);
    if (result?.isRunning === false) this.#failureOutputs.update(this.runner.view(id)!.definition, true);
    return result;
  }

  /** Sets the status that an API client reports for a TTL check. */
  updateTtl(id: string, status: 'passing' | 'warning' | 'critical', output: string): TtlUpdateResult {
    const definition = this.#ports.registrations.check(id);
    if (definition === undefined) return 'unknown';
    if (definition.spec.type !== 'ttl') return 'not a TTL check';
    const before = this.runner.view(id);
    const lastWallMs = (before?.restored ? null : before?.resultWallMs) ?? Number.NEGATIVE_INFINITY;
    this.runner.setStatus(id, status, output, 'ttl');
    this.#failureOutputs.update(definition);
    this.#ports.onTtlReport?.(Math.abs(this.#ports.clock.wallMs() - lastWallMs));
    return 'updated';
  }

  /**
   * Takes the catalog's status for a check whose own status may be outdated. A full or hanging disk does not
   * keep a result from reaching the servers, so after a restart the saved status can be older than the
   * catalog's. Sending the saved status would report a recovery or a failure that never happened. A result of
   * this run takes precedence.
   */
  takeCatalogStatus({ id, serviceId, status, output }: CatalogStatus): void {
    if (this.#ports.state.check(id)?.serviceId !== serviceId) return;
    if (status === 'passing' || status === 'warning' || status === 'critical')
      this.runner.correctSavedStatus(id, status, output);
  }

  /**
   * Adds or updates a check in the local state and in the runner. The local state comes first, because the
   * runner may change the check's status at once.
   */
  put(definition: CheckDefinition): void {
    const { state } = this.#ports;
    const { spec } = definition;
    this.items.define(definition);
    this.programs.define(definition);
    // The type `refused` is a placeholder for a check that this host refuses to run. Start from scratch when
    // a check changes to or from that type, because the old status says nothing about the new check.
    const known = state.check(definition.id);
    if (known !== undefined && (known.type === 'refused') !== (spec.type === 'refused')) {
      this.#shutdown.settle(definition.id);
      this.runner.remove(definition.id);
      state.removeCheck(definition.id);
    }
    this.#aliases.define(definition.id, spec);
    // After a restart, a failing check keeps its effect until its first result.
    if (
      known?.status === 'critical' &&
      known.definition.AffectsDiscovery === false &&
      definition.affectsDiscovery === undefined
    )
      this.#predicting.add(definition.id);
    this.#putRow(definition);
    this.runner.put(definition);
    this.#removals.update(definition, this.runner.view(definition.id));
    this.#aliases.results.update(definition.id);
  }

  #putRow(definition: CheckDefinition): void {
    this.#ports.state.putCheck({
      id: definition.id,
      name: definition.name,
      notes: definition.notes,
      status: definition.initialStatus ?? 'pending',
      output: '',
      serviceId: definition.serviceId,
      type: definition.spec.type,
      definition: this.catalogDefinition(definition),
    });
  }

  /** Stops running a check. Its row stays in the local state. */
  stopCheck(id: string): void {
    this.#predicting.delete(id);
    this.#shutdown.settle(id);
    this.items.removeAllOf(id);
    this.programs.remove(id);
    this.runner.remove(id);
    this.#aliases.define(id);
    this.#removals.cancel(id);
  }

  #receiveChange(change: StatusChange): void {
    const { definition, to, output, cause } = change;
    // A pattern such as `disk: "*"` creates checks for the mounts, units or containers that it finds. Report
    // such a check to the servers only once the check fails.
    if (definition.itemOf !== undefined && this.#ports.state.check(definition.id) === undefined) {
      if (to === 'passing') return;
      this.#putRow(definition);
    }
    // The definition may have been replaced while the change was held back.
    const current = this.runner.view(definition.id)?.definition ?? definition;
    if (to === 'warning' || to === 'critical') this.programs.beforeFailure(current);
    // Before the change, so that the instance never leaves DNS.
    if (to === 'critical') this.#followPrediction(current, to);
    this.#ports.state.changeStatus(definition.id, to, output, cause, change);
    // Only after the change: a row with the old status `passing` would end a start period on the servers.
    const known = this.#ports.state.check(definition.id)?.definition;
    if (known && known.Interval !== this.#unnoticedTime(definition.id).Interval) this.#putRow(current);
    const view = this.runner.view(definition.id);
    this.#removals.update(view?.definition ?? definition, view);
  }

  catalogDefinition(definition: CheckDefinition): OwnCheck['definition'] {
    return {
      ...withLabels(this.programs.withDependencies(definition)),
      ...this.#unnoticedTime(definition.id),
      ...(this.#predicting.has(definition.id) && { AffectsDiscovery: false }),
      ...this.#ports.originOf(definition),
    };
  }

  /** A check only notifies while it is critical with a mere prediction, unless its definition says otherwise. */
  #followPrediction(definition: CheckDefinition, status: string | undefined): void {
    const { id, affectsDiscovery } = definition;
    const result = status === 'critical' ? this.runner.view(id)?.lastResult : undefined;
    if (result?.status !== 'critical' && status === 'critical') return;
    const isPredicting = result?.isPrediction === true && affectsDiscovery === undefined;
    if (isPredicting === this.#predicting.has(id)) return;
    if (isPredicting) this.#predicting.add(id);
    else this.#predicting.delete(id);
    if (status !== undefined) this.#putRow(definition);
  }

  /**
   * Tells the servers how long before its failure a check has last worked, if that is over a minute. A daily
   * check may have failed together with its parent, and only notice it late. See `same-failure.ts`.
   */
  #unnoticedTime(id: string): { Interval?: string } {
    const { status, changedWallMs = 0, workedWallMs = Infinity } = this.runner.view(id) ?? {};
    const seconds = Math.round((changedWallMs - workedWallMs) / 1_000);
    return status === 'critical' && seconds > 60 ? { Interval: `${seconds}s` } : {};
  }
}
