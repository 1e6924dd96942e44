/**
 * The gossip encryption keys. The first key is the primary key, which encrypts everything that this agent
 * sends. All keys are tried for decryption. To rotate keys, install the new key on all members, make it the
 * primary key on all members, and then remove the old key.
 */
import { ExpectedError } from '../../../proto/errors.ts';
import { isKey } from '../../../proto/gossip/encryption.ts';
import { gossipKeysMax, type KeyringOperation } from '../../../proto/gossip/keyring-operations.ts';
import { sameBytes } from './members/addresses.ts';

export class Keyring {
  #keys: Uint8Array[] = [];
  #version: number;

  /** `keys` starts with the primary key. Throws BAD_REQUEST for a key that is not 16, 24 or 32 bytes long. */
  constructor(keys: readonly Uint8Array[], version = 0) {
    for (const key of keys) this.add(key);
    this.#version = version;
  }

  /**
   * Version of the keyring. It shows which of two members has the newer keys, for example after one of them
   * was down during a key rotation. The version is the logical time of the last key operation, so it is equal
   * on all members that took part. That time is the Lamport time of the operation's Serf query, or the
   * leader's Raft index in a cluster whose hosts were enrolled with join tokens. The version is 0 before the
   * first operation.
   */
  get version(): number {
    return this.#version;
  }

  /**
   * Installs, uses or removes a key. `time` is the logical time of the operation (see `version`). If the
   * operation is not possible, throws BAD_REQUEST and changes nothing.
   */
  change(operation: Exclude<KeyringOperation, 'list'>, key: Uint8Array, time: number): void {
    if (operation === 'install') this.add(key);
    else if (operation === 'use') this.use(key);
    else this.remove(key);
    this.#version = Math.max(this.#version + 1, time);
  }

  /** Takes over the keys and the version of another keyring. */
  replaceWith({ keys, version }: Keyring): void {
    this.#keys = [...keys];
    this.#version = version;
  }

  /** All keys, starting with the primary key. */
  get keys(): readonly Uint8Array[] {
    return this.#keys;
  }

  /** The key that encrypts outgoing messages; null if gossip is not encrypted. */
  get primary(): Uint8Array | null {
    return this.#keys[0] ?? null;
  }

  /** Adds a key as the last one; does nothing when it is already installed. */
  add(key: Uint8Array): void {
    if (!isKey(key)) {
      throw new ExpectedError('BAD_REQUEST', `a gossip key must have 16, 24 or 32 bytes, not ${key.length}`);
    }
    if (this.#indexOf(key) >= 0) return;
    if (this.#keys.length === gossipKeysMax) {
      throw new ExpectedError('BAD_REQUEST', `the keyring is full (${gossipKeysMax} keys); remove one first`);
    }
    this.#keys.push(key.slice());
  }

  /** Makes an installed key the primary one. */
  use(key: Uint8Array): void {
    const index = this.#indexOf(key);
    if (index < 0) {
      throw new ExpectedError('BAD_REQUEST', 'the key is not in the keyring; install it first');
    }
    this.#keys = [this.#keys[index]!, ...this.#keys.filter((_, other) => other !== index)];
  }

  /** Removes a key other than the primary key. As in Serf, it does nothing if the key is not installed. */
  remove(key: Uint8Array): void {
    const index = this.#indexOf(key);
    if (index === 0) {
      throw new ExpectedError('BAD_REQUEST', 'cannot remove the primary key; use another key first');
    }
    if (index > 0) this.#keys.splice(index, 1);
  }

  #indexOf(key: Uint8Array): number {
    return this.#keys.findIndex((known) => sameBytes(known, key));
  }
}
