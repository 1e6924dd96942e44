import { generateKeyPairSync, randomUUID } from 'node:crypto';
import { expect, test } from 'vitest';
import { formatJoinToken } from '../../../proto/enrollment/join-token.ts';
import { isUuid } from '../../../proto/parse/uuid.ts';
import { hostRandom } from '../../../proto/runtime/host-random.ts';
import { makeSecret } from '../../../proto/secrets/own-secrets.ts';
import { redactor } from '../../../proto/secrets/redact.ts';
import { ackUrl } from '../../../server/notify/word/ack-links.ts';

const secret = makeSecret(hostRandom());
const joinTokens = (['server', 'client', 'remote'] as const).map((role) =>
  formatJoinToken({
    role,
    caFingerprint: 'ab'.repeat(32),
    secret: 'cd'.repeat(16),
    servers: ['10.0.0.1:8300'],
  }),
);
const link = ackUrl('http://page', 'key', 'incident-1');
const key = String(
  generateKeyPairSync('ec', { namedCurve: 'P-256' }).privateKey.export({ type: 'pkcs8', format: 'pem' }),
);
const hiddenKey = '-----BEGIN PRIVATE KEY-----(hidden)-----END PRIVATE KEY-----\n';

test('a secret is a UUID', () => {
  expect(isUuid(secret)).toBe(true);
});

test.each([
  [
    'the URL of a cron job',
    `+ curl http://a/v1/ping/${secret}/start`,
    '+ curl http://a/v1/ping/(hidden)/start',
  ],
  ['a token in upper case', `TOKEN=${secret.toUpperCase()}.`, 'TOKEN=(hidden).'],
  ['a token with the escapes of URLs', `?t=${secret.replaceAll('-', '%2D')}&a`, '?t=(hidden)&a'],
  ['a token in base64', `Basic ${btoa(secret)}`, 'Basic (hidden)'],
  ['a token that is cut off', `got ${secret.slice(0, 30)}…`, 'got (hidden)…'],
  ['a join token of each role', joinTokens.join(' '), '(hidden) (hidden) (hidden)'],
  ['the link that acknowledges', JSON.stringify(link), '"http://page/v1/notify/ack?(hidden)"'],
  ['a private key', key, hiddenKey],
  ['a private key in JSON', JSON.stringify(key), JSON.stringify(hiddenKey)],
])('%s is hidden by an agent that does not know it', (_, text, expected) => {
  expect([redactor([])(text), redactor(['configured'])(text)]).toEqual([expected, expected]);
});

test('other UUIDs and hashes stay', () => {
  const text = `node 1${randomUUID().slice(1)} runs commit 5ec2e7a1b2c3d4e5`;
  expect(redactor([])(text)).toBe(text);
});
