/**
 * Encrypts and decrypts messages with AES-GCM.
 *
 *     version (1) | nonce (12) | ciphertext | tag (16)
 *
 * Version 0 pads the plaintext to a multiple of 16 bytes.
 */
import { createCipheriv, createDecipheriv, type DecipherGCM } from 'node:crypto';
import { assert } from '../assert.ts';
import { ExpectedError } from '../errors.ts';
import { freeBuffer } from '../runtime/listeners/free-buffer.ts';
import { DecodeError } from './decode-error.ts';

export const nonceBytes = 12;
const tagBytes = 16;
const headBytes = 1 + nonceBytes;
const blockBytes = 16;
/**
 * Longer messages are first decrypted in chunks of this size, only to verify their authentication tag. This
 * avoids allocating the whole plaintext of a large message that was encrypted with the wrong key.
 */
const pieceBytes = 64 * 1024;

export type SealVersion = 0 | 1;

/** How to encrypt one message. A nonce must never be used twice with the same key. */
export interface Seal {
  readonly key: Uint8Array;
  readonly nonce: Uint8Array;
  /** Encryption format version. Default: 1. Every member can decrypt both versions. */
  readonly version?: SealVersion;
}

const ciphers = { 16: 'aes-128-gcm', 24: 'aes-192-gcm', 32: 'aes-256-gcm' } as const;

/** Whether `key` has a valid length: 16, 24 or 32 bytes, for AES-128, AES-192 or AES-256. */
export function isKey(key: Uint8Array): boolean {
  return key.length in ciphers;
}

/** Maximum number of bytes that encryption adds. */
export function sealOverhead(version: SealVersion): number {
  return headBytes + tagBytes + (version === 0 ? blockBytes : 0);
}

/** Size of `length` bytes after encryption. */
export function sealedLength(length: number, version: SealVersion): number {
  return headBytes + length + tagBytes + (version === 0 ? blockBytes - (length % blockBytes) : 0);
}

export function seal(plaintext: Uint8Array, { key, nonce, version = 1 }: Seal, aad: Uint8Array): Uint8Array {
  assert(plaintext.length > 0, 'an empty message crashes stock agents');
  assert(nonce.length === nonceBytes, `a nonce of ${nonce.length} bytes`);
  const sealed = new Uint8Array(sealedLength(plaintext.length, version));
  sealed[0] = version;
  sealed.set(nonce, 1);
  const cipher = createCipheriv(cipherOf(key), key, nonce, { authTagLength: tagBytes });
  cipher.setAAD(aad);
  const ciphertext = cipher.update(version === 0 ? padded(plaintext) : plaintext);
  cipher.final();
  sealed.set(ciphertext, headBytes);
  sealed.set(cipher.getAuthTag(), headBytes + ciphertext.length);
  return sealed;
}

/**
 * Decrypts a message, trying the keys in order. Throws `DecodeError` with `not-encrypted`, `wrong-key` or
 * `empty`.
 */
export function open(sealed: Uint8Array, keys: readonly Uint8Array[], aad: Uint8Array): Uint8Array {
  const version = sealed[0];
  if ((version !== 0 && version !== 1) || sealed.length < sealOverhead(version)) {
    throw new DecodeError('not-encrypted');
  }
  for (const key of keys) {
    const opened = openWith(key, sealed, aad);
    if (opened === undefined) continue;
    const plaintext = version === 0 ? withoutPadding(opened) : opened;
    if (plaintext.length === 0) throw new DecodeError('empty');
    return plaintext;
  }
  throw new DecodeError('wrong-key');
}

function openWith(key: Uint8Array, sealed: Uint8Array, aad: Uint8Array): Uint8Array | undefined {
  const ciphertext = sealed.subarray(headBytes, sealed.length - tagBytes);
  if (ciphertext.length > pieceBytes) {
    const trial = decipherOf(key, sealed, aad);
    for (let start = 0; start < ciphertext.length; start += pieceBytes)
      freeBuffer(trial.update(ciphertext.subarray(start, start + pieceBytes)));
    if (!isAuthentic(trial)) return undefined;
  }
  const decipher = decipherOf(key, sealed, aad);
  const plaintext = decipher.update(ciphertext);
  if (!isAuthentic(decipher)) return undefined;
  return new Uint8Array(plaintext.buffer, plaintext.byteOffset, plaintext.length);
}

function decipherOf(key: Uint8Array, sealed: Uint8Array, aad: Uint8Array): DecipherGCM {
  const nonce = sealed.subarray(1, headBytes);
  const decipher = createDecipheriv(cipherOf(key), key, nonce, { authTagLength: tagBytes });
  return decipher.setAAD(aad).setAuthTag(sealed.subarray(sealed.length - tagBytes));
}

function isAuthentic(decipher: DecipherGCM): boolean {
  try {
    decipher.final();
    return true;
  } catch {
    return false;
  }
}

function padded(plaintext: Uint8Array): Uint8Array {
  const count = blockBytes - (plaintext.length % blockBytes);
  const block = new Uint8Array(plaintext.length + count).fill(count, plaintext.length);
  block.set(plaintext);
  return block;
}

function withoutPadding(plaintext: Uint8Array): Uint8Array {
  const count = plaintext[plaintext.length - 1] ?? 0;
  if (count < 1 || count > blockBytes || count > plaintext.length) throw new DecodeError('wrong-key');
  return plaintext.subarray(0, plaintext.length - count);
}

function cipherOf(key: Uint8Array): (typeof ciphers)[keyof typeof ciphers] {
  const cipher = ciphers[key.length as keyof typeof ciphers];
  assert(cipher !== undefined, `a key of ${key.length} bytes`);
  return cipher;
}

/** Decodes a gossip key. Throws BAD_REQUEST unless the key has 16, 24 or 32 bytes. */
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
