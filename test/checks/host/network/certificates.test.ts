import { afterAll, expect, test } from 'vitest';
import { hostLookup } from '../../../../checks/host/dns/lookup.ts';
import { hostDialer } from '../../../../checks/host/network/dialer.ts';
import type { TlsSettings } from '../../../../proto/schema/definitions.ts';
import { type CertificateName, closeServers, httpsServer, tlsFile, trustTestCa } from '../servers.ts';

const dialer = hostDialer(hostLookup());
afterAll(closeServers);

async function endOf(name: CertificateName, settings: Partial<TlsSettings>) {
  const target = { host: 'localhost', port: await httpsServer(name, () => {}) };
  const tls = { ...trustTestCa, caFile: tlsFile('root.pem'), ...settings };
  const { certificate } = await dialer.tcp({ target, tls, timeoutMs: 5_000, needsCertificate: true });
  return {
    ...certificate,
    validToWallMs: undefined,
    year: new Date(certificate!.validToWallMs).getUTCFullYear(),
  };
}

test('an intermediate certificate that expires before the server certificate counts', async () => {
  const intermediate = { subject: 'Test Intermediate', year: 2040, isAuthority: true };
  expect(await endOf('chain', {})).toMatchObject(intermediate);
  expect(await endOf('chain', { skipVerify: true, caFile: '' })).toMatchObject(intermediate);
});

test('an expired certificate above a trusted authority does not count', async () => {
  expect(await endOf('cross', {})).toMatchObject({ subject: 'localhost', year: 2125, isAuthority: false });
});

test('an intermediate authority can be trusted without its root, as in Go', async () => {
  expect(await endOf('chain', { caFile: tlsFile('chain.pem') })).toMatchObject({ year: 2040 });
});
