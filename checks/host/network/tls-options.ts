/** Converts TLS settings of a check definition to Node's options. */
import { isIP } from 'node:net';
import type { ConnectionOptions } from 'node:tls';
import { NetworkError } from '../../../proto/check-host.ts';
import type { LightAbortSignal } from '../../../proto/light-abort.ts';
import type { TlsSettings } from '../../../proto/schema/definitions.ts';
import { findOpenFileError } from '../../open-file-limits.ts';
import { type KeyKind, secureContext } from './trusted-cas.ts';

/**
 * Builds the options for a TLS connection. The server's certificate must be valid for `settings.serverName` if that is
 * set, and otherwise for `host`. `preferred` is the kind of key to ask the server for first.
 */
export async function tlsOptions(
  settings: TlsSettings,
  host: string,
  signal?: LightAbortSignal,
  preferred?: KeyKind,
): Promise<ConnectionOptions> {
  return {
    host,
    rejectUnauthorized: !settings.skipVerify,
    // SNI does not allow IP addresses. Without a server name, Node verifies the certificate against `host`.
    servername: settings.serverName || (isIP(host) === 0 ? host.replace(/\.$/, '') : ''),
    secureContext: await secureContext(settings, signal, preferred).catch(rethrowAsLocal),
  };
}

/** Marks an error in loading the CA file, the certificate or the key as a fault of this host and not of the server. */
export function rethrowAsLocal(error: NodeJS.ErrnoException): never {
  throw new NetworkError(error.code ?? 'TLS_FILES', findOpenFileError(error) ?? error.message, true);
}
