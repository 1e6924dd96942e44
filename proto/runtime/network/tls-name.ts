import { isIP } from 'node:net';
import tls from 'node:tls';

type TlsNameOptions = Required<Pick<tls.ConnectionOptions, 'servername' | 'checkServerIdentity'>>;

/**
 * Returns the TLS options with which the server's certificate must be valid for `name`, which is a host name
 * or an IP address. SNI (RFC 6066) allows neither an address nor a final dot, and Node.js throws for an
 * address. So an address is only compared with the certificate, as in Go.
 */
export function tlsNameOptions(name: string): TlsNameOptions {
  const host = name.replace(/^\[(.*)\]$/, '$1').replace(/\.$/, '');
  return {
    servername: isIP(host) === 0 ? host : '',
    checkServerIdentity: (_connected, certificate) => tls.checkServerIdentity(host, certificate),
  };
}
