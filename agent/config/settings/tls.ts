/**
 * The `tls` block, as in Consul: `internal_rpc` and `https` override `defaults`. This file only handles paths
 * and rules; `agent/run/daemon/tls-reloader.ts` reads the certificates.
 */

import { resolve as resolvePath } from 'node:path';
import * as z from 'zod';
import type { Problems } from '../problems.ts';
import { combined, setting } from '../setting.ts';
import {
  type Path,
  pathInFile,
  placeOfValue,
  plainAt,
  type SourceObject,
  valueAt,
} from '../sources/source-tree.ts';
import { listenerSettings } from './listeners.ts';
import { cipherList, tlsVersions } from './tls-names.ts';
import { text } from './value-types.ts';

/** TLS settings for RPC between agents and servers. File paths are absolute, or '' if not set. */
export interface TlsConfig {
  readonly caFile: string;
  /** Folder of CA certificates; used if `caFile` is not set. */
  readonly caPath: string;
  readonly certFile: string;
  readonly keyFile: string;
  readonly verifyIncoming: boolean;
  readonly verifyOutgoing: boolean;
  readonly verifyServerHostname: boolean;
  readonly minVersion: 'TLSv1.2' | 'TLSv1.3';
  /** The cipher list in the format of `node:tls`, or '' for the default list. */
  readonly ciphers: string;
  /** Domain in server certificates made for Consul: `server.DATACENTER.DOMAIN`. */
  readonly domain: string;
  /**
   * Whether the own certificate may have expired. The servers renew that of a remote agent even then.
   * Default: false.
   */
  readonly mayBeExpired?: boolean;
}

/** Certificates of the HTTP API. A client certificate has to be signed by the CA. */
export type HttpsConfig = Pick<
  TlsConfig,
  'caFile' | 'caPath' | 'certFile' | 'keyFile' | 'minVersion' | 'ciphers'
>;

/** Keys of `tls.defaults`, `tls.internal_rpc` and `tls.https`. */
const tls = z
  .strictObject({
    ca_file: z.string().min(1).describe('PEM file with the certificates of the CAs that the agent trusts.'),
    ca_path: z.string().min(1).describe('Folder of CA certificates; used if ca_file is not set.'),
    cert_file: z.string().min(1).describe('PEM file with the certificate of this agent.'),
    key_file: z.string().min(1).describe('PEM file with the private key for `cert_file`.'),
    verify_incoming: z.boolean().describe('Require a client certificate signed by the CA.'),
    verify_outgoing: z
      .boolean()
      .describe('Use TLS for connections to servers and verify their certificates.'),
    verify_server_hostname: z
      .boolean()
      .describe(
        'When this agent connects to a server, verify that the certificate was issued to a server of this datacenter. A client agent then cannot pose as a server.',
      ),
    tls_min_version: text((value) =>
      tlsVersions.has(value) ? '' : `must be TLSv1_2 or TLSv1_3, not "${value}"`,
    ).describe('Minimum TLS version: TLSv1_2 (default) or TLSv1_3.'),
    tls_cipher_suites: text((value) => cipherList(value).wrong).describe(
      'TLS 1.2 cipher suites, separated by commas, such as TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256.',
    ),
  })
  .partial();

export const tlsSettings = {
  /** TLS settings for server RPC. Null if RPC uses plain TCP. */
  tls: setting({
    key: 'tls',
    description:
      'TLS for the connections between agents and servers, and for the HTTP API. `rollcall reload` reads the certificate files again.',
    schema: z
      .strictObject({
        defaults: tls.describe(
          'TLS settings that apply to both RPC and HTTPS, unless `tls.internal_rpc` or `tls.https` sets the same key.',
        ),
        internal_rpc: tls.describe(
          'TLS settings for the RPC connections to servers. Accepts the keys of `tls.defaults`, and overrides them.',
        ),
        https: tls.describe(
          'TLS settings for the HTTP API on `ports.https`. Accepts the keys of `tls.defaults`, and overrides them.',
        ),
      })
      .partial(),
    convert: (_, { tree, folder }) => resolveTls(tree, folder),
    reload: 'live',
  }),
  /** TLS settings for the HTTP API. Null if there is no HTTPS listener. */
  https: combined({
    key: 'tls.https',
    from: { ports: listenerSettings.ports },
    convert: ({ ports }, { tree, folder }) =>
      ports.https === -1 ? null : certificates(tree, 'https', folder),
    reload: 'live',
  }),
  /** Whether the HTTPS listener requires a client certificate. */
  httpsVerifyIncoming: combined({
    key: 'tls.https.verify_incoming',
    from: {},
    convert: (_, { tree }) => value(tree, 'https', 'verify_incoming') === true,
    reload: 'restart',
  }),
};

type Key = keyof typeof tls.shape;
type Block = 'internal_rpc' | 'https';

/** Returns the TLS settings for server RPC, or null if no certificates are configured. */
export function resolveTls(tree: SourceObject, folder: string): TlsConfig | null {
  const isOn = (key: Key) => value(tree, 'internal_rpc', key) === true;
  const domain = plainAt(tree, ['domain']);
  const config: TlsConfig = {
    ...certificates(tree, 'internal_rpc', folder),
    verifyIncoming: isOn('verify_incoming'),
    // Checking the host name requires checking the certificate.
    verifyOutgoing: isOn('verify_server_hostname') || isOn('verify_outgoing'),
    verifyServerHostname: isOn('verify_server_hostname'),
    domain: domain === undefined ? 'consul' : String(domain).toLowerCase().replace(/\.$/, ''),
    ...(valueAt(tree, ['remote', 'urls']) && { mayBeExpired: true }),
  };
  return config.caFile === '' && config.caPath === '' && config.certFile === '' ? null : config;
}

function certificates(tree: SourceObject, block: Block, folder: string): HttpsConfig {
  const text = (key: Key) => {
    const found = value(tree, block, key);
    return typeof found === 'string' ? found : '';
  };
  const path = (key: Key) => (text(key) === '' ? '' : resolvePath(folder, text(key)));
  return {
    caFile: path('ca_file'),
    caPath: path('ca_path'),
    certFile: path('cert_file'),
    keyFile: path('key_file'),
    minVersion: tlsVersions.get(text('tls_min_version')) ?? 'TLSv1.2',
    ciphers: cipherList(text('tls_cipher_suites')).ciphers,
  };
}

/**
 * Reports an incomplete set of certificate files for server RPC. Do not call it when only some of the
 * configuration files are validated.
 */
export function checkTls(tree: SourceObject, isServer: boolean, problems: Problems): void {
  const { has, needs, report } = rulesOf(tree, 'internal_rpc', problems);
  const hasCa = has('ca_file') || has('ca_path');
  needs('cert_file', has('key_file'), 'needs key_file too');
  needs('key_file', has('cert_file'), 'needs cert_file too');
  needs('cert_file', hasCa, 'needs ca_file too');
  for (const key of ['verify_incoming', 'verify_outgoing', 'verify_server_hostname'] as const) {
    needs(key, hasCa, 'needs ca_file');
  }
  const ca = has('ca_file') ? 'ca_file' : 'ca_path';
  if (!hasCa) return;
  if (isServer && !has('cert_file')) {
    report('error', ca, 'a server needs a certificate: set cert_file and key_file too');
  }
  const verifies = (key: Key) => value(tree, 'internal_rpc', key) === true;
  if (!verifies('verify_outgoing') && !verifies('verify_server_hostname')) {
    report('warning', ca, 'connections to servers do not use TLS: set verify_outgoing: true');
  }
}

/**
 * Reports an HTTPS port without a certificate, and `tls.https` without a port. Do not call it when only some
 * of the configuration files are validated.
 */
export function checkHttps(tree: SourceObject, problems: Problems): void {
  const { has, needs } = rulesOf(tree, 'https', problems);
  const port = ['ports', 'https'];
  const own = valueAt(tree, ['tls', 'https']);
  if (plainAt(tree, port) === -1) {
    if (own === undefined) return;
    const message = 'has no effect without an HTTPS port: set ports.https (Consul uses 8501)';
    problems.warning(own.at, pathInFile(own, ['tls', 'https']), message);
    return;
  }
  if (!has('cert_file') && !has('key_file')) {
    const message = 'needs a certificate: set cert_file and key_file in tls.https or tls.defaults';
    problems.error(placeOfValue(tree, port), port, message);
  }
  // Check only the keys in `tls.https`, because `checkTls` has already checked those in `tls.defaults`.
  const isOwn = (key: Key) => valueAt(tree, ['tls', 'https', key]) !== undefined;
  if (isOwn('cert_file')) needs('cert_file', has('key_file'), 'needs key_file too');
  if (isOwn('key_file')) needs('key_file', has('cert_file'), 'needs cert_file too');
  if (isOwn('verify_incoming')) needs('verify_incoming', has('ca_file') || has('ca_path'), 'needs ca_file');
}

function rulesOf(tree: SourceObject, block: Block, problems: Problems) {
  const has = (key: Key) => value(tree, block, key) !== undefined;
  const report = (level: 'error' | 'warning', key: Key, message: string) => {
    const path = pathOf(tree, block, key);
    problems[level](placeOfValue(tree, path), pathInFile(valueAt(tree, path), path), message);
  };
  const needs = (key: Key, isThere: boolean, message: string) => {
    if (has(key) && value(tree, block, key) !== false && !isThere) report('error', key, message);
  };
  return { has, report, needs };
}

function value(tree: SourceObject, block: Block, key: Key): unknown {
  return plainAt(tree, pathOf(tree, block, key));
}

function pathOf(tree: SourceObject, block: Block, key: Key): Path {
  const own = ['tls', block, key];
  return valueAt(tree, own) === undefined ? ['tls', 'defaults', key] : own;
}
