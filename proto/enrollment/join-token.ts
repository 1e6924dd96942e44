/**
 * The text of a join token: `rollcall1-ROLE-DATA`. DATA is base64url of the SHA-256 fingerprint of the CA certificate, the secret,
 * the RPC addresses of servers, and a checksum, which tells a damaged token from an unknown one.
 */
import { createHash, X509Certificate } from 'node:crypto';
import { ExpectedError } from '../errors.ts';
import type { Random } from '../host.ts';

export const roles = ['client', 'server'] as const;
export type Role = (typeof roles)[number];

export interface JoinToken {
  /** Only tells the host what to expect: the servers have their own record of it. */
  readonly role: Role;
  /** Hexadecimal. */
  readonly caFingerprint: string;
  /** Hexadecimal. */
  readonly secret: string;
  /** `HOST:PORT`; at least one. */
  readonly servers: readonly string[];
}

const fingerprintBytes = 32;
const secretBytes = 16;
const checksumBytes = 4;

export function makeJoinSecret(random: Random): string {
  return Buffer.from(random.bytes(secretBytes)).toString('hex');
}

/** The name of a token in lists. It does not reveal the secret. */
export function joinTokenId(secretHash: string): string {
  return secretHash.slice(0, 12);
}

/** Hexadecimal SHA-256 of the first certificate in `pem`. Throws if there is none. */
export function fingerprintOf(pem: string): string {
  return createHash('sha256').update(new X509Certificate(pem).raw).digest('hex');
}

export function formatJoinToken({ role, caFingerprint, secret, servers }: JoinToken): string {
  const data = Buffer.concat([Buffer.from(caFingerprint + secret, 'hex'), Buffer.from(servers.join())]);
  return `rollcall1-${role}-${Buffer.concat([data, checksumOf(role, data)]).toString('base64url')}`;
}

/** Ignores white space, which a terminal may have added. Throws BAD_REQUEST; the message never has a part of the text. */
export function parseJoinToken(given: string): JoinToken {
  const text = given.replaceAll(/\s/g, '');
  if (!text.startsWith('rollcall1-')) {
    const message =
      'this is not a join token: one begins with "rollcall1-", and is printed by `rollcall init` or `rollcall join-token create`';
    throw new ExpectedError('BAD_REQUEST', message);
  }
  const [, role = '', encoded = ''] = /^rollcall1-(client|server)-([\w-]+)$/.exec(text) ?? [];
  const bytes = Buffer.from(encoded, 'base64url');
  const data = bytes.subarray(0, -checksumBytes);
  const serversAt = fingerprintBytes + secretBytes;
  if (data.length <= serversAt || !checksumOf(role, data).equals(bytes.subarray(-checksumBytes))) {
    throw new ExpectedError(
      'BAD_REQUEST',
      'the join token is incomplete or was changed: copy all of it again',
    );
  }
  return {
    role: role as Role,
    caFingerprint: data.toString('hex', 0, fingerprintBytes),
    secret: data.toString('hex', fingerprintBytes, serversAt),
    servers: data.toString('utf8', serversAt).split(','),
  };
}

function checksumOf(role: string, data: Uint8Array): Buffer {
  return createHash('sha256').update(role).update(data).digest().subarray(0, checksumBytes);
}
