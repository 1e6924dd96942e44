/** Keys, JWTs and rows for tests of logins. */
import { generateKeyPairSync, randomUUID } from 'node:crypto';
import { SignJWT } from 'jose';
import type { Clock } from '../../../../proto/runtime/host.ts';
import type {
  AclAuthMethod,
  BindingRuleInput,
  JwtConfig,
  OidcSettings,
  TokenInput,
} from '../../../../proto/schema/acl.ts';
import type { HttpRequester, SigningKeysPorts } from '../../../../server/api/acl/signing-keys.ts';
import type { AclState } from '../../../../server/state/fsm/acl/state.ts';
import { tokenOf } from '../rpc/tokens.ts';

/** Signs with ES256, whose keys are generated much faster than those of RSA. */
export function signerOf(kid = 'key-1') {
  const { publicKey, privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
  return {
    pem: String(publicKey.export({ type: 'spki', format: 'pem' })),
    privatePem: String(privateKey.export({ type: 'pkcs8', format: 'pem' })),
    jwk: { ...publicKey.export({ format: 'jwk' }), kid },
    sign: (claims: object) =>
      new SignJWT({ ...claims }).setProtectedHeader({ alg: 'ES256', kid }).sign(privateKey),
  };
}

/** A claim in a `BindName`. */
export const variable = (name: string) => `\${value.${name}}`;

export function methodOf(config: JwtConfig, name = 'ci'): AclAuthMethod {
  return {
    name,
    displayName: '',
    description: '',
    maxTokenTtlMs: null,
    tokenLocality: '',
    config: { JWTSupportedAlgs: ['ES256'], ...config },
    createIndex: 1,
    modifyIndex: 1,
  };
}

export function oidcOf(): OidcSettings {
  return {
    issuer: 'https://id.example.com',
    caPem: '',
    clientId: 'rollcall',
    clientSecret: 'secret',
    clientAuth: 'post',
    scopes: [],
    groupsClaim: 'groups',
    trustsEmail: false,
  };
}

export function ruleOf(
  bindType: BindingRuleInput['bindType'],
  bindName: string,
  selector = '',
): BindingRuleInput {
  return { id: randomUUID(), description: '', authMethod: 'ci', selector, bindType, bindName };
}

export function roleOf(name: string) {
  return { id: randomUUID(), name, description: '', policies: [], serviceIdentities: [], nodeIdentities: [] };
}

/** The command for a login with the auth method `ci`. */
export function loginOf(acl: AclState, secret: string, fields: Partial<TokenInput> = {}) {
  const token = { ...tokenOf(secret), policies: [], ...fields };
  const methodIndex = acl.authMethods.get('ci')!.modifyIndex;
  return { kind: 'acl.login', token, authMethod: 'ci', methodIndex, jwtHash: 'jwt' } as const;
}

export function portsOf(clock: Clock, request: HttpRequester, warn = (_: string) => {}): SigningKeysPorts {
  return { clock, request, logger: { warn }, stopping: new AbortController().signal };
}
