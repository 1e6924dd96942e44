/** Request bodies of `/v1/acl/…`. Loaded with the first request, since the schemas need zod. */
import { z } from 'zod';
import { anonymousId, anonymousSecret } from '../../../proto/acl/access.ts';
import { hashSecret } from '../../../proto/acl/secret.ts';
import { ExpectedError, messageOf } from '../../../proto/errors.ts';
import type { Random } from '../../../proto/host.ts';
import type { TokenInput } from '../../../proto/schema/acl.ts';
import type { AclCommand } from '../../../proto/schema/command.ts';
import { duration } from '../../../proto/schema/definitions/fields.ts';
import { isUuid, makeUuid } from '../../../proto/text/uuid.ts';
import { parseRules } from '../../acl/parse-rules.ts';
import { parseJsonBody } from '../body.ts';
import { error500 } from '../consul-errors.ts';
import { decodeBody } from '../decode-body.ts';
import type { ApiRequest } from '../request.ts';

const text = z.string().optional();
const anything = z.unknown().optional();
const links = z.array(z.strictObject({ id: text, name: text })).optional();

/** Clients send these keys back as they have read them. They have no effect. */
const ignoredKeys = {
  create_time: anything,
  hash: anything,
  create_index: anything,
  modify_index: anything,
  namespace: anything,
  partition: anything,
};

export const tokenBody = z.strictObject({
  accessor_id: text,
  secret_id: text,
  description: text,
  policies: links,
  roles: links,
  service_identities: z
    .array(z.strictObject({ service_name: z.string(), datacenters: z.array(z.string()).optional() }))
    .optional(),
  node_identities: z.array(z.strictObject({ node_name: z.string(), datacenter: z.string() })).optional(),
  templated_policies: anything,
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

export const bootstrapBody = z.strictObject({ bootstrap_secret: text });

export const agentTokenBody = z.strictObject({ token: z.string().max(1_024) });

/** In the place of secrets that the servers do not know, because they have only the hash. */
export const hiddenSecret = '<hidden>';

const expiryMsMin = 60_000;
const expiryMsMax = 24 * 3_600_000;

function parse<Schema extends z.ZodType>(
  request: ApiRequest,
  what: string,
  schema: Schema,
): z.output<Schema> {
  try {
    return decodeBody(schema, request.body.length === 0 ? {} : parseJsonBody(request));
  } catch (error) {
    const reason = messageOf(error).replace('Request decode failed: ', '');
    throw new ExpectedError('BAD_REQUEST', `Bad request: ${what} decoding failed: ${reason}`);
  }
}

/** `secret` is '' when the token exists already. */
export interface ParsedToken {
  readonly token: TokenInput;
  readonly secret: string;
}

/** `accessorId` '' creates a token, unless the body names one. */
export function parseToken(
  request: ApiRequest,
  accessorId: string,
  { random, nowMs }: { readonly random: Random; readonly nowMs: number },
): ParsedToken {
  const body = parse(request, 'Token', tokenBody);
  if (accessorId !== '' && body.accessor_id && body.accessor_id.toLowerCase() !== accessorId.toLowerCase()) {
    throw new ExpectedError('BAD_REQUEST', 'Bad request: Token Accessor ID in URL and payload do not match');
  }
  if ((body.roles ?? []).length > 0) {
    throw error500('Roles are not supported: link the policies to the token');
  }
  const accessor = accessorId || body.accessor_id || makeUuid(random);
  if (!isUuid(accessor)) throw error500('Invalid Token: AccessorID is not a valid UUID');
  const isUnchanged =
    body.secret_id === hiddenSecret || (accessorId === anonymousId && body.secret_id === anonymousSecret);
  const given = isUnchanged ? '' : (body.secret_id ?? '');
  if (given !== '' && !isUuid(given)) throw error500('Invalid Token: SecretID is not a valid UUID');
  const secret = given || (accessorId === '' ? makeUuid(random) : '');
  return {
    secret,
    token: {
      accessorId: accessor.toLowerCase(),
      secretHash: secret === '' ? null : hashSecret(secret),
      description: body.description ?? '',
      policies: (body.policies ?? []).map(({ id, name }) => ({ id: id ?? '', name: name ?? '' })),
      serviceIdentities: (body.service_identities ?? []).map(({ service_name, datacenters }) => ({
        name: service_name,
        datacenters: datacenters ?? [],
      })),
      nodeIdentities: (body.node_identities ?? []).map(({ node_name, datacenter }) => ({
        name: node_name,
        datacenter,
      })),
      local: body.local ?? false,
      // Neither can be changed later, as in Consul.
      expiresInMs: accessorId === '' ? expiryOf(body.expiration_ttl, body.expiration_time, nowMs) : null,
    },
  };
}

function expiryOf(ttlMs: number | null | undefined, time: string | null | undefined, nowMs: number) {
  if (!ttlMs && !time) return null;
  const ms = Math.round(ttlMs || Date.parse(time ?? '') - nowMs);
  if (Number.isNaN(ms)) throw new ExpectedError('BAD_REQUEST', 'Bad request: ExpirationTime is not a time');
  const shown = `(was ${Math.round(ms / 1000)}s)`;
  if (ms < expiryMsMin) throw error500(`ExpirationTime cannot be less than 1m0s in the future ${shown}`);
  if (ms > expiryMsMax) throw error500(`ExpirationTime cannot be more than 24h0m0s in the future ${shown}`);
  return ms;
}

type PolicyPut = Extract<AclCommand, { kind: 'acl.policy.put' }>;

/** `id` '' creates a policy. */
export function parsePolicy(request: ApiRequest, id: string, random: Random): PolicyPut {
  const body = parse(request, 'Policy', policyBody);
  if (id !== '' && body.id && body.id !== id) {
    throw new ExpectedError('BAD_REQUEST', 'Bad request: Policy ID in URL and payload do not match');
  }
  if (id === '' && body.id) {
    throw new ExpectedError('BAD_REQUEST', 'Bad request: Cannot specify the ID when creating a new policy');
  }
  const { name, rules } = body;
  if (!name) throw error500('Invalid Policy: no Name is set');
  if (!/^[A-Za-z0-9_-]{1,128}$/.test(name)) {
    throw error500("Invalid Policy: invalid Name. Only alphanumeric characters, '-' and '_' are allowed");
  }
  return {
    kind: 'acl.policy.put',
    v: 1,
    create: id === '',
    policy: {
      id: id || makeUuid(random),
      name,
      description: body.description ?? '',
      rules: rules ?? '',
      parsedRules: parseRules(rules ?? ''),
      datacenters: body.datacenters ?? [],
    },
  };
}

export function parseAgentToken(request: ApiRequest): string {
  return parse(request, 'Token', agentTokenBody).token;
}

/** The secret that the client wants for the first token; '' for a random one. */
export function parseBootstrap(request: ApiRequest): string {
  const { bootstrap_secret: secret } = parse(request, 'Bootstrap', bootstrapBody);
  if (secret && !isUuid(secret)) throw error500('Invalid Token: BootstrapSecret is not a valid UUID');
  return secret ?? '';
}
