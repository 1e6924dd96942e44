import { generateKeyPairSync } from 'node:crypto';
import { once } from 'node:events';
import type { AddressInfo } from 'node:net';
import tls from 'node:tls';
import { expect, onTestFinished, test } from 'vitest';
import { selfSign } from '../../../../agent/link/enrollment/x509.ts';
import { listenerTlsOptions } from '../../../../proto/runtime/listeners/tls-options.ts';

test.each([
  ['X25519', true],
  ['P-256', true],
  ['P-521', false],
  ['X448', false],
])('a listener accepts the key exchange %s: %s', async (ecdhCurve, isAccepted) => {
  const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
  const key = privateKey.export({ type: 'pkcs8', format: 'pem' }).toString();
  const server = tls.createServer({ key, cert: await selfSign(key), ...listenerTlsOptions });
  onTestFinished(() => void server.close());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const { port } = server.address() as AddressInfo;
  const socket = tls.connect({ host: '127.0.0.1', port, ecdhCurve, rejectUnauthorized: false });
  expect(
    await once(socket, 'secureConnect').then(
      () => true,
      () => false,
    ),
  ).toBe(isAccepted);
  socket.resume().end();
});
