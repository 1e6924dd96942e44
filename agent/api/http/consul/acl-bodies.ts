/**
 * Request bodies of `/v1/acl/…`. This module is imported only when the first such request arrives, so that
 * the agent does not load zod earlier than needed.
 */

import * as z from 'zod';
import { anonymousId, anonymousSecret } from '../../../../proto/acl/access.ts';
import { hashSecret } from '../../../../proto/acl/secret.ts';
import { ExpectedError, messageOf } from '../../../../proto/errors.ts';
import { isUuid, makeUuid } from '../../../../proto/parse/uuid.ts';
import type { Random } from '../../../../proto/runtime/host.ts';
import { lazyImport } from '../../../../proto/runtime/lazy-import.ts';
import type { Link, TokenInput } from '../../../../proto/schema/acl.ts';
import type { WireBody } from '../../../../proto/schema/command.ts';
import { duration } from '../../../../proto/schema/definitions/fields.ts';
import { makeSecret } from '../../../../proto/secrets/own-secrets.ts';
import { parseJsonBody } from '../body.ts';
import { error500 } from '../consul-errors.ts';
import { decodeBody, ofGoClient } from '../decode-body.ts';
import type { ApiRequest } from '../request.ts';

export const text = z.string().optional();
export const anything = z.unknown().optional();
const links = z.array(z.strictObject({ id: text, name: text })).optional();

/** Keys that are accepted but ignored, because clients send back whole objects that they have read. */
export const ignoredKeys = {
  create_time: anything,
  hash: anything,
  create_index: anything,
  modify_index: anything,
  namespace: anything,
  partition: anything,
};

/** The policies and identities that both tokens and roles can have. */
const rightsBody = z.strictObject({
  policies: links,
  service_identities: z
    .array(z.strictObject({ service_name: z.string(), datacenters: z.array(z.string()).optional() }))
    .optional(),
  node_identities: z.array(z.strictObject({ node_name: z.string(), datacenter: z.string() })).optional(),
  templated_policies: z.array(z.unknown()).optional(),
});

export const tokenBody = z.strictObject({
  accessor_id: text,
  secret_id: text,
  name: text.describe('Not stored, but the default of `Description`.'),
  description: text,
  ...rightsBody.shape,
  roles: links,
  local: z.boolean().optional(),
  expiration_time: text,
  expiration_ttl: duration.optional(),
  auth_method: anything,
  legacy: anything,
  rules: anything,
  id: anything,
  ...ignoredKeys,
});

export const policyBody = z.strictObject({
  id: text,
  name: text,
  description: text,
  rules: text,
  datacenters: z.array(z.string()).optional(),
  ...ignoredKeys,
});

export const roleBody = z.strictObject({
  id: text,
  name: text,
  description: text,
  ...rightsBody.shape,
  ...ignoredKeys,
});

export const bootstrapBody = z.strictObject({ bootstrap_secret: text });

export const agentTokenBody = z.strictObject({ token: z.string().max(1_024) });

/**
 * Placeholder that responses show instead of a token's secret. The servers store only a hash of the secret.
 */
export const hiddenSecret = '<hidden>';

export const expiryMsMin = 60_000;
export const expiryMsMax = 24 * 3_600_000;

export function parse<Schema extends z.ZodType>(
  request: ApiRequest,
  what: string,
  schema: Schema,
): z.output<Schema> {
  try {
    return decodeBody(schema, request.body.length === 0 ? {} : parseJsonBody(request), ofGoClient);
  } catch (error) {
    const reason = messageOf(error).replace(/^(Request decode failed|Bad request): /, '');
    throw new ExpectedError('BAD_REQUEST', `Bad request: ${what} decoding failed: ${reason}`);
  }
}

/**
 * A token from a request body. `secret` is '' if the request updates an existing token and names no secret.
 */
export interface ParsedToken {
  readonly token: TokenInput;
  readonly secret: string;
}

/**
 * Parses a request to create or update a token. `accessorId` comes from the path, and is '' for a new token.
 * A new token takes its accessor id from the body, or gets a random one.
 */
export function parseToken(
  request: ApiRequest,
  accessorId: string,
  { random, nowWallMs }: { readonly random: Random; readonly nowWallMs: number },
): ParsedToken {
  const body = parse(request, 'Token', tokenBody);
  if (accessorId !== '' && body.accessor_id && body.accessor_id.toLowerCase() !== accessorId.toLowerCase()) {
    throw new ExpectedError('BAD_REQUEST', 'Bad request: Token Accessor ID in URL and payload do not match');
  }
  const accessor = accessorId || body.accessor_id || makeUuid(random);
  if (!isUuid(accessor)) throw error500('Invalid Token: AccessorID is not a valid UUID');
  const isUnchanged =
    body.secret_id === hiddenSecret || (accessorId === anonymousId && body.secret_id === anonymousSecret);
  const given = isUnchanged ? '' : (body.secret_id ?? '');
  if (given !== '' && !isUuid(given)) throw error500('Invalid Token: SecretID is not a valid UUID');
  const secret = given || (accessorId === '' ? makeSecret(random) : '');
  return {
    secret,
    token: {
      accessorId: accessor.toLowerCase(),
      secretHash: secret === '' ? null : hashSecret(secret),
      description: body.description || (body.name ?? ''),
      ...rightsOf(body),
      roles: linksOf(body.roles),
      local: body.local ?? false,
      // As in Consul, the expiry can only be set when the token is created.
      expiresInMs: accessorId === '' ? expiryOf(body.expiration_ttl, body.expiration_time, nowWallMs) : null,
    },
  };
}

function linksOf(given: z.output<typeof links> = []): Link[] {
  return given.map(({ id = '', name = '' }) => ({ id, name }));
}

function rightsOf(body: z.output<typeof rightsBody>) {
  if (body.templated_policies?.length) {
    throw error500('TemplatedPolicies are not supported: use Policies, ServiceIdentities or NodeIdentities');
  }
  return {
    policies: linksOf(body.policies),
    serviceIdentities: (body.service_identities ?? []).map(({ service_name, datacenters }) => ({
      name: service_name,
      datacenters: datacenters ?? [],
    })),
    nodeIdentities: (body.node_identities ?? []).map(({ node_name, datacenter }) => ({
      name: node_name,
      datacenter,
    })),
  };
}

function expiryOf(ttlMs: number | null | undefined, time: string | null | undefined, nowWallMs: number) {
  if (!ttlMs && !time) return null;
  const ms = Math.round(ttlMs || Date.parse(time ?? '') - nowWallMs);
  if (Number.isNaN(ms)) throw new ExpectedError('BAD_REQUEST', 'Bad request: ExpirationTime is not a time');
  const shown = `(was ${Math.round(ms / 1000)}s)`;
  if (ms < expiryMsMin) throw error500(`ExpirationTime cannot be less than 1m0s in the future ${shown}`);
  if (ms > expiryMsMax) throw error500(`ExpirationTime cannot be more than 24h0m0s in the future ${shown}`);
  return ms;
}

/**
 * Returns the id from the path, or a new random id if the path has none. Throws BAD_REQUEST if the body names
 * a different id.
 */
export function idOf(what: string, inPath: string, inBody: string | undefined, random: Random): string {
  if (!inBody || inBody === inPath) return inPath || makeUuid(random);
  const reason =
    inPath === ''
      ? `Cannot specify the ID when creating a new ${what.toLowerCase()}`
      : `${what} ID in URL and payload do not match`;
  throw new ExpectedError('BAD_REQUEST', `Bad request: ${reason}`);
}

export function validName(what: string, name: string | undefined, lengthMax = 128): string {
  if (!name) throw error500(`Invalid ${what}: no Name is set`);
  if (/^[\w-]+$/.test(name) && name.length <= lengthMax) return name;
  throw error500(`Invalid ${what}: invalid Name. Only alphanumeric characters, '-' and '_' are allowed`);
}

/** The parser needs the yaml library, which a bootstrap or a login without a token should not load. */
const rulesParser = lazyImport(() => import('../../acl/parse-rules.ts'));

/**
 * Converts the request into a command that updates the policy in its path, or creates one if the path has no
 * id.
 */
export async function parsePolicy(request: ApiRequest, random: Random): Promise<WireBody<'acl.policy.put'>> {
  const { parseRules } = await rulesParser();
  const body = parse(request, 'Policy', policyBody);
  const policy = {
    id: idOf('Policy', request.param, body.id, random),
    name: validName('Policy', body.name),
    description: body.description ?? '',
    rules: body.rules ?? '',
    parsedRules: parseRules(body.rules ?? ''),
    datacenters: body.datacenters ?? [],
  };
  return { kind: 'acl.policy.put', create: request.param === '', policy };
}

/**
 * Converts the request into a command that updates the role in its path, or creates one if the path has no
 * id.
 */
export function parseRole(request: ApiRequest, random: Random): WireBody<'acl.role.put'> {
  const body = parse(request, 'Role', roleBody);
  const role = {
    id: idOf('Role', request.param, body.id, random),
    name: validName('Role', body.name, 256),
    description: body.description ?? '',
    ...rightsOf(body),
  };
  return { kind: 'acl.role.put', create: request.param === '', role };
}

export function parseAgentToken(request: ApiRequest): string {
  return parse(request, 'Token', agentTokenBody).token;
}

/**
 * Returns the secret that the client wants for the bootstrap token, or '' if the client wants a random
 * secret.
 */
export function parseBootstrap(request: ApiRequest): string {
  const { bootstrap_secret: secret } = parse(request, 'Bootstrap', bootstrapBody);
  if (secret && !isUuid(secret)) throw error500('Invalid Token: BootstrapSecret is not a valid UUID');
  return secret ?? '';
}
