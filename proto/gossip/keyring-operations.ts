/** What an operator can do with the gossip keys of all members, by a gossip query or through the servers. */

export const keyringOperations = ['install', 'use', 'remove', 'list'] as const;
export type KeyringOperation = (typeof keyringOperations)[number];

/** The result of one key operation on all members. */
export interface KeyReport {
  /** Members that should have responded, with this one. */
  readonly members: number;
  readonly succeeded: number;
  /** Member → error. */
  readonly failures: Readonly<Record<string, string>>;
  /** Members that did not respond in time. */
  readonly silent: readonly string[];
  /** For `list`: key in base64 → number of members that have it, and number that use it as primary key. */
  readonly keys: Readonly<Record<string, number>>;
  readonly primaryKeys: Readonly<Record<string, number>>;
  /** For `list`: member → its keys, primary key first. */
  readonly rings: Readonly<Record<string, readonly string[]>>;
}

/** Each key is tried on every packet that cannot be decrypted. */
export const gossipKeysMax = 16;
