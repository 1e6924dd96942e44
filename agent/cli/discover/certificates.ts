/** Proposes one check for each certificate that a program serves. */
import type { CheckResult } from '../../../checks/types/check-type.ts';
import { formatAddress } from '../../../proto/parse/address.ts';
import type { Endpoint } from '../../../proto/runtime/host.ts';
import type { StarttlsProtocol } from '../../../proto/schema/definitions.ts';
import { findNetworkCheck } from './existing-checks.ts';
import { type Certificate, sniKey } from './probes.ts';
import { type Discovery, firstPassing, reasonOf } from './proposals.ts';

/** A certificate, and one way to get it. */
export interface Served {
  readonly certificate: Certificate;
  readonly target: Endpoint;
  /** The name that was asked for, or ''. */
  readonly name: string;
  readonly starttls?: StarttlsProtocol | undefined;
}

/** Limits the handshakes for a certificate that is not trusted, and that hundreds of sites share. */
const namesTriedMax = 3;

function keysOf({ target, starttls, name }: Served) {
  return { tls: formatAddress(target), starttls, ...sniKey(name) };
}

/** The metric of a `tls` check is the number of days left. It is missing if the handshake has failed. */
const isValid = ({ metrics }: CheckResult) => (metrics?.[0]?.value ?? 0) > 0;

/**
 * Adds the checks to the file. Programs that share a certificate get a check each, because each must be
 * reloaded after a renewal.
 */
export async function proposeCertificates(into: Discovery, owner: string, served: Served[], parent?: string) {
  const { probes, existing, file } = into;
  for (const fingerprint of new Set(served.map(({ certificate }) => certificate.fingerprint))) {
    const all = served.filter(({ certificate }) => certificate.fingerprint === fingerprint);
    // Prefer the names in the certificate. Other names get it only while it is the default of the server.
    const own = all.filter(({ certificate, name }) => certificate.names.includes(name));
    const ways = [...new Set([...own, ...all.filter(({ name }) => name !== ''), ...all])].slice(
      0,
      namesTriedMax,
    );
    const { certificate, name, target } = ways[0]!;
    const subject = `${owner} certificate ${name || certificate.names[0] || `at port ${target.port}`}`;
    const check = all.map((way) => findNetworkCheck(existing, 'tls', way.target, way.name)).find(Boolean);
    if (check !== undefined) {
      file.covered(subject, check);
      continue;
    }
    const candidates = [...ways.map(keysOf), { ...keysOf(ways[0]!), tls_skip_verify: true }];
    const { keys, result, firstFailure } = await firstPassing(probes, candidates, isValid);
    if (keys === undefined || result === undefined) {
      file.summary.set(subject, { coverage: 'none' });
      file.note(`${subject}: fails now: ${certificate.hasExpired ? 'it has expired' : firstFailure}`);
      continue;
    }
    const comments = [
      'tls_skip_verify' in keys && `Only the expiry is checked, because of: ${firstFailure}`,
      result.status !== 'passing' && `This check is ${result.status} now: ${reasonOf(result)}`,
    ];
    file.add({ name: subject, keys, interval: '10m', parent, comments });
  }
}
