/** Tokens, policies, roles, auth methods and binding rules as the servers store them. Secrets are stored as hashes only. */

import { z } from 'zod';
import { resources } from '../acl/permission.ts';
import { boundedMap } from './bounded.ts';

const text = z.string().max(1_024);
/** Not `z.uuid()`: the built-in ids, and those that Consul generates, have no valid version digit. */
const id = z.guid().max(36);
/** About 300 years, which is more than a duration in Consul's API can express. */
const lifetimeMs = z.int().positive().max(1e13);
const names = z.array(z.string().max(256)).max(100);

/** One rule of a policy. An exact name wins over a prefix, and a longer prefix over a shorter one. */
export const policyRule = z.object({
  resource: z.enum(resources),
  /** '' for `acl`, `keyring` and `operator`, which have no names. */
  name: text,
  isPrefix: z.boolean(),
  access: z.enum(['deny', 'read', 'write']),
});
export type PolicyRule = z.infer<typeof policyRule>;

export const policyInput = z.object({
  id,
  name: text,
  description: text,
  /** Text in Consul's rule language, and the same as a list. */
  rules: z.string().max(262_144),
  parsedRules: z.array(policyRule).max(10_000),
  /** Empty: all datacenters. */
  datacenters: names,
});

const indexes = { createIndex: z.int().nonnegative(), modifyIndex: z.int().nonnegative() };

export const aclPolicy = policyInput.extend(indexes);
export type AclPolicy = Readonly<z.infer<typeof aclPolicy>>;

const identityName = text.min(1, 'must not be empty');

/** Consul's shorthands for policies: all that an instance of the service, or the agent of the node, needs. */
const identities = {
  serviceIdentities: z.array(z.object({ name: identityName, datacenters: names })).max(100),
  nodeIdentities: z.array(z.object({ name: identityName, datacenter: text })).max(100),
};

/** To policies or roles: by id, or by name if the id is ''. */
const links = z.array(z.object({ id: text, name: text })).max(100);
export type Link = z.infer<typeof links>[number];

export const tokenInput = z.object({
  accessorId: id,
  /** Hexadecimal SHA-256 of the secret; null keeps the secret of an existing token. */
  secretHash: z
    .string()
    .max(64)
    .regex(/^[0-9a-f]{64}$/)
    .nullable(),
  description: text,
  policies: links,
  roles: links.optional(),
  ...identities,
  local: z.boolean(),
  /** Milliseconds from now; null: never, or as before. */
  expiresInMs: lifetimeMs.nullable(),
});
export type TokenInput = z.infer<typeof tokenInput>;

export const aclToken = tokenInput
  .omit({ secretHash: true, policies: true, roles: true, expiresInMs: true })
  .extend({
    /** '' for the anonymous token. */
    secretHash: z.string(),
    policyIds: z.array(z.string()),
    roleIds: z.array(z.string()).optional(),
    /** Only for the tokens of a login: the name of the auth method, and a hash of the JWT. */
    login: z.object({ authMethod: z.string(), jwtHash: z.string() }).optional(),
    /** Unix milliseconds. */
    createdWallMs: z.number(),
    expiresWallMs: z.number().nullable(),
    /** The same in the time of the cluster. The row is deleted when both times have passed. */
    expiresClusterMs: z.number().optional(),
    /** Only for the tokens of an enrolled host, which are deleted when its node is removed. */
    enrolled: z.object({ node: z.string(), purpose: z.enum(['agent', 'dns', 'admin']) }).optional(),
    ...indexes,
  });
export type AclToken = Readonly<z.infer<typeof aclToken>>;

/** A name for policies and identities that several tokens share. */
export const roleInput = z.object({ id, name: text, description: text, policies: links, ...identities });

export const aclRole = roleInput
  .omit({ policies: true })
  .extend({ policyIds: z.array(z.string()), ...indexes });
export type AclRole = Readonly<z.infer<typeof aclRole>>;

/** No HMAC: with it, whoever knows the public key could sign. */
const jwtAlgorithms = [
  'RS256',
  'RS384',
  'RS512',
  'PS256',
  'PS384',
  'PS512',
  'ES256',
  'ES384',
  'ES512',
  'EdDSA',
] as const;

/** From the name of a claim, or a JSON pointer, to its name in binding rules. */
const claimMappings = boundedMap(text, 100, text);

/** Keeps Consul's keys, because clients compare what they read with what they have written. */
export const jwtConfig = z.strictObject({
  JWKSURL: text.optional(),
  JWKSCACert: z.string().max(65_536).optional(),
  JWTValidationPubKeys: z.array(z.string().max(8_192)).max(10).optional(),
  JWTSupportedAlgs: z.array(z.enum(jwtAlgorithms)).max(jwtAlgorithms.length).optional(),
  BoundAudiences: names.optional(),
  BoundIssuer: text.optional(),
  ClaimMappings: claimMappings.optional(),
  ListClaimMappings: claimMappings.optional(),
});
export type JwtConfig = z.infer<typeof jwtConfig>;

/** Of type `jwt`, the only one. */
export const authMethodInput = z.object({
  name: text,
  displayName: text,
  description: text,
  /** Null: its tokens do not expire. */
  maxTokenTtlMs: lifetimeMs.nullable(),
  /** Decides only the field `Local` of its tokens: there are no other datacenters. */
  tokenLocality: z.enum(['', 'local', 'global']),
  config: jwtConfig,
});

export const aclAuthMethod = authMethodInput.extend(indexes);
export type AclAuthMethod = Readonly<z.infer<typeof aclAuthMethod>>;

export const bindTypes = ['service', 'node', 'role', 'policy'] as const;

/** Gives the token of a login an identity, a role or a policy, if the claims match the selector. */
export const bindingRuleInput = z.object({
  id,
  description: text,
  authMethod: text,
  /** A filter expression; '' matches every login. */
  selector: z.string().max(4_096),
  bindType: z.enum(bindTypes),
  /** May have variables for claims. */
  bindName: text,
});
export type BindingRuleInput = z.infer<typeof bindingRuleInput>;

export const aclBindingRule = bindingRuleInput.extend(indexes);
export type AclBindingRule = Readonly<z.infer<typeof aclBindingRule>>;
