/**
 * Holds the definitions of this host's services and checks, each with its source: a configuration file, an
 * API client or `rollcall apply`. Definitions from API clients are saved, so that they survive a restart.
 */

import type { StoredValue } from '../../proto/runtime/host.ts';
import { withConsulMeaning } from '../../proto/schema/consul-meaning.ts';
import type { CheckDefinition, ServiceDefinition } from '../../proto/schema/definitions.ts';
import { fromSavedForm, type SavedApiCheck, savedFormOf } from './saved-api-check.ts';

/** `default` is the unchanged `checks.yaml` of the package, and `file` any other configuration file. */
export type Source = 'file' | 'api' | 'fleet' | 'default';

export interface ApiRegistrations {
  readonly services: readonly ServiceDefinition[];
  readonly checks: readonly SavedApiCheck[];
  /** Ids of the checks that were registered with a token that had `node:write`. */
  readonly byNodeWriter?: readonly string[];
}

interface Registered<Definition> {
  readonly definition: Definition;
  readonly source: Source;
}

export class Registrations {
  readonly #stored: StoredValue<ApiRegistrations>;
  readonly #services = new Map<string, Registered<ServiceDefinition>>();
  /** All checks, including the checks of services, keyed by id. */
  readonly #checks = new Map<string, Registered<CheckDefinition>>();
  /** The check ids of each service, keyed by service id. The key '' holds the node-level checks. */
  readonly #checksOf = new Map<string, Set<string>>();
  /** Ids of the checks that an API client registered with a token that had `node:write`. */
  readonly #byNodeWriter: Set<string>;
  /** Whether definitions from API clients have changed since the last save. */
  #isDue = false;

  constructor(stored: StoredValue<ApiRegistrations>) {
    this.#stored = stored;
    const { services, checks, byNodeWriter } = stored.read() ?? { services: [], checks: [] };
    this.#byNodeWriter = new Set(byNodeWriter);
    for (const definition of services) this.#services.set(definition.id, { definition, source: 'api' });
    for (const definition of checks.map(fromSavedForm).map(withConsulMeaning))
      this.#setCheck(definition, 'api', this.#byNodeWriter.has(definition.id));
  }

  service(id: string): ServiceDefinition | undefined {
    return this.#services.get(id)?.definition;
  }

  check(id: string): CheckDefinition | undefined {
    return this.#checks.get(id)?.definition;
  }

  sourceOf(checkId: string): Source | undefined {
    return this.#checks.get(checkId)?.source;
  }

  /**
   * Returns the secret of the ACL token with which an alias check reads other checks: the token that the
   * check was registered with, or else the token of the check's service. Undefined means that the check uses
   * the agent's permissions.
   */
  tokenOf(id: string): string | undefined {
    const check = this.check(id);
    return check?.token || this.service(check?.serviceId ?? '')?.token || undefined;
  }

  /**
   * Whether the administrator of the host has defined this check: in a file, or through the API with
   * `node:write`.
   */
  isOfAdministrator(checkId: string): boolean {
    return this.sourceOf(checkId) === 'file' || this.#byNodeWriter.has(checkId);
  }

  services(): readonly ServiceDefinition[] {
    return [...this.#services.values()].map(({ definition }) => definition);
  }

  checks(): readonly CheckDefinition[] {
    return [...this.#checks.values()].map(({ definition }) => definition);
  }

  checksOf(serviceId: string): readonly CheckDefinition[] {
    return [...(this.#checksOf.get(serviceId) ?? [])].map((id) => this.#checks.get(id)!.definition);
  }

  /** Checks that API clients registered, including those of services. */
  apiChecks(): readonly CheckDefinition[] {
    return fromApi(this.#checks);
  }

  putService(definition: ServiceDefinition, source: Source, hasNodeWrite = false): void {
    this.#noteDue(source, this.#services.get(definition.id)?.source);
    this.#services.set(definition.id, { definition, source });
    for (const check of definition.checks) this.#setCheck(check, source, hasNodeWrite);
    this.#save();
  }

  putCheck(definition: CheckDefinition, source: Source, hasNodeWrite = false): void {
    this.#setCheck(definition, source, hasNodeWrite);
    this.#save();
  }

  /** Removes the service and all its checks. */
  removeService(id: string): boolean {
    this.#noteDue(this.#services.get(id)?.source);
    if (!this.#services.delete(id)) return false;
    for (const check of this.checksOf(id)) this.#deleteCheck(check.id);
    this.#save();
    return true;
  }

  removeCheck(id: string): boolean {
    const removed = this.#deleteCheck(id);
    if (removed) this.#save();
    return removed;
  }

  /**
   * Returns the ids of services and checks that came from configuration files, but are missing from the newly
   * loaded `files`.
   */
  missingFrom(files: ApiRegistrations): { readonly services: string[]; readonly checks: string[] } {
    const missing = (known: ReadonlyMap<string, Registered<unknown>>, loaded: readonly { id: string }[]) => {
      const ids = new Set(loaded.map(({ id }) => id));
      return [...known].filter(([id, { source }]) => source === 'file' && !ids.has(id)).map(([id]) => id);
    };
    const checks = [...files.checks, ...files.services.flatMap((service) => service.checks)];
    return { services: missing(this.#services, files.services), checks: missing(this.#checks, checks) };
  }

  /** Resolves when all definitions of API clients are on disk. */
  saved(): Promise<void> {
    return this.#stored.saved();
  }

  #deleteCheck(id: string): boolean {
    const check = this.#checks.get(id);
    if (check === undefined) return false;
    this.#noteDue(check.source);
    const { serviceId } = check.definition;
    const ids = this.#checksOf.get(serviceId)!;
    ids.delete(id);
    if (ids.size === 0) this.#checksOf.delete(serviceId);
    this.#byNodeWriter.delete(id);
    return this.#checks.delete(id);
  }

  #setCheck(definition: CheckDefinition, source: Source, hasNodeWrite: boolean): void {
    const { id, serviceId } = definition;
    const before = this.#checks.get(id);
    this.#noteDue(source, before?.source);
    if (before !== undefined && before.definition.serviceId !== serviceId) {
      this.#checksOf.get(before.definition.serviceId)?.delete(id);
    }
    this.#checks.set(id, { definition, source });
    if (hasNodeWrite) this.#byNodeWriter.add(id);
    else this.#byNodeWriter.delete(id);
    const ids = this.#checksOf.get(serviceId);
    if (ids === undefined) this.#checksOf.set(serviceId, new Set([id]));
    else ids.add(id);
  }

  #noteDue(...sources: readonly (Source | undefined)[]): void {
    if (sources.includes('api')) this.#isDue = true;
  }

  /**
   * Saves the definitions from API clients, but only if they have changed. Otherwise the agent would save
   * them again at startup for each of the possibly thousands of checks that it loads from files.
   */
  #save(): void {
    if (!this.#isDue) return;
    this.#isDue = false;
    this.#stored.write({
      services: fromApi(this.#services),
      checks: fromApi(this.#checks).map(savedFormOf),
      byNodeWriter: [...this.#byNodeWriter],
    });
  }
}

function fromApi<Definition>(registered: ReadonlyMap<string, Registered<Definition>>): Definition[] {
  return [...registered.values()].flatMap(({ definition, source }) => (source === 'api' ? [definition] : []));
}
