/** HTTPS connections of the commands to an agent, and what to do when they fail. */
import { readFileSync } from 'node:fs';
import type { ConnectionOptions, SecureContext } from 'node:tls';
import type { Pems } from '../../checks/host/network/tls-context.ts';
import { messageOf } from '../../proto/errors.ts';
import type { PemReader } from '../../proto/runtime/network/trusted-pems.ts';
import type { TlsSettings } from '../../proto/schema/definitions.ts';
import { Exit, exitUsage } from './terminal.ts';

export const defaultTls: TlsSettings = {
  caFile: '',
  certFile: '',
  keyFile: '',
  serverName: '',
  skipVerify: false,
};

const reader: PemReader = {
  named: async (path) => readFileSync(path, 'utf8'),
  bundle: (path) => reader.named(path).catch(() => ''),
};

/**
 * Building a context is slow, and a command may create several clients, or new ones for each update of
 * `--watch`.
 */
let latest: { readonly pems: Pems; readonly context: SecureContext } | undefined;

/**
 * Returns the TLS options for connecting to `host`. Without a CA file, the authorities that this host trusts
 * are used. Throws `Exit` if a file cannot be read.
 */
export async function tlsConnectOptions(tls: TlsSettings, host: string): Promise<ConnectionOptions> {
  const { createContext, readPems, verifyOptions } = await import('../../checks/host/network/tls-context.ts');
  try {
    const pems = await readPems(tls, reader);
    if (!latest?.pems.every((pem, at) => pem === pems[at])) latest = { pems, context: createContext(pems) };
    return { ...verifyOptions(tls, host), secureContext: latest.context };
  } catch (error) {
    throw new Exit(exitUsage, `cannot use --ca-file, --client-cert or --client-key: ${messageOf(error)}`);
  }
}

export interface ConnectionProblem {
  readonly reason: string;
  readonly advice: string;
}

const notTrusted = {
  reason: 'its certificate is not signed by an authority that this host trusts',
  advice: 'name the CA certificate of the agent with --ca-file or ROLLCALL_CACERT',
};
const closed = {
  reason: 'it closed the connection',
  advice:
    'if it has tls.https.verify_incoming, it needs a certificate of its CA: set --client-cert and --client-key',
};
const problems: Readonly<Record<string, ConnectionProblem>> = {
  DEPTH_ZERO_SELF_SIGNED_CERT: notTrusted,
  SELF_SIGNED_CERT_IN_CHAIN: notTrusted,
  UNABLE_TO_GET_ISSUER_CERT: notTrusted,
  UNABLE_TO_GET_ISSUER_CERT_LOCALLY: notTrusted,
  UNABLE_TO_VERIFY_LEAF_SIGNATURE: notTrusted,
  CERT_HAS_EXPIRED: {
    reason: 'its certificate has expired',
    advice: 'renew the files of tls.https on the agent and run `rollcall reload` there',
  },
  ERR_SSL_WRONG_VERSION_NUMBER: {
    reason: 'this port has no TLS',
    advice: 'use http:// in the address, or the port of ports.https',
  },
  ERR_SSL_TLSV13_ALERT_CERTIFICATE_REQUIRED: closed,
  ERR_SSL_TLSV1_ALERT_UNKNOWN_CA: closed,
  // Node.js can also reject a client certificate by closing the connection after the handshake, without a TLS
  // alert.
  CONNECTION_LOST: closed,
};

/** Explains a failed connection to an https:// address. Returns null if TLS is not the cause. */
export function tlsProblem(code: string, message: string): ConnectionProblem | null {
  if (code === 'ERR_TLS_CERT_ALTNAME_INVALID') {
    return { reason: message, advice: 'use a name of the certificate, or set --tls-server-name' };
  }
  return problems[code] ?? null;
}
