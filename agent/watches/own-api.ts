/** The HTTP API of this agent, as its watches use it. */
import { isUnspecified, urlHost } from '../../proto/text/address.ts';
import type { AgentConfig } from '../config/agent-config.ts';
import type { HttpsCertificates } from '../config/https-certificates.ts';

export interface OwnApi {
  /** `http://127.0.0.1:8500` */
  readonly origin: string;
  /** Null if `origin` has no TLS. */
  readonly certificates: () => HttpsCertificates | null;
}

/** Prefers HTTP, as Consul does. Null if both are disabled, or have a port that the system chooses. */
export function ownApi(
  { ports, clientHosts, httpsHosts }: Pick<AgentConfig, 'ports' | 'clientHosts' | 'httpsHosts'>,
  certificates: OwnApi['certificates'],
): OwnApi | null {
  if (ports.http > 0)
    return { origin: `http://${hostOf(clientHosts)}:${ports.http}`, certificates: () => null };
  return ports.https > 0 ? { origin: `https://${hostOf(httpsHosts)}:${ports.https}`, certificates } : null;
}

function hostOf([host = '']: readonly string[]): string {
  return urlHost(isUnspecified(host) ? (host.includes(':') ? '::1' : '127.0.0.1') : host);
}

/**
 * Options of TLS connections to `origin`. Only the certificate of this agent is accepted, but for any address, since it is often not made
 * for the loopback address. The agent identifies itself with it, too.
 */
export function connectOptions({ cert, key }: HttpsCertificates) {
  return { cert, key, ca: cert, allowPartialTrustChain: true, checkServerIdentity: () => undefined };
}
