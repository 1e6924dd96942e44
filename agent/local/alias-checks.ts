/**
 * An alias check takes on the worst status of other checks. An alias for a service on this node is not run on
 * a schedule, but updated whenever a check that it follows changes. As in Consul, the alias of a service also
 * follows the checks of the service's node.
 */
import { aliasResult, type FollowedCheck } from '../../checks/types/alias.ts';
import type { CheckResult } from '../../checks/types/check-type.ts';
import { ExpectedError } from '../../proto/errors.ts';
import type { Rpc } from '../../proto/rpc/rpc.ts';
import type { OwnCheck } from '../../proto/schema/catalog.ts';
import { discoveryStatus, isForCommand } from '../../proto/schema/consul-status.ts';
import type { SpecOf } from '../../proto/schema/definitions.ts';

type Spec = Pick<SpecOf<'alias'>, 'service'>;

/**
 * The checks of one service, grouped by status. This keeps the cost of a status change independent of the
 * number of checks.
 */
type ChecksByStatus = Readonly<Record<'critical' | 'pending' | 'warning' | 'passing', Map<string, OwnCheck>>>;

export class LocalAliases {
  /** Called with each new result of an alias. It may call `receive` synchronously. */
  readonly #onResult: (id: string, result: CheckResult) => void;
  readonly #specs = new Map<string, Spec>();
  /**
   * The checks of each service, keyed by service id. The key '' holds the node's checks, except for aliases.
   */
  readonly #services = new Map<string, ChecksByStatus>();
  readonly #checks = new Map<string, OwnCheck>();
  /** Services whose aliases must be updated; '' means all aliases. */
  readonly #due = new Set<string>();
  /**
   * Summary of the node-level checks, as `#nodeHealth()` last returned it. Kept to detect when the summary
   * changes.
   */
  #lastNodeHealth: OwnCheck | string = '';
  #isBatch = false;

  constructor(onResult: (id: string, result: CheckResult) => void) {
    this.#onResult = onResult;
  }

  /**
   * Marks a check as an alias for a service on this node, or removes that mark if `spec` is null. Call it
   * before passing the check to `receive`.
   */
  define(id: string, spec: Spec | null): void {
    const check = this.#checks.get(id);
    if (check !== undefined) this.#remove(check);
    if (spec === null) this.#specs.delete(id);
    else this.#specs.set(id, spec);
    if (check !== undefined) this.#add(check);
  }

  /**
   * Computes the result of an alias and reports it. Does nothing if the check is not an alias or has no
   * result yet.
   */
  update(id: string): void {
    const result = this.#specs.has(id) && this.#checks.has(id) ? this.result(id) : null;
    if (result !== null) this.#onResult(id, result);
  }

  /**
   * Records a change of any check and updates the aliases that follow it. `after` is undefined if the check
   * was removed.
   */
  receive(id: string, after: OwnCheck | undefined): void {
    const before = this.#checks.get(id);
    if (before !== undefined) this.#remove(before);
    // The maintenance for a command covers the alias's own service too, and may leave that service in DNS.
    if (after !== undefined && !isForCommand(after)) this.#add(after);
    for (const check of [before, after]) {
      if (check !== undefined && check.serviceId !== '') this.#due.add(check.serviceId);
    }
    const nodeHealth = this.#nodeHealth();
    if (nodeHealth !== this.#lastNodeHealth) this.#due.add('');
    this.#lastNodeHealth = nodeHealth;
    this.batch(() => {});
  }

  /**
   * Calls the function `work` and updates the alias checks only afterwards, so that no alias shows an
   * intermediate status.
   */
  batch<Result>(work: () => Result): Result {
    if (this.#isBatch) return work();
    this.#isBatch = true;
    try {
      const result = work();
      // `#due` can grow during this loop, because an updated alias may itself be followed by another alias.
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
   * Computes the result of an alias. Returns null while a followed check is still pending and none is
   * critical. Node-level checks that are aliases themselves are not followed: two such aliases would keep
   * each other pending or critical forever.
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

  /**
   * Summarizes the node's own checks: the first critical check, else 'pending', else the first warning check,
   * else 'passing'. Every alias follows the node's checks, so all aliases must be updated when this value
   * changes.
   */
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

/** Returns the group of a check in `ChecksByStatus`. Stale checks and maintenance count as critical. */
function statusGroup(check: OwnCheck): keyof ChecksByStatus {
  if (discoveryStatus(check, 'critical') === 'passing') return 'passing';
  const { status } = check;
  return status === 'pending' || status === 'warning' ? status : 'critical';
}

/**
 * Reads from the catalog the checks that an alias check follows on another node. Rejects with
 * PERMISSION_DENIED if the ACL token of `rpc` may not read them, because an empty list would make the alias
 * pass.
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
