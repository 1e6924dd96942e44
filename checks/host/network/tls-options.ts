/** Converts TLS settings of a check definition to Node's options. */
import type { ConnectionOptions } from 'node:tls';
import type { LightAbortSignal } from '../../../proto/runtime/tasks/light-abort.ts';
import type { TlsSettings } from '../../../proto/schema/definitions.ts';
import { findOpenFileError } from '../../open-file-limits.ts';
import { TlsFileError } from './network-error.ts';
import { type KeyKind, verifyOptions } from './tls-context.ts';
import { secureContext } from './trusted-cas.ts';

/**
 * Builds the options for a TLS connection. The server's certificate must be valid for `settings.serverName`
 * if that is set, and otherwise for `host`. `preferred` is the kind of key to ask the server for first.
 */
export async function tlsOptions(
  settings: TlsSettings,
  host: string,
  signal?: LightAbortSignal,
  preferred?: KeyKind,
): Promise<ConnectionOptions> {
  return {
    ...verifyOptions(settings, host),
    secureContext: await secureContext(settings, signal, preferred).catch(rethrowAsLocal),
  };
}

/**
 * Marks an error in loading the CA file, the certificate or the key as a fault of this host and not of the
 * server.
 */
export function rethrowAsLocal(error: NodeJS.ErrnoException): never {
  throw new TlsFileError(error.code ?? 'TLS_FILES', findOpenFileError(error) ?? error.message, true);
}
