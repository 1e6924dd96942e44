/**
 * Chooses between the two kinds of checks that many hosts share: fleet checks, and the default checks of the
 * package. A check that the administrator of the host has defined takes precedence over both.
 */
import type { OwnCheck } from '../../proto/schema/catalog.ts';
import type { CheckDefinition } from '../../proto/schema/definitions.ts';
import type { LocalState } from './local-state.ts';
import type { Registrations, Source } from './registrations.ts';

export interface SharedChecksPorts {
  readonly state: LocalState;
  readonly registrations: Registrations;
  /** Called when the agent itself removes a check that an API client had registered. */
  onDropped(id: string, reason: string): void;
  /**
   * Called when a local check replaces a fleet check (a check from `rollcall apply`) with the same id. Called
   * again after each start of the agent.
   */
  onOverride(id: string): void;
  putCheck(definition: CheckDefinition, source: Source): void;
  removeCheck(id: string): void;
  catalogDefinition(definition: CheckDefinition): OwnCheck['definition'];
}

interface SharedCheck {
  readonly definition: CheckDefinition;
  readonly source: 'fleet' | 'default';
  /**
   * Set on the warning that stands beside a default check: the id of the fleet check that the host refuses.
   */
  readonly refusedId?: string;
}

export class SharedChecks {
  readonly #ports: SharedChecksPorts;
  /**
   * The fleet checks (checks distributed with `rollcall apply`) that are meant for this host, keyed by id.
   * This includes fleet checks that a local check overrides.
   */
  #fleet: ReadonlyMap<string, CheckDefinition> = new Map();
  /** The default checks of the package, keyed by id, including those that another check replaces. */
  defaults = new Map<string, CheckDefinition>();
  /** The fleet checks and default checks that run, keyed by id. */
  #shared: ReadonlyMap<string, SharedCheck> = new Map();
  /** Ids of the fleet checks that do not run because a local check has the same id. */
  #overridden: ReadonlySet<string> = new Set();

  constructor(ports: SharedChecksPorts) {
    this.#ports = ports;
  }

  /**
   * Call `update` afterwards. A fleet check that names a service only runs while this host has that service.
   */
  setFleet(checks: readonly CheckDefinition[]): void {
    this.#fleet = byId(checks);
  }

  /** Call `update` afterwards. */
  setDefaults(checks: readonly CheckDefinition[]): void {
    this.defaults = byId(checks);
  }

  /**
   * Starts, replaces and removes fleet checks and default checks. A replaced check keeps its status until its
   * next run.
   */
  update({ hasNewDefaults = false } = {}): void {
    const { registrations } = this.#ports;
    const mayRun = ({ id, serviceId }: CheckDefinition) =>
      !registrations.isOfAdministrator(id) && this.#hasOwner(serviceId);
    const before = this.#shared;
    this.#shared = chooseSharedChecks(
      [...this.defaults.values()].filter(mayRun),
      [...this.#fleet.values()].filter(mayRun),
    );
    for (const [id, { definition, source }] of before) {
      const isGone = this.#shared.get(id)?.definition.serviceId !== definition.serviceId;
      if (isGone && registrations.sourceOf(id) === source) this.#ports.removeCheck(id);
    }
    for (const [id, { definition, source }] of this.#shared) {
      if (registrations.check(id) === definition && !hasNewDefaults) continue;
      if (registrations.sourceOf(id) === 'api') {
        this.#ports.onDropped(id, `a ${source} check has this id, and the client did not have node:write`);
        // Remove the client's check first. Otherwise the fleet check would inherit the status that the client
        // had set.
        this.#ports.removeCheck(id);
      }
      this.#ports.putCheck(definition, source);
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
      if (row && definition)
        state.putCheck({ ...row, definition: this.#ports.catalogDefinition(definition) });
    }
  }

  /** Returns what the catalog says about the origin of a check. */
  originOf({ id, itemOf: definedId = id }: CheckDefinition): OwnCheck['definition'] {
    const { registrations } = this.#ports;
    const source = registrations.sourceOf(definedId);
    const refusedId = this.#shared.get(id)?.refusedId;
    return {
      ...(source === 'fleet' && { FleetCheck: true }),
      ...(source !== 'api' && this.defaults.has(definedId) && { HasDefault: true }),
      ...(refusedId !== undefined && { RefusedFleetCheck: refusedId }),
      ...(registrations.isOfAdministrator(id) && this.hasFleetCheck(id) && { OverridesFleetCheck: true }),
    };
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
}

function byId(checks: readonly CheckDefinition[]): Map<string, CheckDefinition> {
  return new Map(checks.map((check) => [check.id, check]));
}

/**
 * Returns the checks to run, by id. A fleet check replaces the default check with its id, or the one in
 * `replacesDefault`. If the host refuses the fleet check, the default check keeps running. If both have the
 * same id, the warning about the refusal gets the id `ID:refused`.
 */
function chooseSharedChecks(
  defaults: Iterable<CheckDefinition>,
  fleet: Iterable<CheckDefinition>,
): Map<string, SharedCheck> {
  const chosen = new Map<string, SharedCheck>();
  for (const definition of defaults) chosen.set(definition.id, { definition, source: 'default' });
  for (const definition of fleet) {
    const { replacesDefault = '' } = definition;
    if (definition.spec.type !== 'refused' && chosen.get(replacesDefault)?.source === 'default')
      chosen.delete(replacesDefault);
    if (definition.spec.type === 'refused' && chosen.get(definition.id)?.source === 'default') {
      const id = `${definition.id}:refused`;
      chosen.set(id, { definition: { ...definition, id }, source: 'fleet', refusedId: definition.id });
    } else chosen.set(definition.id, { definition, source: 'fleet' });
  }
  return chosen;
}
