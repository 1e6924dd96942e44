import { expect, test } from 'vitest';
import { LookupError } from '../../../../checks/host/dns/name-servers.ts';
import { networkError, timeoutError } from '../../../../checks/host/network/network-error.ts';
import { NetworkError } from '../../../../proto/runtime/check-host.ts';

const target = { host: '127.0.0.20', port: 9 };
const nodeError = (code: string, message = code) => Object.assign(new Error(message), { code });

test.each([
  ['ECONNREFUSED', 'dial tcp 127.0.0.20:9: connect: connection refused'],
  ['EHOSTUNREACH', 'dial tcp 127.0.0.20:9: connect: no route to host'],
  ['ECONNRESET', 'read tcp 127.0.0.20:9: connection reset by peer'],
  ['CERT_HAS_EXPIRED', 'tls: failed to verify certificate: CERT_HAS_EXPIRED'],
  ['ERR_SSL_WRONG_VERSION_NUMBER', 'tls: first record does not look like a TLS handshake'],
  ['ESOMETHING', 'ESOMETHING'],
])("%s has Consul's text", (code, message) => {
  expect(networkError(nodeError(code), 'tcp', target)).toMatchObject({ code, message });
});

test('the error of several addresses is the first one that is not a missing route', () => {
  const refused = Object.assign(nodeError('ECONNREFUSED'), { address: '192.0.2.1', port: 80 });
  const all = new AggregateError([nodeError('ENETUNREACH'), refused, nodeError('ECONNRESET')]);
  expect(networkError(all, 'tcp', { host: 'web', port: 80 }).message).toBe(
    'dial tcp 192.0.2.1:80: connect: connection refused',
  );
});

test('a failed lookup is reported as a failed connection, other NetworkErrors are unchanged', () => {
  const lookup = new LookupError('EAI_AGAIN', 'lookup web on 192.0.2.53:53: server misbehaving');
  expect(networkError(lookup, 'tcp', target)).toMatchObject({
    code: 'EAI_AGAIN',
    message: 'dial tcp: lookup web on 192.0.2.53:53: server misbehaving',
  });
  const known = new NetworkError('EOF', 'EOF');
  expect(networkError(known, 'tcp', target)).toBe(known);
  expect(networkError('odd', 'tcp', target).message).toBe('odd');
});

test('errors contain IPv6 addresses in brackets and paths of sockets', () => {
  expect(timeoutError('tcp', { host: '::1', port: 9 }).message).toBe('dial tcp [::1]:9: i/o timeout');
  expect(networkError(nodeError('ENOENT'), 'unix', '/run/x.sock').message).toBe(
    'dial unix /run/x.sock: connect: no such file or directory',
  );
});
