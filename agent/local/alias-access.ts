/**
 * Enforces ACLs for alias checks that follow checks on this node: an alias only shows what its token may
 * read. For aliases of other nodes, the servers enforce the ACLs.
 */
import { type CheckResult, critical } from '../../checks/types/check-type.ts';
import type { Access } from '../../proto/acl/access.ts';
import { isExpected } from '../../proto/errors.ts';
import type { Clock, Timer } from '../../proto/runtime/host.ts';

/** How long to wait before checking a token again, when it lacks a permission or no server answers. */
const retryMs = 5_000;

export interface AliasAccessHost {
  readonly node: string;
  readonly clock: Clock;
  /** Resolves a token to its permissions, see `AccessControl.accessOf`. */
  accessOf(token: string): Promise<Access> | Access;
  /** Sets the result of the alias check. */
  report(id: string, result: CheckResult): void;
}

export interface AliasUpdate {
  readonly token: string;
  /** Name of the service that the alias follows; undefined if it only follows the node. */
  readonly serviceName: string | undefined;
  /** The result before ACLs are applied, as a token with all permissions would see it. */
  readonly result: CheckResult;
}

interface Pending extends AliasUpdate {
  retry?: Timer;
}

export class AliasAccess {
  readonly #host: AliasAccessHost;
  /** The newest update of each alias. */
  readonly #updates = new Map<string, Pending>();

  constructor(host: AliasAccessHost) {
    this.#host = host;
  }

  /**
   * Reports a new result of an alias once the permissions of its token are known. Until then, the alias keeps
   * its status.
   */
  update(id: string, update: AliasUpdate): void {
    this.cancel(id);
    const pending = { ...update };
    this.#updates.set(id, pending);
    void this.#report(id, pending);
  }

  cancel(id: string): void {
    this.#updates.get(id)?.retry?.cancel();
    this.#updates.delete(id);
  }

  stop(): void {
    for (const id of this.#updates.keys()) this.cancel(id);
  }

  async #report(id: string, update: Pending): Promise<void> {
    const result = await this.#readable(update);
    if (this.#updates.get(id) !== update) return;
    if (result !== update.result)
      update.retry = this.#host.clock.after(retryMs, () => void this.#report(id, update));
    if (result !== null) this.#host.report(id, result);
  }

  /**
   * Applies the permissions of an alias check's token to the result of that check. If the token may not read
   * the aliased service or node, the result becomes critical. If the token only lacks `node:read`, the output
   * of a failure is hidden. Returns null if the token could not be resolved, because a lost connection to the
   * servers says nothing about the health of the service.
   */
  async #readable({ token, serviceName, result }: AliasUpdate): Promise<CheckResult | null> {
    const { node } = this.#host;
    try {
      const access = await this.#host.accessOf(token);
      if (serviceName === undefined) access.require('node:read', node);
      else access.require('service:read', serviceName);
      if (result.status === 'passing' || access.allows('node:read', node)) return result;
      return {
        status: result.status,
        output: "Aliased check failing; its output needs a token with 'node:read'",
      };
    } catch (error) {
      if (!isExpected(error)) throw error;
      return error.status === 403 ? critical(`Cannot read the aliased checks: ${error.message}`) : null;
    }
  }
}
