import { generateKeyPairSync } from 'node:crypto';
import { SignJWT, UnsecuredJWT } from 'jose';
import { expect, test } from 'vitest';
import type { JwtConfig } from '../../../../proto/schema/acl.ts';
import { JwtVerifier } from '../../../../server/api/acl/jwt-verifier.ts';
import { VirtualClock } from '../../../sim/machine/clock.ts';
import { methodOf, portsOf, signerOf } from './fixtures.ts';

const clock = new VirtualClock();
const now = clock.wallMs() / 1_000;
const signer = signerOf();
const verifier = new JwtVerifier(portsOf(clock, () => Promise.reject(new Error('connection refused'))));
const valid = { sub: 'shop', exp: now + 60 };

const verify = (jwt: string, config: JwtConfig = {}) =>
  verifier.verify(methodOf({ JWTValidationPubKeys: [signer.pem], ...config }), jwt);

test.each<[string, object, JwtConfig]>([
  ['one of the bound audiences', { ...valid, aud: ['x', 'b'] }, { BoundAudiences: ['a', 'b'] }],
  ['the bound issuer', { ...valid, iss: 'nomad' }, { BoundIssuer: 'nomad' }],
  ['an expiry 30 s ago', { exp: now - 30 }, {}],
  ['no expiry, issued 3 minutes ago', { iat: now - 180 }, {}],
])('a JWT with %s is accepted', async (_, claims, config) => {
  expect(await verify(await signer.sign(claims), config)).toEqual(claims);
});

test.each<[string, object, JwtConfig, string]>([
  ['another audience', { ...valid, aud: 'vault.io' }, { BoundAudiences: ['consul.io'] }, '"aud"'],
  ['no audience, if one is bound', valid, { BoundAudiences: ['consul.io'] }, '"aud"'],
  ['an audience, if none is bound', { ...valid, aud: 'vault.io' }, {}, 'no BoundAudiences'],
  ['another issuer', { ...valid, iss: 'other' }, { BoundIssuer: 'nomad' }, '"iss"'],
  ['an expiry 2 minutes ago', { exp: now - 120 }, {}, '"exp"'],
  ['a start in 2 minutes', { nbf: now + 120 }, {}, '"nbf"'],
  ['no expiry, issued 4 minutes ago', { iat: now - 240 }, {}, 'without an "exp"'],
  ['no expiry, issued in the future', { iat: now * 1_000 }, {}, 'without an "exp"'],
  ['no times', {}, {}, 'without an "exp"'],
  ['an algorithm that is not listed', valid, { JWTSupportedAlgs: ['RS256'] }, '"alg"'],
  ['another algorithm than RS256, if none is listed', valid, { JWTSupportedAlgs: [] }, '"alg"'],
])('a JWT with %s is refused', async (_, claims, config, reason) => {
  await expect(verify(await signer.sign(claims), config)).rejects.toMatchObject({
    status: 403,
    message: expect.stringContaining(reason),
  });
});

test.each<[string, () => Promise<string> | string]>([
  ['is signed with another key', () => signerOf().sign(valid)],
  ['is not signed', () => new UnsecuredJWT(valid).encode()],
  [
    'uses the public key as the secret of an HMAC',
    () => new SignJWT(valid).setProtectedHeader({ alg: 'HS256' }).sign(Buffer.from(signer.pem)),
  ],
  [
    'has its own key in the header',
    () => {
      const { publicKey, privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
      const jwk = publicKey.export({ format: 'jwk' }) as object;
      return new SignJWT(valid).setProtectedHeader({ alg: 'ES256', jwk }).sign(privateKey);
    },
  ],
  ['is no JWT', () => 'a.b.c'],
])('a bearer token that %s is refused', async (_, make) => {
  await expect(verify(await make())).rejects.toMatchObject({ code: 'PERMISSION_DENIED' });
});

test('each public key is tried, also after one of another type', async () => {
  const { publicKey, privateKey } = generateKeyPairSync('ed25519');
  const pems = [signerOf().pem, String(publicKey.export({ type: 'spki', format: 'pem' })), signer.pem];
  const config: JwtConfig = { JWTValidationPubKeys: pems, JWTSupportedAlgs: ['ES256', 'EdDSA'] };
  const edwards = await new SignJWT(valid).setProtectedHeader({ alg: 'EdDSA' }).sign(privateKey);
  for (const jwt of [await signer.sign(valid), edwards]) expect(await verify(jwt, config)).toEqual(valid);
});

test('logins beyond 1,024 that wait for verification are refused, and later ones work', async () => {
  const method = methodOf({ JWTValidationPubKeys: [signer.pem] });
  const jwt = await signer.sign(valid);
  await verifier.verify(method, jwt);
  const unsigned = new UnsecuredJWT(valid).encode();
  const codes = await Promise.all(
    Array.from({ length: 1_030 }, () => verifier.verify(method, unsigned).catch(({ code }) => code)),
  );
  expect(codes.filter((code) => code === 'BUSY')).toHaveLength(6);
  expect(await verifier.verify(method, jwt)).toEqual(valid);
});

test('a JWKSURL that hangs does not delay the logins of another auth method', async () => {
  const hanging = new JwtVerifier(portsOf(clock, () => new Promise(() => {})));
  const jwt = await signer.sign(valid);
  void hanging.verify(methodOf({ JWKSURL: 'http://nomad' }), jwt);
  expect(await hanging.verify(methodOf({ JWTValidationPubKeys: [signer.pem] }), jwt)).toEqual(valid);
});
