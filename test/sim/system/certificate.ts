/**
 * Certificates with dates in virtual time. Signing takes real time, so these have a wrong signature, which
 * nothing here verifies.
 */
import { X509Certificate } from 'node:crypto';
import { rootCertificates } from 'node:tls';
import { assert } from '../../../proto/assert.ts';
import { backdateMs } from '../../../proto/enrollment/exchange.ts';

export const certificateTtlMs = 30 * 86_400_000;

/** The field `Validity` in DER, with two dates of the type UTCTime. */
const dates = /(?<=\x30..\r)\d{12}Z(..)\d{12}Z/s;
const template = new X509Certificate(rootCertificates[0]!).raw.toString('latin1');

/** Returns a certificate in PEM format, of which only the dates have a meaning. */
export function certificateIssuedAt(wallMs: number): string {
  const utcTime = (ms: number) => `${new Date(ms).toISOString().replace(/\D/g, '').slice(2, 14)}Z`;
  const der = template.replace(
    dates,
    (_, tag) => utcTime(wallMs - backdateMs) + tag + utcTime(wallMs + certificateTtlMs),
  );
  assert(der !== template, 'the first root certificate of Node.js has two dates of the type UTCTime');
  return `-----BEGIN CERTIFICATE-----\n${btoa(der)}\n-----END CERTIFICATE-----\n`;
}
