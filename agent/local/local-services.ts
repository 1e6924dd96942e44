/**
 * Services and checks of this host. Combines the definitions from files and from the API, the runner of the
 * checks, the catalog entries that anti-entropy sends to the servers, and maintenance mode.
 */

import type { RunReport, StatusChange } from '../../checks/reports.ts';
import type { CheckRunner } from '../../checks/runner.ts';
import type { CheckResult } from '../../checks/types/check-type.ts';
import { ExpectedError } from '../../proto/errors.ts';
import { isMaintenanceId, isReservedCheckId, reservedIdText } from '../../proto/schema/built-in-checks.ts';
import type { OwnCheck, OwnService } from '../../proto/schema/catalog.ts';
import { withLabels } from '../../proto/schema/check-labels.ts';
import { isRestrictedInApi } from '../../proto/schema/check-type-table.ts';
import { withConsulMeaning } from '../../proto/schema/consul-meaning.ts';
import type { CheckDefinition, ServiceDefinition } from '../../proto/schema/definitions.ts';
import type { RecheckResult } from '../../proto/schema/rpc/agents.ts';
import type { CatalogStatus } from '../../proto/schema/rpc/journal.ts';
import type { AgentConfig } from '../config/agent-config.ts';
import { type DefinitionChange, diffDefinitions, type Registered } from '../config/reload/config-diff.ts';
import { AgentChecks } from './agent-checks.ts';
import { AliasAccess, type AliasAccessHost } from './alias-access.ts';
import { LocalAliases } from './alias-checks.ts';
import { FailureOutputs } from './failure-outputs.ts';
import { ItemChecks } from './item-checks.ts';
import { Maintenance, type MaintenancePorts } from './maintenance.ts';
import { ProgramChecks } from './program-checks.ts';
import type { Registrations, Source } from './registrations.ts';
import { ServiceRemovals } from './service-removals.ts';
import { chooseSharedChecks, type SharedCheck } from './shared-checks.ts';
import { ShutdownFailures, type ShutdownFailuresPorts } from './shutdown-failures.ts';
import type { CheckMetrics, CheckRun, LocalCheck, TtlUpdateResult } from './types.ts';
import { ValueHistory } from './value-history.ts';

export type LocalSettings = Pick<AgentConfig, 'services' | 'checks' | 'enableScriptChecks'>;

/** Additional permissions of the API client that registers a service or check. */
export interface ClientRights {
  /**
   * Whether the client's token has `node:write` for this node. If so, the client's checks override fleet
   * checks (checks distributed with `rollcall apply`) that have the same id. Default: false.
   */
  readonly hasNodeWrite?: boolean;
}

export interface LocalServicesPorts extends MaintenancePorts, Pick<ShutdownFailuresPorts, 'isShuttingDown'> {
  readonly node: string;
  readonly registrations: Registrations;
  /** Called when the agent itself removes a check that an API client had registered. */
  onDropped(id: string, reason: string): void;
  /**
   * Called when a local check replaces a fleet check (a check from `rollcall apply`) with the same id. Called
   * again after each start of the agent.
   */
  onOverride(id: string): void;
  /** Called when somebody turns off the maintenance of a service, or with '' that of the host. */
  onMaintenanceOff?(serviceId: string): void;
  /**
   * Whether many hosts have failed or no server responds. During such an outage, no service is removed
   * automatically.
   */
  isOutage(): Promise<boolean>;
  /** Called before a service is removed because of `deregister_critical_service_after`. */
  onServiceRemoved(serviceId: string, checkId: string, criticalMs: number): void;
  /**
   * Called after a report for a TTL check. `pauseMs` is the time since its last result; Infinity for the
   * first result since the agent started.
   */
  onTtlReport?(pauseMs: number): void;
  /** Resolves the token of an alias check to its permissions. Undefined while access control is off. */
  readonly accessOf?: AliasAccessHost['accessOf'] | undefined;
  makeRunner(onChange: (change: StatusChange) => void, onRun: (report: RunReport) => void): CheckRunner;
}

export class LocalServices {
  readonly #ports: LocalServicesPorts;
  readonly runner: CheckRunner;
  /** Alias checks for services of this node. */
  readonly #aliases = new LocalAliases((id, result) => this.#receiveAliasResult(id, result));
  readonly #aliasAccess: AliasAccess | null;
  readonly #removals: ServiceRemovals;
  readonly maintenance: Maintenance;
  readonly #items: ItemChecks;
  readonly #programs: ProgramChecks;
  readonly #failureOutputs: FailureOutputs;
  readonly #shutdown: ShutdownFailures;
  /** The ids of the checks that `#followPrediction` keeps out of service discovery. */
  readonly #predicting = new Set<string>();
  /**
   * The fleet checks (checks distributed with `rollcall apply`) that are meant for this host, keyed by id.
   * This includes fleet checks that a local check overrides.
   */
  #fleet: ReadonlyMap<string, CheckDefinition> = new Map();
  /** The default checks of the package, keyed by id, including those that another check replaces. */
  #defaults = new Map<string, CheckDefinition>();
  /** The fleet checks and default checks that run, keyed by id. */
  #shared: ReadonlyMap<string, SharedCheck> = new Map();
  /** Ids of the fleet checks that do not run because a local check has the same id. */
  #overridden: ReadonlySet<string> = new Set();
  readonly values: ValueHistory;
  readonly agentChecks: AgentChecks;
  /** The checks with `once_per_site`, which `SiteChecks` runs. Undefined until the configuration is applied. */
  siteChecks?: readonly CheckDefinition[];

  constructor(ports: LocalServicesPorts) {
    this.#ports = ports;
    this.maintenance = new Maintenance(ports);
    this.agentChecks = new AgentChecks(ports.clock, ports.state);
    const { node, clock, accessOf } = ports;
    const report = this.#setAliasStatus.bind(this);
    this.#aliasAccess = accessOf === undefined ? null : new AliasAccess({ node, clock, accessOf, report });
    this.values = new ValueHistory(ports.clock);
    this.#shutdown = new ShutdownFailures({ ...ports, report: (change) => this.#receiveChange(change) });
    this.runner = ports.makeRunner(
      (change) => this.#shutdown.receive(change),
      (report) => {
        this.values.record(report);
        this.#items.receive(report);
        this.#programs.receive(report);
        this.#failureOutputs.update(report.definition);
        this.#followPrediction(report.definition, ports.state.check(report.definition.id)?.status);
      },
    );
    this.#failureOutputs = new FailureOutputs(ports.clock, ports.state, this.runner);
    const rows = { node, state: ports.state, runner: this.runner, putRow: this.#putRow.bind(this) };
    this.#items = new ItemChecks({ ...rows, remove: (id) => this.#removeCheck(id) });
    this.#programs = new ProgramChecks(rows);
    this.#removals = new ServiceRemovals({
      clock: ports.clock,
      isOutage: () => ports.isOutage(),
      remove: (serviceId, checkId, criticalMs) => {
        ports.onServiceRemoved(serviceId, checkId, criticalMs);
        this.deregisterService(serviceId);
      },
    });
    ports.state.subscribeToChecks((id, check) => this.#aliases.receive(id, check));
  }

  /**
   * Restores what API clients registered before the restart, then applies the configuration and the fleet
   * checks.
   */
  start(settings: LocalSettings, fleet: readonly CheckDefinition[] = []): void {
    const { registrations, state } = this.#ports;
    // `#runApiChecks` adds the other services, each next to its checks, so that both reach the servers in one
    // batch.
    const checked = new Set(registrations.apiChecks().map(({ serviceId }) => serviceId));
    for (const service of registrations.services())
      if (!checked.has(service.id)) state.putService(rowOf(service));
    // Set the fleet checks first, so that no default check takes the place of a fleet check for a moment.
    this.#fleet = byId(fleet);
    this.apply(settings);
    this.agentChecks.restore();
    this.#removeUnregistered();
    this.maintenance.restore();
  }

  /**
   * Applies a configuration: services and checks that are no longer in the files are removed. Returns all
   * changes, including those of services and checks that API clients registered.
   */
  apply(settings: LocalSettings): readonly DefinitionChange[] {
    return this.#aliases.batch(() => this.#apply(settings));
  }

  #apply(settings: LocalSettings): readonly DefinitionChange[] {
    const before = this.#registered();
    this.#runApiChecks(settings);
    const { registrations } = this.#ports;
    this.siteChecks = settings.checks.filter(({ oncePerSite }) => oncePerSite);
    const own = settings.checks.filter(({ isDefault, oncePerSite }) => !isDefault && !oncePerSite);
    const missing = registrations.missingFrom({ services: settings.services, checks: own });
    for (const id of missing.services) this.deregisterService(id);
    this.#defaults = byId(settings.checks.filter(({ isDefault }) => isDefault));
    for (const id of missing.checks) {
      // The default check or its fleet check takes over the status, so that a failure stays one problem.
      if (this.#defaults.has(id) && registrations.check(id)?.serviceId === '') registrations.removeCheck(id);
      else this.#removeCheck(id);
    }
    this.#reportReplacedChecks([...own, ...settings.services.flatMap(({ checks }) => checks)]);
    for (const service of settings.services) this.#putService(service, 'file');
    for (const check of own) this.#putCheck(check, 'file');
    this.#runSharedChecks({ hasNewDefaults: true });
    this.#programs.update();
    return diffDefinitions(before, this.#registered());
  }

  /**
   * Replaces this host's fleet checks, the checks distributed with `rollcall apply`. A fleet check that names
   * a service only runs while this host has that service. A fleet check does not run if the host's
   * administrator has defined a check with the same id.
   */
  setFleetChecks(checks: readonly CheckDefinition[]): void {
    this.#fleet = byId(checks);
    this.#runSharedChecks();
  }

  /**
   * Starts, replaces and removes fleet checks and default checks. A replaced check keeps its status until its
   * next run.
   */
  #runSharedChecks({ hasNewDefaults = false } = {}): void {
    const { registrations } = this.#ports;
    const mayRun = ({ id, serviceId }: CheckDefinition) =>
      !registrations.isOfAdministrator(id) && this.#hasOwner(serviceId);
    const before = this.#shared;
    this.#shared = chooseSharedChecks(
      [...this.#defaults.values()].filter(mayRun),
      [...this.#fleet.values()].filter(mayRun),
    );
    for (const [id, { definition, source }] of before) {
      const isGone = this.#shared.get(id)?.definition.serviceId !== definition.serviceId;
      if (isGone && registrations.sourceOf(id) === source) this.#removeCheck(id);
    }
    for (const [id, { definition, source }] of this.#shared) {
      if (registrations.check(id) === definition && !hasNewDefaults) continue;
      if (registrations.sourceOf(id) === 'api') {
        this.#ports.onDropped(id, `a ${source} check has this id, and the client did not have node:write`);
        // Remove the client's check first. Otherwise the fleet check would inherit the status that the client
        // had set.
        this.#removeCheck(id);
      }
      this.#putCheck(definition, source);
    }
    this.#markOverrides();
  }

  /**
   * Finds the local checks that replace a fleet check with the same id, reports them and marks them in the
   * catalog. The agent has to do this itself, because `rollcall apply` cannot warn about a host that joins
   * later, or about a local check that is added later.
   */
  #markOverrides(): void {
    const { registrations, state, onOverride } = this.#ports;
    const before = this.#overridden;
    const ids = [...this.#fleet.keys()].filter(
      (id) => registrations.isOfAdministrator(id) && this.hasFleetCheck(id),
    );
    this.#overridden = new Set(ids);
    for (const id of new Set([...before, ...ids])) {
      if (before.has(id) === this.#overridden.has(id)) continue;
      if (!before.has(id)) onOverride(id);
      const [row, definition] = [state.check(id), registrations.check(id)];
      if (row && definition) state.putCheck({ ...row, definition: this.#catalogDefinition(definition) });
    }
  }

  #catalogDefinition(definition: CheckDefinition): OwnCheck['definition'] {
    const { registrations } = this.#ports;
    const { id, itemOf: definedId = id } = definition;
    const source = registrations.sourceOf(definedId);
    const refusedId = this.#shared.get(id)?.refusedId;
    return {
      ...withLabels(this.#programs.withDependencies(definition)),
      ...this.#unnoticedTime(id),
      ...(this.#predicting.has(id) && { AffectsDiscovery: false }),
      ...(source === 'fleet' && { FleetCheck: true }),
      ...(source !== 'api' && this.#defaults.has(definedId) && { HasDefault: true }),
      ...(refusedId !== undefined && { RefusedFleetCheck: refusedId }),
      ...(registrations.isOfAdministrator(id) && this.hasFleetCheck(id) && { OverridesFleetCheck: true }),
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

  /**
   * Whether the service that a check belongs to is registered on this host. Always true for '', which stands
   * for the node.
   */
  #hasOwner(serviceId: string): boolean {
    return serviceId === '' || this.#ports.registrations.service(serviceId) !== undefined;
  }

  /**
   * Whether a fleet check (a check distributed with `rollcall apply`) with this id applies to this host,
   * either now or once the service `addedService` is registered.
   */
  hasFleetCheck(id: string, addedService = ''): boolean {
    const serviceId = this.#fleet.get(id)?.serviceId;
    return serviceId !== undefined && (serviceId === addedService || this.#hasOwner(serviceId));
  }

  async stop(): Promise<void> {
    this.#shutdown.stop();
    this.#removals.stop();
    this.maintenance.stop();
    this.agentChecks.stop();
    await this.runner.stop();
    this.#aliasAccess?.stop();
  }

  checks(): readonly LocalCheck[] {
    return this.#ports.state.ownChecks().map((row) => this.#describe(row));
  }

  /** Returns the metrics from the newest run of each check. Checks without metrics are left out. */
  measured(): readonly CheckMetrics[] {
    return this.runner.views().flatMap(({ definition, lastResult }) => {
      const { metrics = [] } = lastResult ?? {};
      return metrics.length === 0 ? [] : [{ check: definition.id, service: definition.serviceId, metrics }];
    });
  }

  services(): readonly OwnService[] {
    return this.#ports.state.ownServices();
  }

  /**
   * Returns the secret of the ACL token with which an alias check reads other checks: the token that the
   * check was registered with, or else the token of the check's service. Undefined means that the check uses
   * the agent's permissions.
   */
  tokenOf(id: string): string | undefined {
    const { registrations } = this.#ports;
    const check = registrations.check(id);
    return check?.token || registrations.service(check?.serviceId ?? '')?.token || undefined;
  }

  /**
   * Registers a check for an API client. Throws BAD_REQUEST if a check of another service already has this
   * id.
   */
  registerCheck(definition: CheckDefinition, { hasNodeWrite }: ClientRights = {}): void {
    if (definition.oncePerSite)
      throw new ExpectedError('BAD_REQUEST', 'OncePerSite works only in the configuration files of an agent');
    this.#assertIdIsFree(definition);
    this.#putCheck(withConsulMeaning(definition), 'api', hasNodeWrite);
    this.#runSharedChecks();
  }

  /**
   * Removes a check, and returns false if there is no such check. Throws BAD_REQUEST for a built-in check,
   * for an item that a pattern found, and for a check distributed with `rollcall apply`.
   */
  deregisterCheck(id: string): boolean {
    if (isReservedCheckId(id)) throw new ExpectedError('BAD_REQUEST', reservedIdText('check', id));
    const itemOf = this.runner.view(id)?.definition.itemOf;
    if (itemOf !== undefined) {
      throw new ExpectedError(
        'BAD_REQUEST',
        `"${id}" was found by the check "${itemOf}": add it to \`exclude\` there`,
      );
    }
    if (this.#ports.registrations.sourceOf(id) === 'fleet') {
      throw new ExpectedError(
        'BAD_REQUEST',
        `"${id}" is a fleet check: change it with \`rollcall apply\`, or run \`rollcall remove check ${id}\``,
      );
    }
    // Like every check from a file, a default check stays removed until the next reload.
    if (this.#ports.registrations.sourceOf(id) === 'default') this.#defaults.delete(id);
    const existed = this.#removeCheck(id);
    this.#runSharedChecks();
    return existed;
  }

  #removeCheck(id: string): boolean {
    this.#stopCheck(id);
    this.#ports.state.removeCheck(id);
    return this.#ports.registrations.removeCheck(id);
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
    const result = this.#items.find(runId, id, ofRun.items) ?? ofRun;
    // If the check no longer exists, it was the check of a mount, unit or container that has just passed.
    // Such checks are removed when they pass.
    const to = this.runner.view(id)?.status ?? 'passing';
    return { result, durationMs: after.durationMs ?? 0, from: before.status, to };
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
   * Registers a service for an API client. Existing checks of the service that are not in the definition are
   * kept, unless `replaceChecks` is set. Throws BAD_REQUEST if a check has the same id as a check of another
   * service.
   */
  registerService(definition: ServiceDefinition, options: ClientRights & { replaceChecks: boolean }): void {
    for (const check of definition.checks) this.#assertIdIsFree(check);
    this.#aliases.batch(() => {
      if (options.replaceChecks) {
        const kept = new Set(definition.checks.map(({ id }) => id));
        for (const { id } of this.#ports.registrations.checksOf(definition.id)) {
          if (!kept.has(id) && this.#ports.registrations.sourceOf(id) !== 'fleet') this.#removeCheck(id);
        }
      }
      const checks = definition.checks.map(withConsulMeaning);
      this.#putService({ ...definition, checks }, 'api', options.hasNodeWrite);
      this.#runSharedChecks();
    });
  }

  deregisterService(id: string): boolean {
    const { registrations, state } = this.#ports;
    this.#aliases.batch(() => {
      for (const check of registrations.checksOf(id)) this.#stopCheck(check.id);
      state.removeService(id);
    });
    this.maintenance.save();
    const existed = registrations.removeService(id);
    this.#runSharedChecks();
    return existed;
  }

  /**
   * Enables or disables maintenance mode for a service, or for the whole node if `serviceId` is null. An
   * empty `reason` selects the default text.
   */
  setMaintenance(
    serviceId: string | null,
    enable: boolean,
    reason: string,
    durationMs?: number,
    accessorId?: string,
  ): void {
    this.maintenance.set(serviceId, enable, reason, durationMs, accessorId);
    if (!enable) this.#ports.onMaintenanceOff?.(serviceId ?? '');
  }

  async saved(): Promise<void> {
    await Promise.all([this.#ports.registrations.saved(), this.maintenance.saved()]);
  }

  #putService(definition: ServiceDefinition, source: Source, hasNodeWrite = false): void {
    this.#ports.registrations.putService(definition, source, hasNodeWrite);
    this.#ports.state.putService(rowOf(definition));
    for (const check of definition.checks) this.#run(check);
  }

  #putCheck(definition: CheckDefinition, source: Source, hasNodeWrite = false): void {
    this.#ports.registrations.putCheck(definition, source, hasNodeWrite);
    this.#run(definition);
  }

  /**
   * Throws BAD_REQUEST if the check's id belongs to a check of another service. Consul would move the check
   * to the new service, but the old service would then lose its check, and its failure would go unnoticed.
   */
  #assertIdIsFree({ id, serviceId }: CheckDefinition): void {
    const owner = this.#ports.registrations.check(id)?.serviceId ?? '';
    if (owner === '' || owner === serviceId || this.#ports.registrations.sourceOf(id) === 'fleet') return;
    const text = `the check id "${id}" belongs to the service "${owner}": give this check another id`;
    throw new ExpectedError('BAD_REQUEST', text);
  }

  /**
   * Calls `onDropped` for each API-registered check that a configuration file is about to replace with a
   * check of the same id but of another service. The file always wins, even if that leaves a service without
   * its check.
   */
  #reportReplacedChecks(checks: readonly CheckDefinition[]): void {
    const apiChecks = new Map(this.#ports.registrations.apiChecks().map((check) => [check.id, check]));
    for (const { id, serviceId } of checks) {
      const before = apiChecks.get(id);
      if (before === undefined || before.serviceId === serviceId) continue;
      this.#ports.onDropped(
        id,
        `a configuration file defines a check with this id that does not belong to service "${before.serviceId}"`,
      );
    }
  }

  #registered(): Registered {
    const { registrations } = this.#ports;
    return {
      services: registrations.services(),
      checks: [...registrations.checks(), ...(this.siteChecks ?? [])],
    };
  }

  /**
   * Starts the checks that API clients have registered. Checks that run programs or read containers are
   * removed instead if the operator has since disabled script checks.
   */
  #runApiChecks({ enableScriptChecks }: LocalSettings): void {
    const { registrations, state } = this.#ports;
    for (const definition of registrations.apiChecks()) {
      const service = registrations.service(definition.serviceId);
      if (service !== undefined) state.putService(rowOf(service));
      if (enableScriptChecks || !isRestrictedInApi(definition.spec.type)) this.#run(definition);
      else {
        this.#ports.onDropped(
          definition.id,
          'it runs a program or reads containers, and enable_script_checks is not set',
        );
        this.#removeCheck(definition.id);
      }
    }
  }

  /**
   * Adds or updates a check in the local state and in the runner. The local state comes first, because the
   * runner may change the check's status at once.
   */
  #run(definition: CheckDefinition): void {
    const { state, node } = this.#ports;
    const { spec } = definition;
    this.#items.define(definition);
    this.#programs.define(definition);
    const isLocalAlias = spec.type === 'alias' && (spec.node === '' || spec.node === node);
    // The type `refused` is a placeholder for a check that this host refuses to run. Start from scratch when
    // a check changes to or from that type, because the old status says nothing about the new check.
    const known = state.check(definition.id);
    if (known !== undefined && (known.type === 'refused') !== (spec.type === 'refused')) {
      this.#shutdown.settle(definition.id);
      this.runner.remove(definition.id);
      state.removeCheck(definition.id);
    }
    this.#aliasAccess?.cancel(definition.id);
    this.#aliases.define(definition.id, isLocalAlias ? spec : null);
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
    this.#aliases.update(definition.id);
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
      definition: this.#catalogDefinition(definition),
    });
  }

  #stopCheck(id: string): void {
    this.#predicting.delete(id);
    this.#shutdown.settle(id);
    this.#items.removeAllOf(id);
    this.#programs.remove(id);
    this.runner.remove(id);
    this.#aliases.define(id, null);
    this.#aliasAccess?.cancel(id);
    this.#removals.cancel(id);
  }

  #receiveChange({ definition, to, output, cause, sinceRestartMs }: StatusChange): void {
    // A pattern such as `disk: "*"` creates checks for the mounts, units or containers that it finds. Report
    // such a check to the servers only once the check fails.
    if (definition.itemOf !== undefined && this.#ports.state.check(definition.id) === undefined) {
      if (to === 'passing') return;
      this.#putRow(definition);
    }
    // The definition may have been replaced while the change was held back.
    const current = this.runner.view(definition.id)?.definition ?? definition;
    if (to === 'warning' || to === 'critical') this.#programs.beforeFailure(current);
    // Before the change, so that the instance never leaves DNS.
    if (to === 'critical') this.#followPrediction(current, to);
    this.#ports.state.changeStatus(definition.id, to, output, cause, sinceRestartMs);
    // Only after the change: a row with the old status `passing` would end a start period on the servers.
    const known = this.#ports.state.check(definition.id)?.definition;
    if (known && known.Interval !== this.#unnoticedTime(definition.id).Interval) this.#putRow(current);
    const view = this.runner.view(definition.id);
    this.#removals.update(view?.definition ?? definition, view);
  }

  #receiveAliasResult(id: string, result: CheckResult): void {
    const { registrations } = this.#ports;
    const token = this.tokenOf(id);
    if (this.#aliasAccess === null || token === undefined) {
      this.#setAliasStatus(id, result);
      return;
    }
    const { spec } = registrations.check(id)!;
    const serviceName = spec.type === 'alias' ? registrations.service(spec.service)?.name : undefined;
    this.#aliasAccess.update(id, { token, serviceName, result });
  }

  #setAliasStatus(id: string, { status, output }: CheckResult): void {
    const now = this.runner.view(id);
    if (now === undefined || (now.result === status && now.output === output)) return;
    this.runner.setStatus(id, status, output, 'check');
  }

  /** Removes saved services and checks that are no longer defined. */
  #removeUnregistered(): void {
    const { registrations, state } = this.#ports;
    for (const { id } of state.ownServices()) {
      if (registrations.service(id) === undefined) state.removeService(id);
    }
    for (const { id, type, definition } of state.ownChecks()) {
      if (isMaintenanceId(id) || type === 'repair' || this.agentChecks.lastReport(id) !== undefined) continue;
      if (registrations.check(definition.ItemOf ?? id) !== undefined) continue;
      this.#items.removeAllOf(id);
      state.removeCheck(id);
    }
  }

  #describe(row: OwnCheck): LocalCheck {
    const view = this.runner.view(row.id);
    const service = this.#ports.state.service(row.serviceId);
    return {
      ...row,
      output: view?.output ?? row.output,
      serviceName: service?.name ?? '',
      serviceTags: service?.tags ?? [],
      changedAtWallMs: view?.changedWallMs ?? 0,
      resultAtWallMs: view?.resultWallMs ?? 0,
      durationMs: view?.durationMs ?? null,
      restored: view?.restored ?? false,
      intervalMs: view?.definition.intervalMs ?? 0,
      timeoutMs: view?.definition.timeoutMs ?? 0,
      ...this.agentChecks.lastReport(row.id),
    };
  }
}

function byId(checks: readonly CheckDefinition[]): Map<string, CheckDefinition> {
  return new Map(checks.map((check) => [check.id, check]));
}

function rowOf({ checks: _checks, token: _token, ...row }: ServiceDefinition): OwnService {
  return row;
}
