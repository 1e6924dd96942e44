/**
 * Tokens, policies, roles, auth methods and binding rules as the servers store them. The secrets of tokens
 * are stored as hashes only.
 */

import * as z from 'zod';
import { resources } from '../acl/permission.ts';
import { boundedMap } from './bounded.ts';

const text = z.string().max(1_024);
/**
 * A UUID. `z.uuid()` would be too strict, because the built-in IDs and those that Consul generates have no
 * valid version digit.
 */
const id = z.guid().max(36);
/**
 * Lifetime of a token in milliseconds. The maximum is about 300 years, which is more than a duration in
 * Consul's API can express.
 */
const lifetimeMs = z.int().positive().max(1e13);
const names = z.array(z.string().max(256)).max(100);

/** One rule of a policy. An exact name wins over a prefix, and a longer prefix over a shorter one. */
export const policyRule = z.object({
  resource: z.enum(resources),
  /**
   * The name or prefix that the rule applies to. It is '' for `acl`, `keyring` and `operator`, which take no
   * names.
   */
  name: text,
  isPrefix: z.boolean(),
  access: z.enum(['deny', 'read', 'write']),
});
export type PolicyRule = z.infer<typeof policyRule>;

export const policyInput = z.object({
  id,
  name: text,
  description: text,
  /** The rules as text in Consul's rule language. `parsedRules` holds the same rules as a list. */
  rules: z.string().max(262_144),
  parsedRules: z.array(policyRule).max(10_000),
  /** The datacenters in which the policy applies. An empty list means all datacenters. */
  datacenters: names,
});

const indexes = { createIndex: z.int().nonnegative(), modifyIndex: z.int().nonnegative() };

export const aclPolicy = policyInput.extend(indexes);
export type AclPolicy = Readonly<z.infer<typeof aclPolicy>>;

const identityName = text.min(1, 'must not be empty');

/**
 * Consul's service and node identities. Each is a shorthand for a policy with everything that an instance of
 * the service, or the agent of the node, needs.
 */
const identities = {
  serviceIdentities: z.array(z.object({ name: identityName, datacenters: names })).max(100),
  nodeIdentities: z.array(z.object({ name: identityName, datacenter: text })).max(100),
};

/** References to policies or roles. Each link names a policy or role by `id`, or by `name` if `id` is ''. */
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
  /**
   * Time until the token expires, in milliseconds. With null, a new token never expires and an existing token
   * keeps its expiry time.
   */
  expiresInMs: lifetimeMs.nullable(),
});
export type TokenInput = z.infer<typeof tokenInput>;

export const aclToken = tokenInput
  .omit({ secretHash: true, policies: true, roles: true, expiresInMs: true })
  .extend({
    /** Hexadecimal SHA-256 of the secret, or '' for the anonymous token. */
    secretHash: z.string(),
    policyIds: z.array(z.string()),
    roleIds: z.array(z.string()).optional(),
    /** The name of the auth method and a hash of the JWT or the person's id, if a login created the token. */
    login: z.object({ authMethod: z.string(), jwtHash: z.string() }).optional(),
    /** When the token was created, in Unix milliseconds like `expiresWallMs`. */
    createdWallMs: z.number(),
    expiresWallMs: z.number().nullable(),
    /**
     * The token's expiry time on the cluster's elapsed-time clock, which does not jump when a wall clock is
     * changed. The token is deleted only when both this time and the wall-clock time `expiresWallMs` have
     * passed.
     */
    expiresClusterMs: z.number().optional(),
    /**
     * The node and purpose of a token that was created by enrollment. Such tokens are deleted when the node
     * is removed.
     */
    enrolled: z
      .object({
        node: z.string(),
        purpose: z.enum(['agent', 'dns', 'admin']),
        /** Set if the node is a remote host, whose tokens read only that node. */
        isRemote: z.literal(true).optional(),
      })
      .optional(),
    ...indexes,
  });
export type AclToken = Readonly<z.infer<typeof aclToken>>;

/** A role: a named set of policies and identities that several tokens can share. */
export const roleInput = z.object({ id, name: text, description: text, policies: links, ...identities });

export const aclRole = roleInput
  .omit({ policies: true })
  .extend({ policyIds: z.array(z.string()), ...indexes });
export type AclRole = Readonly<z.infer<typeof aclRole>>;

/**
 * The accepted JWT signature algorithms. HMAC is excluded, because anybody who knows the public key could use
 * it as the HMAC key and sign a JWT.
 */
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

/** Maps the name of a JWT claim, or a JSON pointer, to the name that binding rules use for it. */
const claimMappings = boundedMap(text, 100, text);

/**
 * The configuration of a JWT auth method. It keeps Consul's key names, because API clients compare what they
 * read with what they wrote.
 */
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

/** An auth method of type `jwt`. */
export const authMethodInput = z.object({
  name: text,
  displayName: text,
  description: text,
  /** Lifetime of the tokens that this method creates, or null if they do not expire. */
  maxTokenTtlMs: lifetimeMs.nullable(),
  /**
   * Sets the field `Local` of the tokens that this method creates. It has no other effect, because there is
   * only one datacenter.
   */
  tokenLocality: z.enum(['', 'local', 'global']),
  config: jwtConfig,
});

/** The OpenID Connect provider for single sign-on. */
export const oidcSettings = z.object({
  issuer: text.regex(/^https?:\/\/[^\s@?#]+$/i, 'must be a URL such as https://id.example.com'),
  /** The provider's CA, or '' for the CAs of the host. */
  caPem: z.string().max(65_536),
  clientId: identityName,
  /** The provider needs the secret itself, so it is not hashed. Only snapshots may contain it. */
  clientSecret: identityName,
  clientAuth: z.enum(['post', 'basic']),
  /** The scopes besides `openid`. An empty list means the default scopes. */
  scopes: names,
  groupsClaim: identityName.refine((name) => name !== '__proto__'),
  /** Whether an address without the claim `email_verified` counts as verified. */
  trustsEmail: z.boolean(),
});
export type OidcSettings = z.infer<typeof oidcSettings>;

/** An auth method has the type `oidc` if it has that field. */
export const aclAuthMethod = authMethodInput.extend({ oidc: oidcSettings.optional(), ...indexes });
export type AclAuthMethod = Readonly<z.infer<typeof aclAuthMethod>>;

export const bindTypes = ['service', 'node', 'role', 'policy'] as const;

/**
 * A binding rule. If the claims of a login match the selector, the rule gives the new token an identity, a
 * role or a policy.
 */
export const bindingRuleInput = z.object({
  id,
  description: text,
  authMethod: text,
  /** A filter expression; '' matches every login. */
  selector: z.string().max(4_096),
  bindType: z.enum(bindTypes),
  /**
   * Name of the service, node, role or policy to bind. It may contain variables that are replaced with
   * claims.
   */
  bindName: text,
});
export type BindingRuleInput = z.infer<typeof bindingRuleInput>;

export const aclBindingRule = bindingRuleInput.extend(indexes);
export type AclBindingRule = Readonly<z.infer<typeof aclBindingRule>>;

/** The settings of single sign-on. Each rule binds a policy. */
export const ssoInput = z.object({
  oidc: oidcSettings,
  rules: z.array(bindingRuleInput.omit({ authMethod: true, bindType: true })).max(500),
});
export type SsoInput = z.infer<typeof ssoInput>;
