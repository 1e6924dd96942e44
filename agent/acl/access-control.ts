/**
 * Finds out what a token may do. The servers have the tokens; their answers are used for `acl.token_ttl`, and longer while no server
 * can be reached, if `acl.down_policy` says so.
 */

import { LRUCache } from 'lru-cache';
import { Access, fullAccess } from '../../proto/acl/access.ts';
import { Authorizer } from '../../proto/acl/authorizer.ts';
import { hashSecret } from '../../proto/acl/secret.ts';
import { isExpected } from '../../proto/errors.ts';
import type { Clock } from '../../proto/host.ts';
import type { ResolvedToken, Rpc } from '../../proto/rpc.ts';
import type { PolicyRule } from '../../proto/schema/acl.ts';
import type { AclConfig, AclTokens } from '../config/agent-config.ts';

/** Tokens with known rights. The one that was used least recently is forgotten first. */
const knownMax = 10_000;

interface Known {
  readonly access: Access;
  readonly endMs: number;
  /** When the token itself expires, in Unix milliseconds. */
  readonly expiresWallMs: number;
}

export interface AccessControlPorts {
  readonly clock: Clock;
  readonly rpc: Pick<Rpc, 'call'>;
  readonly config: AclConfig;
  /** Name of this node, for the recovery token. */
  readonly node: string;
  /** A server looks into its own state each time, so that a deleted token is useless at once. */
  readonly isServer: boolean;
  /** A reload may change them. */
  tokens(): AclTokens;
}

export class AccessControl {
  readonly #ports: AccessControlPorts;
  /** By the hash of the secret; `max` would allocate memory for all of them at once. */
  readonly #known = new LRUCache<string, Known>({ maxSize: knownMax, sizeCalculation: () => 1 });
  readonly #asked = new Map<string, Promise<Access>>();

  constructor(ports: AccessControlPorts) {
    this.#ports = ports;
  }

  /**
   * '' stands for a request without a token. Rejects with TOKEN_UNKNOWN, or with the error of the servers if they cannot answer and no
   * earlier answer may be used.
   */
  accessOf(given: string): Promise<Access> | Access {
    const { clock, tokens, isServer } = this.#ports;
    const { agentRecovery } = tokens();
    const secret = this.secretFor(given);
    const key = hashSecret(secret);
    if (agentRecovery !== '' && key === hashSecret(agentRecovery)) return this.#recoveryAccess();
    const known = this.#known.get(key);
    if (
      known !== undefined &&
      !isServer &&
      known.endMs > clock.nowMs() &&
      known.expiresWallMs > clock.wallMs()
    ) {
      return known.access;
    }
    let asked = this.#asked.get(key);
    if (asked === undefined) {
      asked = this.#ask(secret, key, known).finally(() => this.#asked.delete(key));
      this.#asked.set(key, asked);
    }
    return asked;
  }

  /** The secret of the token that a request has, or of the one for requests without a token. */
  secretFor(given: string): string {
    return given === '' ? this.#ports.tokens().default : given;
  }

  /** The next request with this secret asks the servers. */
  forget(secret: string): void {
    this.#known.delete(hashSecret(secret));
  }

  async #ask(secret: string, key: string, known: Known | undefined): Promise<Access> {
    const { rpc, config, clock } = this.#ports;
    try {
      const found = await rpc.call('acl.resolve', { secret });
      const access = this.#compile(found, known?.access);
      const expiresWallMs = found.expiresWallMs ?? Number.POSITIVE_INFINITY;
      this.#known.set(key, { access, endMs: clock.nowMs() + config.tokenTtlMs, expiresWallMs });
      return access;
    } catch (error) {
      if (isExpected(error, 'TOKEN_UNKNOWN')) this.#known.delete(key);
      // The servers have answered: they are not down.
      if (!isExpected(error) || error.status !== 500) throw error;
      if (config.downPolicy === 'allow') return fullAccess;
      const isUsable =
        config.downPolicy !== 'deny' && known !== undefined && known.expiresWallMs > clock.wallMs();
      if (isUsable) return known.access;
      throw error;
    }
  }

  #compile(
    { accessorId, rules, rightsKey, defaultPolicy }: ResolvedToken,
    before: Access | undefined,
  ): Access {
    if (before?.rightsKey === rightsKey && before.accessorId === accessorId) return before;
    // Agents may have different defaults: the stricter one counts.
    const isDenied = defaultPolicy === 'deny' || this.#ports.config.defaultPolicy === 'deny';
    return new Access(new Authorizer(rules, isDenied ? 'deny' : 'allow'), accessorId, rightsKey);
  }

  #recoveryAccess(): Access {
    const rules: PolicyRule[] = [
      { resource: 'agent', name: this.#ports.node, isPrefix: false, access: 'write' },
      { resource: 'node', name: '', isPrefix: true, access: 'read' },
    ];
    return new Access(new Authorizer(rules, 'deny'), 'agent-recovery', 'agent-recovery');
  }
}
