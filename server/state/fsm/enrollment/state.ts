/** Enrolled nodes and their tokens in the replicated state. Rows are never changed in place. */

import type { AclPolicy } from '../../../../proto/schema/acl.ts';
import type { EnrolledNode, JoinTokenRow } from '../../../../proto/schema/rpc/enrollment.ts';
import { type AclState, managementPolicyId, putToken, removeToken } from '../acl/state.ts';
import type { Change } from '../change.ts';
import type { EnrolledNodes } from '../enrolled-nodes.ts';
import { removeSilencesOfHost, type SilencesState } from '../silences/table.ts';

export interface EnrollmentState {
  /** Fingerprint of the cluster's CA; '' until the first server has stored what `rollcall init` prepared. */
  caFingerprint: string;
  /** The join tokens by id, oldest first. */
  joinTokens: Map<string, JoinTokenRow>;
  /** The enrolled nodes, by node name. */
  enrolledNodes: EnrolledNodes;
  /**
   * The public keys of removed nodes, each with its node name, oldest first. Servers refuse these keys
   * instead of accepting only enrolled keys, because a server that lags behind must accept a leader whose
   * enrollment it has not seen yet.
   */
  revokedKeys: Map<string, string>;
  /**
   * Names of removed nodes, oldest first. Their hosts still have the gossip key, so this list keeps gossip
   * from adding them to the catalog again. A name is dropped when an agent calls the servers with a token for
   * that name. The value is the id of the join token with which the node had enrolled, or ''; see also
   * `removedAt`. No certificate enrolls a host again under such a name.
   */
  revokedNames: Map<string, string>;
}

/** Begins the value in `revokedNames` of a host that an operator has removed. Unix milliseconds follow. */
export const removedAt = 'removed at ';

export type EnrollmentChange = Change<EnrollmentState & SilencesState & { acl: AclState }>;

/**
 * Maximum number of revoked keys, and of revoked names. Beyond that the oldest entry is forgotten, but the
 * ACL tokens of that node stay deleted.
 */
export const revokedKeysMax = 50_000;

/**
 * The default ACL policy of enrolled hosts, which lets them read all nodes and services. Operators may change
 * it, for example to hide services from DNS.
 */
const readPolicy: Omit<AclPolicy, 'createIndex' | 'modifyIndex'> = {
  id: '00000000-0000-0000-0000-0000000000e1',
  name: 'enrolled-hosts',
  description: 'What enrolled hosts and their DNS may read',
  rules: 'node_prefix "" {\n  policy = "read"\n}\nservice_prefix "" {\n  policy = "read"\n}\n',
  parsedRules: [
    { resource: 'node', name: '', isPrefix: true, access: 'read' },
    { resource: 'service', name: '', isPrefix: true, access: 'read' },
  ],
  datacenters: [],
};

export function ensureReadPolicy({ state: { acl }, index }: EnrollmentChange): void {
  if (acl.policies.has(readPolicy.id)) return;
  acl.policies.set(readPolicy.id, { ...readPolicy, createIndex: index, modifyIndex: index });
}

/**
 * Stores an enrolled node and creates its ACL tokens. If the name was enrolled before, the old tokens are
 * deleted, and the old key is revoked unless it is the same key.
 */
export function putEnrolledNode(change: EnrollmentChange, row: EnrolledNode, datacenter: string): void {
  const { state, index, wallMs } = change;
  const { node, role, secretHashes, accessorIds } = row;
  const before = state.enrolledNodes.get(node);
  if (before?.publicKey === row.publicKey) removeTokens(change, before);
  else revokeNode(change, node);
  state.enrolledNodes.set(node, row);
  ensureReadPolicy(change);
  const isRemote = role === 'remote';
  const reads = { policyIds: isRemote ? [] : [readPolicy.id], nodeIdentities: [] };
  const writesNode = { ...reads, nodeIdentities: [{ name: node, datacenter }] };
  const tokens = {
    agent: { ...writesNode, description: `Agent of ${node}` },
    dns: { ...reads, description: `DNS of ${node}` },
    admin:
      role === 'server'
        ? { ...reads, policyIds: [managementPolicyId], description: `Operator token of ${node}` }
        : { ...writesNode, description: `Administrator of ${node}; also has agent:write there` },
  };
  for (const purpose of ['agent', 'dns', 'admin'] as const) {
    const { policyIds, nodeIdentities, description } = tokens[purpose];
    // An object literal without a spread needs less memory.
    putToken(state.acl, {
      policyIds,
      nodeIdentities,
      description,
      accessorId: accessorIds[purpose],
      secretHash: secretHashes[purpose],
      enrolled: isRemote ? { node, purpose, isRemote } : { node, purpose },
      serviceIdentities: [],
      local: false,
      createdWallMs: wallMs,
      expiresWallMs: null,
      createIndex: index,
      modifyIndex: index,
    });
  }
  markAclChanged(change);
}

/**
 * Revokes the key of a node, and deletes its tokens and its own silences. Returns false if the node is not
 * enrolled.
 */
export function revokeNode(change: EnrollmentChange, node: string): boolean {
  const { enrolledNodes, revokedKeys } = change.state;
  const row = enrolledNodes.get(node);
  if (row === undefined) return false;
  enrolledNodes.delete(node);
  removeTokens(change, row);
  removeSilencesOfHost(change, node);
  revokedKeys.set(row.publicKey, node);
  if (revokedKeys.size > revokedKeysMax) revokedKeys.delete(revokedKeys.keys().next().value!);
  revokeName(change, node, row.joinTokenId);
  return true;
}

export function revokeName(change: EnrollmentChange, node: string, joinTokenId: string): void {
  const { revokedNames } = change.state;
  revokedNames.set(node, joinTokenId);
  if (revokedNames.size > revokedKeysMax) revokedNames.delete(revokedNames.keys().next().value!);
  change.markChanged('enrollment');
}

function removeTokens(change: EnrollmentChange, { node, accessorIds }: EnrolledNode): void {
  const { acl } = change.state;
  for (const id of Object.values(accessorIds)) {
    const token = acl.tokens.get(id);
    if (token?.enrolled?.node === node) removeToken(acl, token);
  }
  markAclChanged(change);
}

function markAclChanged(change: EnrollmentChange): void {
  change.state.acl.index = change.index;
  change.markChanged('acl');
}
