/** Tokens for tests of access control on the RPC port. */
import { hashSecret } from '../../../../proto/acl/secret.ts';
import type { Rpc } from '../../../../proto/rpc/rpc.ts';
import type { PolicyRule, TokenInput } from '../../../../proto/schema/acl.ts';

export const management = '11111111-2222-3333-4444-555555555555';

/** `name` '' is every node. */
export function writeNode(name: string): PolicyRule {
  return { resource: 'node', name, isPrefix: name === '', access: 'write' };
}

/** The token has one policy, with the same id. */
export function tokenOf(secret: string): TokenInput {
  const secretHash = hashSecret(secret);
  const id = `00000000-0000-4000-8000-${secretHash.slice(0, 12)}`;
  return {
    accessorId: id,
    secretHash,
    description: '',
    policies: [{ id, name: '' }],
    serviceIdentities: [],
    nodeIdentities: [],
    local: false,
    expiresInMs: null,
  };
}

/** Returns the accessor id. */
export async function putToken(rpc: Rpc, secret: string, parsedRules: PolicyRule[]): Promise<string> {
  const token = tokenOf(secret);
  const id = token.accessorId;
  const policy = { id, name: id, description: '', rules: '', parsedRules, datacenters: [] };
  await rpc.call('acl.write', { command: { kind: 'acl.policy.put', create: true, policy } });
  await rpc.call('acl.write', { command: { kind: 'acl.token.put', create: true, token } });
  return id;
}

export async function deleteToken(rpc: Rpc, secret: string): Promise<void> {
  const { accessorId } = tokenOf(secret);
  await rpc.call('acl.write', { command: { kind: 'acl.token.delete', accessorId } });
}
