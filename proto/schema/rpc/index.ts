/** The subjects of RPC. Each exports its methods as `SUBJECTRpc`; `proto/rpc.ts` derives the types of all methods from this list. */
export * from './acknowledgements.ts';
export * from './acl.ts';
export * from './agents.ts';
export * from './catalog.ts';
export * from './cluster.ts';
export * from './cursors.ts';
export * from './events.ts';
export * from './journal.ts';
export * from './liveness.ts';
export * from './node-claim.ts';
export * from './notify.ts';
export * from './operator.ts';
export * from './outages.ts';
export * from './read.ts';
export * from './self-monitoring.ts';
export * from './silences.ts';
export * from './snapshots.ts';
