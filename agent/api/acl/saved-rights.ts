/**
 * Keeps the rights of the tokens that may write to this agent on disk, so that
 * `acl.down_policy: extend-cache` also holds after a restart. Otherwise an agent that starts without a server
 * would refuse the updates of a healthy TTL check. Tokens are identified by the hash of their secret. The
 * secrets themselves are never saved.
 */

import type { ResolvedToken } from '../../../proto/rpc/rpc.ts';
import type { Clock, StoredValue } from '../../../proto/runtime/host.ts';
import type { PolicyRule } from '../../../proto/schema/acl.ts';

/**
 * Maximum number of saved tokens, besides the host's own. The token that was saved longest ago is dropped
 * first.
 */
const tokensMax = 64;
/** Maximum length of the rights of one token as JSON. */
const lengthMax = 16_384;
const dayMs = 86_400_000;
/**
 * The agent learns that a token was deleted only when the token is used. So the rights of an unused token
 * must end.
 */
const ageMsMax = 30 * dayMs;

export interface SavedToken {
  readonly secretHash: string;
  /** Null for one of the host's own tokens that must no longer get the rights that enrollment gave it. */
  readonly rights: ResolvedToken | null;
  readonly savedWallMs: number;
}

export interface SavedRightsPorts {
  readonly clock: Pick<Clock, 'wallMs'>;
  readonly stored: StoredValue<readonly SavedToken[]>;
  readonly node: string;
  /** The hashes of the host's own `admin.token` and `agent.token`. Undefined if the host is not enrolled. */
  readonly enrolled: { readonly admin: string; readonly agent: string } | undefined;
}

export class SavedRights {
  readonly #ports: SavedRightsPorts;

  constructor(ports: SavedRightsPorts) {
    this.#ports = ports;
  }

  /** Returns the last known rights of a token, or null if there are none. */
  find(secretHash: string): ResolvedToken | null {
    const saved = this.#saved(secretHash);
    if (saved === undefined) return this.#isOwn(secretHash) ? this.#enrolledRights(secretHash) : null;
    const isTooOld = !this.#isOwn(secretHash) && this.#ports.clock.wallMs() - saved.savedWallMs > ageMsMax;
    return isTooOld ? null : saved.rights;
  }

  /**
   * Saves the rights that the servers have returned for a token. Unchanged rights are written at most once a
   * day.
   */
  save(secretHash: string, rights: ResolvedToken): void {
    const text = JSON.stringify(rights);
    // After a restart, only the host's clock could tell whether a token has expired, and that clock may be
    // wrong.
    if (rights.expiresInMs !== null || text.length > lengthMax) {
      this.drop(secretHash);
      return;
    }
    const saved = this.#saved(secretHash);
    const isRecent = saved !== undefined && Math.abs(this.#ports.clock.wallMs() - saved.savedWallMs) < dayMs;
    if (!isRecent || JSON.stringify(saved.rights) !== text) this.#replace(secretHash, rights);
  }

  /** Makes `find` return null for a token, until its rights are saved again. */
  drop(secretHash: string): void {
    const saved = this.#saved(secretHash);
    const isDropped = saved === undefined ? !this.#isOwn(secretHash) : saved.rights === null;
    if (!isDropped) this.#replace(secretHash, null);
  }

  #saved(secretHash: string): SavedToken | undefined {
    return this.#ports.stored.read()?.find((token) => token.secretHash === secretHash);
  }

  #replace(secretHash: string, rights: ResolvedToken | null): void {
    const { stored, clock } = this.#ports;
    const all = (stored.read() ?? []).filter((token) => token.secretHash !== secretHash);
    all.push({ secretHash, rights, savedWallMs: clock.wallMs() });
    const own = all.filter((token) => this.#isOwn(token.secretHash));
    const others = all.filter((token) => !this.#isOwn(token.secretHash) && token.rights !== null);
    stored.write([...own, ...others.slice(-tokensMax)]);
  }

  #isOwn(secretHash: string): boolean {
    const { enrolled } = this.#ports;
    return secretHash === enrolled?.admin || secretHash === enrolled?.agent;
  }

  /**
   * Returns the rights that enrollment gives every host for its own node. They apply until the servers have
   * answered for the token.
   */
  #enrolledRights(secretHash: string): ResolvedToken {
    const { node, enrolled } = this.#ports;
    const isAdmin = secretHash === enrolled?.admin;
    const rules: PolicyRule[] = [
      { resource: 'node', name: node, isPrefix: false, access: 'write' },
      { resource: 'service', name: '', isPrefix: true, access: 'read' },
    ];
    if (isAdmin) rules.push({ resource: 'agent', name: node, isPrefix: false, access: 'write' });
    const name = isAdmin ? 'enrolled-admin' : 'enrolled-agent';
    return { accessorId: name, rules, rightsKey: name, defaultPolicy: 'deny', expiresInMs: null };
  }
}
