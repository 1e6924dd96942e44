/**
 * Formats and parses join tokens: `rollcall1-ROLE-DATA`. DATA is the base64url encoding of the CA
 * certificate's SHA-256 fingerprint, the secret, the addresses of servers, and a checksum. The checksum
 * distinguishes a damaged token from an unknown token.
 */
import { createHash, X509Certificate } from 'node:crypto';
import { ExpectedError } from '../errors.ts';
import type { Random } from '../runtime/host.ts';
import { programVersion } from '../version.ts';

export const roles = ['client', 'server', 'remote'] as const;
export type Role = (typeof roles)[number];

/** Returns what people call a host with this role, such as `client` or `remote agent of the site lisbon`. */
export function roleText(role: Role, site?: string): string {
  if (role !== 'remote') return role;
  return site ? `remote agent of the site ${site}` : 'remote agent';
}

export interface JoinToken {
  /**
   * Whether the token enrolls a client agent, a server or a remote agent. This field only informs the host:
   * the servers use the role that they stored when the token was created.
   */
  readonly role: Role;
  /** SHA-256 fingerprint of the CA certificate, in hexadecimal. */
  readonly caFingerprint: string;
  /** The secret that allows a host to enroll, in hexadecimal. */
  readonly secret: string;
  /**
   * RPC addresses (`HOST:PORT`) of one or more servers. For the role `remote`, the URLs of their remote
   * ports.
   */
  readonly servers: readonly string[];
}

/** The expiry of a token with `--ttl never`. It stays in the year 9999 when a step of the clock moves it. */
export const neverWallMs = Date.UTC(9999, 6);

const fingerprintBytes = 32;
const secretBytes = 16;
const checksumBytes = 4;

export function makeJoinSecret(random: Random): string {
  return Buffer.from(random.bytes(secretBytes)).toString('hex');
}

/** Returns the ID under which a join token is listed. The ID does not reveal the secret. */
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

/**
 * Parses a join token, ignoring white space that a terminal may have added. Throws BAD_REQUEST if the token
 * is invalid. The error message never quotes the token, which is secret.
 */
export function parseJoinToken(given: string): JoinToken {
  const text = given.replaceAll(/\s/g, '');
  if (!text.startsWith('rollcall1-')) {
    const message =
      'this is not a join token: one begins with "rollcall1-", and is printed by `rollcall init` or `rollcall join-token create`';
    throw new ExpectedError('BAD_REQUEST', message);
  }
  const [, role = '', encoded = ''] = /^rollcall1-([a-z]+)-([\w-]+)$/.exec(text) ?? [];
  const bytes = Buffer.from(encoded, 'base64url');
  const data = bytes.subarray(0, -checksumBytes);
  const serversAt = fingerprintBytes + secretBytes;
  if (data.length <= serversAt || !checksumOf(role, data).equals(bytes.subarray(-checksumBytes))) {
    throw new ExpectedError(
      'BAD_REQUEST',
      'the join token is incomplete or was changed: copy all of it again',
    );
  }
  if (!roles.includes(role as Role)) {
    const message = `the join token has the role "${role}", which rollcall ${programVersion} does not know: install the version of the servers on this host`;
    throw new ExpectedError('BAD_REQUEST', message);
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
