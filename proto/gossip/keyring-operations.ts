/**
 * The operations that an operator can run on the gossip keys of all members, either by a gossip query or
 * through the servers.
 */

export const keyringOperations = ['install', 'use', 'remove', 'list'] as const;
export type KeyringOperation = (typeof keyringOperations)[number];

/** The result of running one keyring operation on all gossip members. */
export interface KeyReport {
  /** Number of members that should have responded, including the local member. */
  readonly members: number;
  readonly succeeded: number;
  /** The error message of each member on which the operation failed, keyed by member name. */
  readonly failures: Readonly<Record<string, string>>;
  /** Members that did not respond in time. */
  readonly silent: readonly string[];
  /**
   * For each gossip key (in base64), the number of members that have installed it. `primaryKeys` counts the
   * members that use the key as their primary key. Only the `list` operation fills these two fields.
   */
  readonly keys: Readonly<Record<string, number>>;
  readonly primaryKeys: Readonly<Record<string, number>>;
  /** The keys of each member, with the primary key first. Only filled by `list`. */
  readonly rings: Readonly<Record<string, readonly string[]>>;
}

/**
 * Maximum number of keys in a keyring. The limit exists because an agent tries every key on each packet that
 * it cannot decrypt.
 */
export const gossipKeysMax = 16;
