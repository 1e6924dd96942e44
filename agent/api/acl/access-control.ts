/**
 * Resolves ACL tokens to their permissions by asking the servers. An answer is cached for `acl.token_ttl`.
 * While no server can be reached, it is used for longer if `acl.down_policy` allows that, and `SavedRights`
 * keeps it across a restart.
 */

import { LRUCache } from 'lru-cache';
import { Access, fullAccess } from '../../../proto/acl/access.ts';
import { Authorizer } from '../../../proto/acl/authorizer.ts';
import { hashSecret } from '../../../proto/acl/secret.ts';
import { isExpected } from '../../../proto/errors.ts';
import type { ResolvedToken, Rpc } from '../../../proto/rpc/rpc.ts';
import type { Clock } from '../../../proto/runtime/host.ts';
import type { PolicyRule } from '../../../proto/schema/acl.ts';
import type { AclConfig, AclTokens } from '../../config/agent-config.ts';
import type { SavedRights } from './saved-rights.ts';

/** Maximum number of cached tokens. The least recently used token is evicted first. */
const knownMax = 10_000;

interface Known {
  readonly access: Access;
  readonly endMs: number;
  /** When the token itself expires, on the monotonic clock. */
  readonly expiresMs: number;
}

export interface AccessControlPorts {
  readonly clock: Clock;
  readonly rpc: Pick<Rpc, 'call'>;
  readonly config: AclConfig;
  /** Name of this node, for the recovery token. */
  readonly node: string;
  /**
   * Whether this agent is a server. A server resolves each token from its own state every time, so that a
   * deleted token stops working at once.
   */
  readonly isServer: boolean;
  /** Returns the agent's own tokens, which a reload may change. */
  tokens(): AclTokens;
  /** The rights that survive a restart. A server has none. */
  readonly savedRights?: SavedRights | undefined;
}

export class AccessControl {
  readonly #ports: AccessControlPorts;
  /**
   * Cached permissions, keyed by the hash of the token's secret. It uses `maxSize` because `max` would
   * allocate memory for all entries up front.
   */
  readonly #known = new LRUCache<string, Known>({ maxSize: knownMax, sizeCalculation: () => 1 });
  readonly #asked = new Map<string, Promise<Access>>();

  constructor(ports: AccessControlPorts) {
    this.#ports = ports;
  }

  /**
   * Returns the permissions of a token, where '' stands for a request without a token. Rejects with
   * TOKEN_UNKNOWN, or with the servers' error if they cannot answer and no cached answer may be used. With
   * `isFresh`, it asks the servers even if it has a recent answer.
   */
  accessOf(given: string, isFresh = false): Promise<Access> | Access {
    const { clock, tokens, isServer } = this.#ports;
    const { agentRecovery } = tokens();
    const secret = this.secretFor(given);
    const key = hashSecret(secret);
    if (agentRecovery !== '' && key === hashSecret(agentRecovery)) return this.#recoveryAccess();
    const known = this.#known.get(key);
    const isRecent = known !== undefined && Math.min(known.endMs, known.expiresMs) > clock.nowMs();
    if (isRecent && !isServer && !isFresh) return known.access;
    return this.#asked.getOrInsertComputed(key, () =>
      this.#ask(secret, key, known).finally(() => this.#asked.delete(key)),
    );
  }

  /**
   * Returns the secret to use for a request: the request's own token, or the default token if it has none.
   */
  secretFor(given: string): string {
    return given === '' ? this.#ports.tokens().default : given;
  }

  /** Drops a token from the cache, so that the next request with this secret asks the servers. */
  forget(secret: string): void {
    this.#drop(hashSecret(secret));
  }

  #drop(key: string): void {
    this.#known.delete(key);
    this.#ports.savedRights?.drop(key);
  }

  async #ask(secret: string, key: string, known: Known | undefined): Promise<Access> {
    const { rpc, config, clock, savedRights } = this.#ports;
    try {
      const found = await rpc.call('acl.resolve', { secret });
      const access = this.#compile(found, known?.access);
      const expiresMs = clock.nowMs() + (found.expiresInMs ?? Number.POSITIVE_INFINITY);
      this.#known.set(key, { access, endMs: clock.nowMs() + config.tokenTtlMs, expiresMs });
      if (this.#writesLocally(access)) savedRights?.save(key, found);
      else savedRights?.drop(key);
      return access;
    } catch (error) {
      if (isExpected(error, 'TOKEN_UNKNOWN')) this.#drop(key);
      // `acl.down_policy` only applies when the servers are unavailable, which shows as an error with
      // status 500. Any other error means that the servers have answered.
      if (!isExpected(error) || error.status !== 500) throw error;
      if (config.downPolicy === 'allow') return fullAccess;
      if (config.downPolicy === 'deny') throw error;
      if (known !== undefined && known.expiresMs > clock.nowMs()) return known.access;
      const saved = savedRights?.find(key);
      if (saved) return this.#compile(saved, undefined);
      throw error;
    }
  }

  /** Whether a token may change something that this agent can change without a server. */
  #writesLocally(access: Access): boolean {
    const { node } = this.#ports;
    return (
      access.allows('node:write', node) ||
      access.allows('agent:write', node) ||
      access.allowsAny('service:write')
    );
  }

  #compile(
    { accessorId, rules, rightsKey, defaultPolicy }: ResolvedToken,
    before: Access | undefined,
  ): Access {
    if (before?.rightsKey === rightsKey && before.accessorId === accessorId) return before;
    // This agent and the servers may have different default policies. The stricter policy wins.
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
