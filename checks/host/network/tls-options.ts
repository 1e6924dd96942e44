/** Converts TLS settings of a check definition to Node's options. */
import { isIP } from 'node:net';
import type { ConnectionOptions } from 'node:tls';
import type { TlsSettings } from '../../../proto/schema/definitions.ts';
import { secureContext } from './trusted-cas.ts';

/** The certificate must be valid for `host`, unless the settings have another name. */
export async function tlsOptions(settings: TlsSettings, host: string): Promise<ConnectionOptions> {
  return {
    host,
    rejectUnauthorized: !settings.skipVerify,
    // IP addresses are not allowed as server names. Node then compares the certificate with `host`.
    servername: settings.serverName || (isIP(host) === 0 ? host.replace(/\.$/, '') : ''),
    secureContext: await secureContext(settings),
  };
}
