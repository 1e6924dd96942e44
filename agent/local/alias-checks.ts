/**
 * Alias checks have the worst status of other checks. Those for a service of this node are not run, but updated when one of these
 * checks changes. As in Consul, the alias of a service also follows the checks of its node.
 */
import { aliasResult, type FollowedCheck } from '../../checks/types/alias.ts';
import type { CheckResult } from '../../checks/types/check-type.ts';
import { ExpectedError } from '../../proto/errors.ts';
import type { Rpc } from '../../proto/rpc.ts';
import type { OwnCheck } from '../../proto/schema/catalog.ts';
import { discoveryStatus } from '../../proto/schema/consul-status.ts';
import type { SpecOf } from '../../proto/schema/definitions.ts';

type Spec = Pick<SpecOf<'alias'>, 'service'>;

/** The checks of a service by status, so that the cost of a change does not depend on their number. */
type ChecksByStatus = Readonly<Record<'critical' | 'pending' | 'warning' | 'passing', Map<string, OwnCheck>>>;

export class LocalAliases {
  /** May call `receive` at once. */
  readonly #onResult: (id: string, result: CheckResult) => void;
  readonly #specs = new Map<string, Spec>();
  /** By service id; '' has the checks of the node without its aliases. */
  readonly #services = new Map<string, ChecksByStatus>();
  readonly #checks = new Map<string, OwnCheck>();
  /** Services whose aliases must be updated; '' means all aliases. */
  readonly #due = new Set<string>();
  /** See `#nodeHealth`. */
  #lastNodeHealth: OwnCheck | string = '';
  #isBatch = false;

  constructor(onResult: (id: string, result: CheckResult) => void) {
    this.#onResult = onResult;
  }

  /** Declares a check as an alias for a service of this node, or with null as no such alias. Call this before `receive`. */
  define(id: string, spec: Spec | null): void {
    const check = this.#checks.get(id);
    if (check !== undefined) this.#remove(check);
    if (spec === null) this.#specs.delete(id);
    else this.#specs.set(id, spec);
    if (check !== undefined) this.#add(check);
  }

  /** Reports the result of an alias, if it has one. */
  update(id: string): void {
    const result = this.#specs.has(id) && this.#checks.has(id) ? this.result(id) : null;
    if (result !== null) this.#onResult(id, result);
  }

  /** Call this for each change of a check; `after` is undefined when it was removed. */
  receive(id: string, after: OwnCheck | undefined): void {
    const before = this.#checks.get(id);
    if (before !== undefined) this.#remove(before);
    if (after !== undefined) this.#add(after);
    for (const check of [before, after]) {
      if (check !== undefined && check.serviceId !== '') this.#due.add(check.serviceId);
    }
    const nodeHealth = this.#nodeHealth();
    if (nodeHealth !== this.#lastNodeHealth) this.#due.add('');
    this.#lastNodeHealth = nodeHealth;
    this.batch(() => {});
  }

  /** Updates aliases after all changes that `work` makes, so that none gets a temporary status. */
  batch<Result>(work: () => Result): Result {
    if (this.#isBatch) return work();
    this.#isBatch = true;
    try {
      const result = work();
      // The service of an alias may have an alias itself, which adds more services during the loop.
      for (const due of this.#due) {
        this.#due.delete(due);
        for (const [id, { service }] of [...this.#specs]) if (due === '' || due === service) this.update(id);
      }
      return result;
    } finally {
      this.#isBatch = false;
    }
  }

  /**
   * Null while a check has no result yet and none is critical. Aliases that are checks of the node do not count: two of them would
   * otherwise keep each other pending or critical for ever.
   */
  result(id: string): CheckResult | null {
    const { service } = this.#specs.get(id)!;
    const followed = (service === '' ? [''] : ['', service]).flatMap(
      (name) => this.#services.get(name) ?? [],
    );
    const first = (status: keyof ChecksByStatus): OwnCheck[] => {
      for (const checks of followed)
        for (const check of checks[status].values()) if (check.id !== id) return [check];
      return [];
    };
    const critical = first('critical');
    if (critical.length > 0) return aliasResult(critical);
    return first('pending').length > 0 ? null : aliasResult([...first('warning'), ...first('passing')]);
  }

  /** The part of the node's checks that decides the result of its aliases. While it is the same, aliases need no update. */
  #nodeHealth(): OwnCheck | string {
    const checks = this.#services.get('');
    if (checks === undefined) return '';
    const first = (status: 'critical' | 'warning') => checks[status].values().next().value;
    return first('critical') ?? (checks.pending.size > 0 ? 'pending' : (first('warning') ?? 'passing'));
  }

  #isNodeAlias({ id, serviceId }: OwnCheck): boolean {
    return serviceId === '' && this.#specs.has(id);
  }

  #add(check: OwnCheck): void {
    this.#checks.set(check.id, check);
    if (this.#isNodeAlias(check)) return;
    let checks = this.#services.get(check.serviceId);
    if (checks === undefined) {
      checks = { critical: new Map(), pending: new Map(), warning: new Map(), passing: new Map() };
      this.#services.set(check.serviceId, checks);
    }
    checks[statusGroup(check)].set(check.id, check);
  }

  #remove(check: OwnCheck): void {
    this.#checks.delete(check.id);
    const checks = this.#services.get(check.serviceId);
    if (checks === undefined) return;
    checks[statusGroup(check)].delete(check.id);
    if (Object.values(checks).every(({ size }) => size === 0)) this.#services.delete(check.serviceId);
  }
}

/** Stale checks and maintenance count as critical. */
function statusGroup(check: OwnCheck): keyof ChecksByStatus {
  if (discoveryStatus(check, 'critical') === 'passing') return 'passing';
  const { status } = check;
  return status === 'pending' || status === 'warning' ? status : 'critical';
}

/**
 * The checks that the alias of another node follows. Rejects with PERMISSION_DENIED if the token of `rpc` may not read them: without
 * checks, the alias would be passing.
 */
export async function aliasChecksFromCatalog(
  rpc: Rpc,
  node: string,
  service: string,
): Promise<readonly FollowedCheck[]> {
  const read = (of: 'node' | 'nodeChecks') =>
    rpc.call('catalog.query', { query: { of, node }, mode: 'default', maxStaleMs: null });
  const { rows, isFiltered } = await read('nodeChecks');
  if (isFiltered && !rows.checks.some(({ serviceId }) => serviceId === service)) {
    const { nodes, services } = (await read('node')).rows;
    const denied = (reason: string) =>
      new ExpectedError('PERMISSION_DENIED', `the token of this alias check ${reason}`);
    if (nodes.length === 0) throw denied("lacks permission 'node:read'");
    if (service !== '' && !services.some(({ id }) => id === service)) {
      throw denied(`lacks permission 'service:read', or there is no service "${service}"`);
    }
  }
  return rows.checks.filter(({ serviceId, type }) =>
    serviceId === '' ? type !== 'alias' : serviceId === service,
  );
}
