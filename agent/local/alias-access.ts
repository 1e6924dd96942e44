/** Applies the rights of its token to an alias for checks of this node. For other nodes, the servers do that. */
import { type CheckResult, critical } from '../../checks/types/check-type.ts';
import type { Access } from '../../proto/acl/access.ts';
import { isExpected } from '../../proto/errors.ts';
import type { Clock, Timer } from '../../proto/host.ts';

/** While a token is refused or no server answers. */
const retryMs = 5_000;

export interface AliasAccessHost {
  readonly node: string;
  readonly clock: Clock;
  /** As `AccessControl.accessOf`. */
  accessOf(token: string): Promise<Access> | Access;
  /** Shows a result. */
  report(id: string, result: CheckResult): void;
}

export interface AliasUpdate {
  readonly token: string;
  /** Of the service that the alias follows; undefined if it follows only the node. */
  readonly serviceName: string | undefined;
  /** What a token with all rights would see. */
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

  /** Reports the result when the rights of the token are known. Until then, the alias keeps its status. */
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

  /** Null if the rights are unknown: a lost connection says nothing about the health of the service. */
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
