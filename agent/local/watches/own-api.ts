/** Describes how the agent's watches connect to the HTTP API of the same agent. */
import { isUnspecified, urlHost } from '../../../proto/parse/address.ts';
import type { AgentConfig } from '../../config/agent-config.ts';
import type { HttpsCertificates } from '../../config/https-certificates.ts';

export interface OwnApi {
  /** Base URL of the API, such as `http://127.0.0.1:8500`. */
  readonly origin: string;
  /** Returns the agent's HTTPS certificates, or null if `origin` does not use TLS. */
  readonly certificates: () => HttpsCertificates | null;
}

/**
 * Returns how watches reach this agent's API, preferring HTTP over HTTPS as Consul does. Returns null if
 * neither has a fixed port.
 */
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
 * Returns the TLS options for connecting to the agent's own API. Only the agent's own certificate is trusted.
 * Its host names are not checked, because it is often not issued for the loopback address. The same
 * certificate also serves as the client certificate.
 */
export function connectOptions({ cert, key }: HttpsCertificates) {
  return { cert, key, ca: cert, allowPartialTrustChain: true, checkServerIdentity: () => undefined };
}
