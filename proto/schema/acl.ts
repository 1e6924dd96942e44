/** Tokens and policies as the servers store them. Secrets are stored as hashes only. */
import { z } from 'zod';
import { resources } from '../acl/permission.ts';

const text = z.string().max(1_024);
/** Not `z.uuid()`: the built-in ids, and those that Consul generates, have no valid version digit. */
const id = z.guid();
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
  name: z.string(),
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

export const tokenInput = z.object({
  accessorId: id,
  /** Hexadecimal SHA-256 of the secret; null keeps the secret of an existing token. */
  secretHash: z
    .string()
    .regex(/^[0-9a-f]{64}$/)
    .nullable(),
  description: text,
  /** By id, or by name if the id is ''. */
  policies: z.array(z.object({ id: text, name: text })).max(100),
  ...identities,
  local: z.boolean(),
  /** Milliseconds from now; null: never, or as before. */
  expiresInMs: z.int().positive().nullable(),
});
export type TokenInput = z.infer<typeof tokenInput>;

export const aclToken = tokenInput.omit({ secretHash: true, policies: true, expiresInMs: true }).extend({
  /** '' for the anonymous token. */
  secretHash: z.string(),
  policyIds: z.array(z.string()),
  /** Unix milliseconds. */
  createdMs: z.number(),
  expiresMs: z.number().nullable(),
  /** The same in the time of the cluster. The row is deleted when both times have passed. */
  expiresElapsedMs: z.number().optional(),
  /** Only for the tokens of an enrolled host, which are deleted when its node is removed. */
  enrolled: z.object({ node: z.string(), purpose: z.enum(['agent', 'dns', 'admin']) }).optional(),
  ...indexes,
});
export type AclToken = Readonly<z.infer<typeof aclToken>>;
