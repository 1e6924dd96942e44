/**
 * The gossip keys. The first one is the primary key and encrypts everything that we send; all of them are tried to decrypt what
 * we receive. To rotate a key, install it on all members, then use it on all, then remove the old one.
 */
import { ExpectedError } from '../../proto/errors.ts';
import { isKey } from '../../proto/gossip/encryption.ts';
import { gossipKeysMax, type KeyringOperation } from '../../proto/gossip/keyring-operations.ts';
import { sameBytes } from './members/addresses.ts';

export class Keyring {
  #keys: Uint8Array[] = [];
  #version: number;

  /** Primary first. Throws BAD_REQUEST for a key that is not 16, 24 or 32 bytes long. */
  constructor(keys: readonly Uint8Array[], version = 0) {
    for (const key of keys) this.add(key);
    this.#version = version;
  }

  /**
   * Tells which of two members has the newer keys, for example when one of them was off during a rotation. It is the time of the
   * last key operation, which is the same on all members that took part: the Lamport time of its query, or in an enrolled cluster the
   * Raft index of the leader. 0 before the first operation.
   */
  get version(): number {
    return this.#version;
  }

  /** Runs an operation that was started at `time` (see `version`). Throws BAD_REQUEST, and then changes nothing. */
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

  /** Primary key first. */
  get keys(): readonly Uint8Array[] {
    return this.#keys;
  }

  /** Null when gossip is not encrypted. */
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

  /** Does nothing when the key is not installed, as in Serf. */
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
