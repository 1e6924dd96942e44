/**
 * Decides which services and checks this host has, from the configuration files and from what API clients
 * register. `SharedChecks` adds fleet checks and default checks, and `RunningChecks` runs them all.
 */

import type { CheckRunner } from '../../checks/runner.ts';
import { ExpectedError } from '../../proto/errors.ts';
import { isMaintenanceId, isReservedCheckId, reservedIdText } from '../../proto/schema/built-in-checks.ts';
import type { OwnCheck, OwnService } from '../../proto/schema/catalog.ts';
import { isRestrictedInApi } from '../../proto/schema/check-type-table.ts';
import { withConsulMeaning } from '../../proto/schema/consul-meaning.ts';
import type { CheckDefinition, ServiceDefinition } from '../../proto/schema/definitions.ts';
import type { AgentConfig } from '../config/agent-config.ts';
import { type DefinitionChange, diffDefinitions, type Registered } from '../config/reload/config-diff.ts';
import { AgentChecks } from './agent-checks.ts';
import { Maintenance, type MaintenancePorts } from './maintenance.ts';
import type { Registrations, Source } from './registrations.ts';
import { RunningChecks, type RunningChecksPorts } from './running-checks.ts';
import { SharedChecks, type SharedChecksPorts } from './shared-checks.ts';
import type { LocalCheck } from './types.ts';

export type LocalSettings = Pick<AgentConfig, 'services' | 'checks' | 'enableScriptChecks'>;

/** Additional permissions of the API client that registers a service or check. */
export interface ClientRights {
  /**
   * Whether the client's token has `node:write` for this node. If so, the client's checks override fleet
   * checks (checks distributed with `rollcall apply`) that have the same id. Default: false.
   */
  readonly hasNodeWrite?: boolean;
}

export interface LocalServicesPorts
  extends MaintenancePorts,
    RunningChecksPorts,
    Pick<SharedChecksPorts, 'onDropped' | 'onOverride'> {
  /** Called when somebody turns off the maintenance of a service, or with '' that of the host. */
  onMaintenanceOff?(serviceId: string): void;
  /** Called before a service is removed because of `deregister_critical_service_after`. */
  onServiceRemoved(serviceId: string, checkId: string, criticalMs: number): void;
}

export class LocalServices {
  readonly #ports: LocalServicesPorts;
  readonly runner: CheckRunner;
  readonly registrations: Registrations;
  readonly running: RunningChecks;
  readonly shared: SharedChecks;
  readonly maintenance: Maintenance;
  readonly agentChecks: AgentChecks;
  /** The checks with `once_per_site`, which `SiteChecks` runs. Undefined until the configuration is applied. */
  siteChecks?: readonly CheckDefinition[];

  constructor(ports: LocalServicesPorts) {
    this.#ports = ports;
    this.registrations = ports.registrations;
    this.maintenance = new Maintenance(ports);
    this.agentChecks = new AgentChecks(ports.clock, ports.state);
    this.running = new RunningChecks({
      ...ports,
      originOf: (definition) => this.shared.originOf(definition),
      removeCheck: (id) => this.#removeCheck(id),
      removeService: (serviceId, checkId, criticalMs) => {
        ports.onServiceRemoved(serviceId, checkId, criticalMs);
        this.deregisterService(serviceId);
      },
    });
    this.shared = new SharedChecks({
      ...ports,
      putCheck: (definition, source) => this.#putCheck(definition, source),
      removeCheck: (id) => this.#removeCheck(id),
      catalogDefinition: (definition) => this.running.catalogDefinition(definition),
    });
    this.runner = this.running.runner;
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
    this.shared.setFleet(fleet);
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
    return this.running.batch(() => this.runner.spreadFirstRuns(() => this.#apply(settings)));
  }

  #apply(settings: LocalSettings): readonly DefinitionChange[] {
    const before = this.#registered();
    this.#runApiChecks(settings);
    const { registrations } = this;
    this.siteChecks = settings.checks.filter(({ oncePerSite }) => oncePerSite);
    const own = settings.checks.filter(({ isDefault, oncePerSite }) => !isDefault && !oncePerSite);
    const missing = registrations.missingFrom({ services: settings.services, checks: own });
    for (const id of missing.services) this.deregisterService(id);
    this.shared.setDefaults(settings.checks.filter(({ isDefault }) => isDefault));
    for (const id of missing.checks) {
      // The default check or its fleet check takes over the status, so that a failure stays one problem.
      if (this.shared.defaults.has(id) && registrations.check(id)?.serviceId === '')
        registrations.removeCheck(id);
      else this.#removeCheck(id);
    }
    this.#reportReplacedChecks([...own, ...settings.services.flatMap(({ checks }) => checks)]);
    // Unchanged files give the same objects. The API replaces or removes the object of whatever it changes.
    const isRegistered = (check: CheckDefinition) => registrations.check(check.id) === check;
    for (const service of settings.services) {
      const isAsLoaded = registrations.service(service.id) === service && service.checks.every(isRegistered);
      if (!isAsLoaded) this.#putService(service, 'file');
    }
    for (const check of own) if (!isRegistered(check)) this.#putCheck(check, 'file');
    this.shared.update({ hasNewDefaults: true });
    this.running.programs.update();
    return diffDefinitions(before, this.#registered());
  }

  /** Replaces this host's fleet checks, the checks distributed with `rollcall apply`. */
  setFleetChecks(checks: readonly CheckDefinition[]): void {
    this.shared.setFleet(checks);
    this.shared.update();
  }

  async stop(): Promise<void> {
    this.maintenance.stop();
    this.agentChecks.stop();
    await this.running.stop();
  }

  checks(): readonly LocalCheck[] {
    return this.#ports.state.ownChecks().map((row) => this.#describe(row));
  }

  services(): readonly OwnService[] {
    return this.#ports.state.ownServices();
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
    this.shared.update();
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
    if (this.registrations.sourceOf(id) === 'fleet') {
      throw new ExpectedError(
        'BAD_REQUEST',
        `"${id}" is a fleet check: change it with \`rollcall apply\`, or run \`rollcall remove check ${id}\``,
      );
    }
    // Like every check from a file, a default check stays removed until the next reload.
    if (this.registrations.sourceOf(id) === 'default') this.shared.defaults.delete(id);
    const existed = this.#removeCheck(id);
    this.shared.update();
    return existed;
  }

  #removeCheck(id: string): boolean {
    this.running.stopCheck(id);
    this.#ports.state.removeCheck(id);
    return this.registrations.removeCheck(id);
  }

  /**
   * Registers a service for an API client. Existing checks of the service that are not in the definition are
   * kept, unless `replaceChecks` is set. Throws BAD_REQUEST if a check has the same id as a check of another
   * service.
   */
  registerService(definition: ServiceDefinition, options: ClientRights & { replaceChecks: boolean }): void {
    for (const check of definition.checks) this.#assertIdIsFree(check);
    this.running.batch(() => {
      if (options.replaceChecks) {
        const kept = new Set(definition.checks.map(({ id }) => id));
        for (const { id } of this.registrations.checksOf(definition.id)) {
          if (!kept.has(id) && this.registrations.sourceOf(id) !== 'fleet') this.#removeCheck(id);
        }
      }
      const checks = definition.checks.map(withConsulMeaning);
      this.#putService({ ...definition, checks }, 'api', options.hasNodeWrite);
      this.shared.update();
    });
  }

  deregisterService(id: string): boolean {
    const { registrations, state } = this.#ports;
    this.running.batch(() => {
      for (const check of registrations.checksOf(id)) this.running.stopCheck(check.id);
      state.removeService(id);
    });
    this.maintenance.save();
    const existed = registrations.removeService(id);
    this.shared.update();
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
    await Promise.all([this.registrations.saved(), this.maintenance.saved()]);
  }

  #putService(definition: ServiceDefinition, source: Source, hasNodeWrite = false): void {
    this.registrations.putService(definition, source, hasNodeWrite);
    this.#ports.state.putService(rowOf(definition));
    for (const check of definition.checks) this.running.put(check);
  }

  #putCheck(definition: CheckDefinition, source: Source, hasNodeWrite = false): void {
    this.registrations.putCheck(definition, source, hasNodeWrite);
    this.running.put(definition);
  }

  /**
   * Throws BAD_REQUEST if the check's id belongs to a check of another service. Consul would move the check
   * to the new service, but the old service would then lose its check, and its failure would go unnoticed.
   */
  #assertIdIsFree({ id, serviceId }: CheckDefinition): void {
    const owner = this.registrations.check(id)?.serviceId ?? '';
    if (owner === '' || owner === serviceId || this.registrations.sourceOf(id) === 'fleet') return;
    const text = `the check id "${id}" belongs to the service "${owner}": give this check another id`;
    throw new ExpectedError('BAD_REQUEST', text);
  }

  /**
   * Calls `onDropped` for each API-registered check that a configuration file is about to replace with a
   * check of the same id but of another service. The file always wins, even if that leaves a service without
   * its check.
   */
  #reportReplacedChecks(checks: readonly CheckDefinition[]): void {
    const apiChecks = new Map(this.registrations.apiChecks().map((check) => [check.id, check]));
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
    const { registrations } = this;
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
      if (enableScriptChecks || !isRestrictedInApi(definition.spec.type)) this.running.put(definition);
      else {
        this.#ports.onDropped(
          definition.id,
          'it runs a program or reads containers, and enable_script_checks is not set',
        );
        this.#removeCheck(definition.id);
      }
    }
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
      this.running.items.removeAllOf(id);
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
      restored: view?.restored ?? false,
      intervalMs: view?.definition.intervalMs ?? 0,
      timeoutMs: view?.definition.timeoutMs ?? 0,
      ...this.agentChecks.lastReport(row.id),
    };
  }
}

function rowOf({ checks: _checks, token: _token, ...row }: ServiceDefinition): OwnService {
  return row;
}
