/** Hosts and join tokens for the commands of enrollment. */
import { randomUUID } from 'node:crypto';
import { hashSecret } from '../../../../proto/acl/secret.ts';
import type { Role } from '../../../../proto/enrollment/join-token.ts';
import type { EnrollingHost, JoinTokenDraft } from '../../../../proto/schema/rpc/enrollment.ts';

/** Its tokens have the secrets `KEY-agent`, `KEY-dns` and `KEY-admin`. */
export function hostOf(node: string, role: Role = 'client', key = node): EnrollingHost {
  const hash = (purpose: string) => hashSecret(`${key}-${purpose}`);
  const secretHashes = { agent: hash('agent'), dns: hash('dns'), admin: hash('admin') };
  return { node, role, publicKey: Buffer.from(key).toString('base64'), secretHashes };
}

export function applicant(node: string, secret = 'join', role: Role = 'client', key = node) {
  return { host: hostOf(node, role, key), joinSecretHash: hashSecret(secret) };
}

export function joinTokenOf(secret: string, fields: Partial<JoinTokenDraft> = {}): JoinTokenDraft {
  return {
    secretHash: hashSecret(secret),
    role: 'client',
    description: '',
    expiresWallMs: 2 ** 50,
    usesMax: null,
    ...fields,
  };
}

/** What the leader adds to a command. */
export function tokenFields() {
  return { accessorIds: { agent: randomUUID(), dns: randomUUID(), admin: randomUUID() }, datacenter: 'dc1' };
}
