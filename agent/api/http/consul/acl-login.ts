/**
 * `/v1/acl/login` and `/logout`, and the auth methods and binding rules that decide which token a login gets.
 */
import { ExpectedError } from '../../../../proto/errors.ts';
import { lazyImport } from '../../../../proto/runtime/lazy-import.ts';
import type { AclAuthMethod, AclBindingRule } from '../../../../proto/schema/acl.ts';
import { formatDuration } from '../../../../proto/time/duration.ts';
import { secretOf } from '../access/secret.ts';
import type { ApiRequest } from '../request.ts';
import { type ApiResponse, json } from '../response.ts';
import { defineRoutes, type RouteContext } from '../route.ts';
import { deleteRow, findOr404, needsAcls, write } from './acl.ts';
import type { AuthMethod, BindingRule, ListedAuthMethod } from './acl-login-schemas.ts';
import type { Token } from './acl-schemas.ts';
import { shapeOidc, shapeToken } from './acl-shapes.ts';

const bodies = lazyImport(() => import('./acl-login-bodies.ts'));

export const aclLoginRoutes = defineRoutes(() => import('./acl-login-schemas.ts'), {
  // The JWT in the body authenticates the login. An ACL token in the request is ignored, because Nomad sends
  // its own agent's token.
  'POST /v1/acl/login': {
    summary: 'Logs in: verifies a JSON Web Token (JWT) with an auth method, and returns a new ACL token.',
    access: 'anyone',
    body: 'loginBody',
    answer: 'token',
    handler: needsAcls(login),
  },
  'POST /v1/acl/logout': {
    summary:
      'Logs out: deletes the token that was sent with this request. Only a token that was created by a login can be deleted this way.',
    access: { inHandler: [] },
    answer: 'boolean',
    handler: needsAcls(logout),
  },
  'GET /v1/acl/auth-methods': {
    summary: 'Lists all auth methods.',
    access: 'acl:read',
    answer: 'listedMethod[]',
    handler: needsAcls(async (_, context) => {
      const { methods, headers } = await read(context);
      return json(methods.map(shapeListedMethod), headers);
    }),
  },
  'PUT /v1/acl/auth-method': {
    summary: 'Creates an auth method of type `jwt`.',
    access: 'acl:write',
    body: 'authMethodBody',
    answer: 'method',
    handler: needsAcls(putMethod),
  },
  'GET /v1/acl/auth-method/{name}': {
    summary: 'Returns one auth method.',
    access: 'acl:read',
    answer: 'method',
    handler: needsAcls(({ param }, context) => showMethod(context, param)),
  },
  'PUT /v1/acl/auth-method/{name}': {
    summary: 'Changes an auth method.',
    access: 'acl:write',
    body: 'authMethodBody',
    answer: 'method',
    handler: needsAcls(putMethod),
  },
  'DELETE /v1/acl/auth-method/{name}': {
    summary: 'Deletes an auth method, its binding rules, and the tokens that were created by logins with it.',
    access: 'acl:write',
    answer: 'boolean',
    handler: needsAcls(({ param }, context) =>
      deleteRow(context, { kind: 'acl.authMethod.delete', name: param }),
    ),
  },
  'GET /v1/acl/binding-rules': {
    summary: 'Lists all binding rules.',
    access: 'acl:read',
    query: { authmethod: 'Only the binding rules of this auth method.' },
    answer: 'rule[]',
    handler: needsAcls(listRules),
  },
  'PUT /v1/acl/binding-rule': {
    summary: 'Creates a binding rule.',
    access: 'acl:write',
    body: 'bindingRuleBody',
    answer: 'rule',
    handler: needsAcls(putRule),
  },
  'GET /v1/acl/binding-rule/{id}': {
    summary: 'Returns one binding rule.',
    access: 'acl:read',
    answer: 'rule',
    handler: needsAcls(({ param }, context) => showRule(context, param)),
  },
  'PUT /v1/acl/binding-rule/{id}': {
    summary: 'Changes a binding rule.',
    access: 'acl:write',
    body: 'bindingRuleBody',
    answer: 'rule',
    handler: needsAcls(putRule),
  },
  'DELETE /v1/acl/binding-rule/{id}': {
    summary: 'Deletes a binding rule.',
    access: 'acl:write',
    answer: 'boolean',
    handler: needsAcls(({ param }, context) =>
      deleteRow(context, { kind: 'acl.bindingRule.delete', id: param }),
    ),
  },
});

async function login(request: ApiRequest, { rpc }: RouteContext): Promise<ApiResponse<Token>> {
  const { token, secret, ...linked } = await rpc.call('acl.login', (await bodies()).parseLogin(request));
  return json(shapeToken(token, linked, secret));
}

async function logout(request: ApiRequest, { rpc, acl }: RouteContext): Promise<ApiResponse<boolean>> {
  // Do not fall back to `acl.tokens.default` here, or a logout without a token would delete the default
  // token.
  const secret = secretOf(request);
  if (secret === '') throw new ExpectedError('TOKEN_UNKNOWN');
  await rpc.call('acl.logout', { secret });
  acl!.forget(secret);
  return json(true);
}

async function read({ rpc }: RouteContext) {
  const { index, methods, rules } = await rpc.call('acl.authMethods', {});
  return { methods, rules, headers: { 'X-Consul-Index': String(index) } };
}

async function showMethod(context: RouteContext, name: string): Promise<ApiResponse<AuthMethod>> {
  const { methods, headers } = await read(context);
  const row = findOr404('auth method', methods, (method) => method.name === name);
  return json(
    { ...shapeListedMethod(row), Config: { ...row.config, ...(row.oidc && shapeOidc(row.oidc)) } },
    headers,
  );
}

async function putMethod(request: ApiRequest, context: RouteContext): Promise<ApiResponse<AuthMethod>> {
  const command = (await bodies()).parseAuthMethod(request);
  await write(context, command);
  return showMethod(context, command.method.name);
}

async function listRules(request: ApiRequest, context: RouteContext): Promise<ApiResponse<BindingRule[]>> {
  const { rules, headers } = await read(context);
  const method = request.get('authmethod');
  return json(
    rules.filter(({ authMethod }) => method === '' || authMethod === method).map(shapeRule),
    headers,
  );
}

async function showRule(context: RouteContext, id: string): Promise<ApiResponse<BindingRule>> {
  const { rules, headers } = await read(context);
  const row = findOr404('binding rule', rules, (rule) => rule.id === id);
  return json(shapeRule(row), headers);
}

async function putRule(request: ApiRequest, context: RouteContext): Promise<ApiResponse<BindingRule>> {
  const command = (await bodies()).parseBindingRule(request, context.random);
  const { rule } = command;
  // An update may omit the auth method. The rule then keeps its current one.
  rule.authMethod ||= (await read(context)).rules.find(({ id }) => id === rule.id)?.authMethod ?? '';
  await write(context, command);
  return showRule(context, rule.id);
}

function shapeListedMethod(row: AclAuthMethod): ListedAuthMethod {
  return {
    Name: row.name,
    Type: row.oidc ? 'oidc' : 'jwt',
    ...(row.displayName !== '' && { DisplayName: row.displayName }),
    ...(row.description !== '' && { Description: row.description }),
    ...(row.maxTokenTtlMs !== null && { MaxTokenTTL: formatDuration(row.maxTokenTtlMs) }),
    ...(row.tokenLocality !== '' && { TokenLocality: row.tokenLocality }),
    CreateIndex: row.createIndex,
    ModifyIndex: row.modifyIndex,
  };
}

function shapeRule(row: AclBindingRule): BindingRule {
  return {
    ID: row.id,
    Description: row.description,
    AuthMethod: row.authMethod,
    Selector: row.selector,
    BindType: row.bindType,
    BindName: row.bindName,
    CreateIndex: row.createIndex,
    ModifyIndex: row.modifyIndex,
  };
}
