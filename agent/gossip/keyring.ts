/**
 * The gossip keys. The first one is the primary key and encrypts everything that we send; all of them are tried to decrypt what
 * we receive. To rotate a key, install it on all members, then use it on all, then remove the old one.
 */
import { ExpectedError } from '../../proto/errors.ts';
import { isKey } from '../../proto/gossip/encryption.ts';
import { sameBytes } from './members/addresses.ts';

/** Each key is tried on every packet that cannot be decrypted. */
const keysMax = 16;

export class Keyring {
  #keys: Uint8Array[] = [];
  #version: number;

  /** Primary first. Throws BAD_REQUEST for a key that is not 16, 24 or 32 bytes long. */
  constructor(keys: readonly Uint8Array[], version = 0) {
    for (const key of keys) this.add(key);
    this.#version = version;
  }

  /**
   * Tells which of two members has the newer keys, for example when one of them was off during a rotation. It is the Lamport time
   * of the last key operation, which is the same on all members that took part. 0 before the first operation.
   */
  get version(): number {
    return this.#version;
  }

  /** Call this after each key operation, with the Lamport time of its query. */
  noteOperation(ltime: number): void {
    this.#version = Math.max(this.#version + 1, ltime);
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
    if (this.#keys.length === keysMax) {
      throw new ExpectedError('BAD_REQUEST', `the keyring is full (${keysMax} keys); remove one first`);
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

/** Throws BAD_REQUEST. */
export function keyFromBase64(text: string): Uint8Array {
  const key = new Uint8Array(Buffer.from(text, 'base64'));
  if (!isKey(key)) {
    throw new ExpectedError(
      'BAD_REQUEST',
      `a gossip key is base64 of 16, 24 or 32 bytes; this one has ${key.length}`,
    );
  }
  return key;
}

export function keyToBase64(key: Uint8Array): string {
  return Buffer.from(key).toString('base64');
}
