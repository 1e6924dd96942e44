/** The schemas to which the routes in `proto/rpc/forwarded-routes.ts` refer by name. */
export * from './allowed-services.ts';
export * from './applied.ts';
export * from './join-tokens.ts';
export * from './lists.ts';
export * from './notify.ts';
