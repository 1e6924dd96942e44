import { createPrivateKey, X509Certificate } from 'node:crypto';
import { expect, test } from 'vitest';
import { createCa, issueCertificate, issueNodeCertificate } from '../../../../agent/link/enrollment/x509.ts';
import { servicesIn } from '../../../../proto/rpc/tls.ts';

const dayMs = 86_400_000;

async function authority(days = 100) {
  const pair = await createCa('rollcall agent CA', days);
  return { cert: new X509Certificate(pair.cert), key: createPrivateKey(pair.key) };
}

const options = {
  commonName: 'server.dc1.rollcall',
  days: 30,
  dnsNames: ['server.dc1.rollcall'],
  ipAddresses: ['127.0.0.1', 'fe80::1'],
  usages: ['server', 'client'] as const,
};

test('a certificate verifies only with the CA that issued it', async () => {
  const own = await authority();
  expect(own.cert.ca).toBe(true);
  expect(own.cert.verify(own.cert.publicKey)).toBe(true);
  expect(own.cert.checkPrivateKey(own.key)).toBe(true);
  const pair = await issueCertificate(own, options);
  const cert = new X509Certificate(pair.cert);
  expect(cert.checkIssued(own.cert)).toBe(true);
  expect(cert.verify(own.cert.publicKey)).toBe(true);
  expect(cert.verify((await authority()).cert.publicKey)).toBe(false);
  expect(cert.checkPrivateKey(createPrivateKey(pair.key))).toBe(true);
  expect(cert.ca).toBe(false);
});

test('a certificate has its DNS names, IP addresses and key usages', async () => {
  const cert = new X509Certificate((await issueCertificate(await authority(), options)).cert);
  expect(cert.checkHost('server.dc1.rollcall')).toBe('server.dc1.rollcall');
  expect(cert.checkHost('server.dc2.rollcall')).toBeUndefined();
  expect(cert.checkIP('127.0.0.1')).toBe('127.0.0.1');
  expect(cert.checkIP('fe80::1')).toBe('fe80::1');
  expect(cert.keyUsage).toEqual(['1.3.6.1.5.5.7.3.1', '1.3.6.1.5.5.7.3.2']);
});

test('a certificate is valid on hosts whose clock is slow, and not longer than its CA', async () => {
  const cert = new X509Certificate((await issueCertificate(await authority(10), options)).cert);
  expect(Date.parse(cert.validFrom)).toBeLessThan(Date.now() - 4 * 60_000);
  expect(Math.abs(Date.parse(cert.validTo) - Date.now() - 10 * dayMs)).toBeLessThan(60_000);
});

test('random serial numbers and signatures are always encoded correctly', async () => {
  const own = await authority();
  const serials = await Promise.all(
    Array.from({ length: 100 }, async () => {
      const cert = new X509Certificate((await issueCertificate(own, options)).cert);
      expect(cert.verify(own.cert.publicKey)).toBe(true);
      return cert.serialNumber;
    }),
  );
  expect(new Set(serials).size).toBe(100);
});

test.each([{}, { services: ['web-*', '!a_b.c:/@+?'] }])(
  'the certificate of a host has its allowed services: %j',
  async (limit) => {
    const ca = await authority();
    const publicKey = ca.cert.publicKey.export({ type: 'spki', format: 'der' }).toString('base64');
    const pem = await issueNodeCertificate(ca, {
      node: 'web-1',
      role: 'client',
      datacenter: 'dc1',
      publicKey,
      ttlMs: dayMs,
      ...limit,
    });
    expect(servicesIn(new X509Certificate(pem).toLegacyObject().subjectaltname)).toEqual(limit);
  },
);
