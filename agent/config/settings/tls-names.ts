/** Converts Consul's names of TLS versions and cipher suites to those of Node.js. */

export type TlsVersion = 'TLSv1.2' | 'TLSv1.3';

/**
 * Maps Consul's names of minimum TLS versions to those of Node.js. Names of versions before 1.2 are accepted,
 * but mean 1.2.
 */
export const tlsVersions: ReadonlyMap<string, TlsVersion> = new Map([
  ['TLSv1_0', 'TLSv1.2'],
  ['TLSv1_1', 'TLSv1.2'],
  ['TLSv1_2', 'TLSv1.2'],
  ['TLSv1_3', 'TLSv1.3'],
  ['tls10', 'TLSv1.2'],
  ['tls11', 'TLSv1.2'],
  ['tls12', 'TLSv1.2'],
  ['tls13', 'TLSv1.3'],
]);

/**
 * The TLS 1.3 cipher suites, which are always enabled, as in Go. Node.js turns TLS 1.3 off if a cipher list
 * has none of them.
 */
const suitesOfTls13 = ['TLS_AES_256_GCM_SHA384', 'TLS_CHACHA20_POLY1305_SHA256', 'TLS_AES_128_GCM_SHA256'];

export interface CipherList {
  /** Value of the `ciphers` option of `node:tls`; '' for its default. */
  readonly ciphers: string;
  /** Error message, or ''. */
  readonly wrong: string;
}

/**
 * Converts a list of cipher suites from IANA names, as Go uses them, to OpenSSL names. For example:
 *  `TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256` becomes `ECDHE-RSA-AES128-GCM-SHA256`.
 */
export function cipherList(text: string): CipherList {
  const available = new Set(process.getBuiltinModule('node:tls').getCiphers());
  const names = text.split(',').map((name) => name.trim());
  const chosen: string[] = [];
  for (const name of names) {
    if (name === '' || suitesOfTls13.includes(name)) continue;
    const own = openSslName(name);
    if (!available.has(own.toLowerCase()))
      return { ciphers: '', wrong: `there is no cipher suite "${name}"` };
    chosen.push(own);
  }
  return { ciphers: chosen.length === 0 ? '' : [...suitesOfTls13, ...chosen].join(':'), wrong: '' };
}

function openSslName(name: string): string {
  return name
    .replace(/^TLS_(RSA_WITH_)?/, '')
    .replace('_WITH_', '_')
    .replace(/AES_(128|256)/, 'AES$1')
    .replace('_CBC_SHA', '_SHA')
    .replace(/_POLY1305_SHA256$/, '_POLY1305')
    .replaceAll('_', '-');
}
