/**
 * Collects all RPC methods. Each file covers one subject and exports its methods in an object such as
 * `aclRpc`. `proto/rpc/rpc.ts` derives the types of all methods from these exports.
 */
export * from './acknowledgements.ts';
export * from './acl.ts';
export * from './agents.ts';
export * from './applied.ts';
export * from './availability.ts';
export * from './catalog.ts';
export * from './cluster.ts';
export * from './cursors.ts';
export * from './customer-notices.ts';
export * from './definitions.ts';
export * from './enrollment.ts';
export * from './events.ts';
export * from './journal.ts';
export * from './keyring.ts';
export * from './kv.ts';
export * from './lists.ts';
export * from './liveness.ts';
export * from './maintenance.ts';
export * from './node-claim.ts';
export * from './notify.ts';
export * from './operator.ts';
export * from './outages.ts';
export * from './parents.ts';
export * from './problems.ts';
export * from './read.ts';
export * from './remote.ts';
export * from './self-monitoring.ts';
export * from './sessions.ts';
export * from './silences.ts';
export * from './site-checks.ts';
export * from './snapshots.ts';
export * from './sso.ts';
export * from './status-settings.ts';
