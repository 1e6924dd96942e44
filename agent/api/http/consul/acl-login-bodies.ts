/**
 * Request bodies of the routes in `acl-login.ts`. This module is imported only when the first such request
 * arrives, so that the agent does not load zod earlier than needed.
 */

import * as z from 'zod';
import { ExpectedError } from '../../../../proto/errors.ts';
import type { ParamsOf } from '../../../../proto/rpc/rpc.ts';
import type { Random } from '../../../../proto/runtime/host.ts';
import { authMethodInput, bindTypes, jwtConfig } from '../../../../proto/schema/acl.ts';
import type { WireBody } from '../../../../proto/schema/command.ts';
import { isEmpty } from '../../../../proto/schema/definitions/decode.ts';
import { duration } from '../../../../proto/schema/definitions/fields.ts';
import { parseUntrusted } from '../../../../proto/schema/parse-untrusted.ts';
import { error500 } from '../consul-errors.ts';
import type { ApiRequest } from '../request.ts';
import { expiryMsMax, expiryMsMin, idOf, ignoredKeys, parse, text, validName } from './acl-bodies.ts';

export const authMethodBody = z.strictObject({
  name: text,
  type: text.describe('Only `jwt`.'),
  display_name: text,
  description: text,
  max_token_ttl: duration.optional(),
  token_name_format: text.describe('Has no effect, because tokens have no name.'),
  token_locality: authMethodInput.shape.tokenLocality.optional(),
  // `config` is validated later, after `type`, so that an unsupported type is reported as such and not as a
  // wrong `config`.
  config: z.record(z.string(), z.unknown()).optional().describe('With the keys of `Config` in the response.'),
  ...ignoredKeys,
});

export const bindingRuleBody = z.strictObject({
  id: text,
  description: text,
  auth_method: text,
  selector: text,
  bind_type: text.describe(`One of ${bindTypes.join(', ')}.`),
  bind_name: text,
  ...ignoredKeys,
});

export const loginBody = z.strictObject({
  auth_method: z.string(),
  bearer_token: z.string(),
  meta: z.record(z.string(), z.string()).optional().describe('Becomes part of the description of the token.'),
  namespace: ignoredKeys.namespace,
  partition: ignoredKeys.partition,
});

export function parseAuthMethod(request: ApiRequest): WireBody<'acl.authMethod.put'> {
  const body = parse(request, 'AuthMethod', authMethodBody);
  const inPath = request.param;
  if (inPath !== '' && body.name && body.name !== inPath) {
    throw new ExpectedError('BAD_REQUEST', 'Bad request: AuthMethod Name in URL and payload do not match');
  }
  const name = validName('Auth Method', inPath || body.name);
  const type = body.type || (inPath === '' ? '' : 'jwt');
  if (type !== 'jwt')
    throw error500(`Invalid Auth Method: Type ${JSON.stringify(type)} is not supported, only "jwt"`);
  const maxTokenTtlMs = body.max_token_ttl ? Math.ceil(body.max_token_ttl) : null;
  if (maxTokenTtlMs !== null && (maxTokenTtlMs < expiryMsMin || maxTokenTtlMs > expiryMsMax)) {
    throw error500('Invalid Auth Method: MaxTokenTTL must be between 1m0s and 24h0m0s');
  }
  const method = {
    name,
    displayName: body.display_name ?? '',
    description: body.description ?? '',
    maxTokenTtlMs,
    tokenLocality: body.token_locality ?? '',
    config: parseConfig(body.config ?? {}),
  };
  return { kind: 'acl.authMethod.put', method };
}

function parseConfig(given: Record<string, unknown>) {
  // The Go client also sends the keys of other types, without values.
  const set = Object.entries(given).filter(
    ([key, value]) => (value !== null && key in jwtConfig.shape) || !isEmpty(value),
  );
  const { data, error } = parseUntrusted(jwtConfig, Object.fromEntries(set));
  if (data !== undefined) return data;
  const issue = error.issues[0]!;
  const reason =
    issue.code === 'unrecognized_keys'
      ? `Config.${issue.keys[0]} is not supported, only ${Object.keys(jwtConfig.shape).join(', ')}`
      : `Config.${issue.path.join('.')}: ${issue.message}`;
  throw error500(`Invalid Auth Method: ${reason}`);
}

/**
 * Converts the request into a command that updates a binding rule, or creates one if the path has no id.
 * `authMethod` is '' if the body names no auth method.
 */
export function parseBindingRule(request: ApiRequest, random: Random): WireBody<'acl.bindingRule.put'> {
  const body = parse(request, 'BindingRule', bindingRuleBody);
  const bindType = bindTypes.find((type) => type === body.bind_type);
  if (bindType === undefined) {
    const given = JSON.stringify(body.bind_type ?? '');
    throw error500(`Invalid Binding Rule: BindType ${given} is not supported, only ${bindTypes.join(', ')}`);
  }
  const rule = {
    id: idOf('BindingRule', request.param, body.id, random),
    description: body.description ?? '',
    authMethod: body.auth_method ?? '',
    selector: body.selector ?? '',
    bindType,
    bindName: body.bind_name ?? '',
  };
  return { kind: 'acl.bindingRule.put', create: request.param === '', rule };
}

export function parseLogin(request: ApiRequest): ParamsOf<'acl.login'> {
  const { auth_method, bearer_token, meta = {} } = parse(request, 'Login', loginBody);
  const details = Object.keys(meta).length === 0 ? '' : `: ${JSON.stringify(meta)}`;
  const description = `token created via login${details}`.slice(0, 1_024);
  return { authMethod: auth_method, jwt: bearer_token.trim(), description };
}
