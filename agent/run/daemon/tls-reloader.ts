/**
 * The agent's TLS certificates. They are read and checked with each load of the configuration and apply to
 * new connections. If one file is invalid, all old certificates stay in use.
 */

import type { StreamNetwork } from '../../../proto/rpc/client.ts';
import { type TlsMaterial, tlsNetwork } from '../../../proto/rpc/tls.ts';
import type { AgentConfig, HttpsConfig } from '../../config/agent-config.ts';
import type { HttpsCertificates } from '../../config/https-certificates.ts';
import { readCertificates, readTlsMaterial } from '../../config/sources/certificate-files.ts';
import { type ReadText, readText } from '../../config/sources/files.ts';

export class TlsReloader {
  /**
   * The network for RPC connections. It uses TLS if the configuration has a `tls` block, and plain TCP
   * otherwise.
   */
  readonly network: StreamNetwork = tlsNetwork(() => this.#material);
  #material: TlsMaterial | null = null;
  #https: HttpsCertificates | null = null;
  readonly #read: ReadText;

  constructor(read = readText) {
    this.#read = read;
  }

  /**
   * Returns the certificates of the HTTP API, or null if there is no HTTPS listener. Each reload creates a
   * new object.
   */
  readonly https = (): HttpsCertificates | null => this.#https;

  /** The certificates and TLS options for server RPC, or null if RPC uses no TLS. */
  get material(): TlsMaterial | null {
    return this.#material;
  }

  /** Replaces the certificate of RPC with a renewed one for the same key. */
  useCertificate(cert: string): void {
    this.#material &&= { ...this.#material, cert };
  }

  /**
   * Reads the configured certificate files and starts using them. If a file is invalid, it changes nothing
   * and rejects with BAD_REQUEST, naming the file and the problem.
   */
  async use(config: Pick<AgentConfig, 'tls' | 'https' | 'datacenter'>): Promise<void> {
    const material =
      config.tls === null ? null : await readTlsMaterial(config.tls, config.datacenter, this.#read);
    this.#https = config.https === null ? null : await readHttps(config.https, this.#read);
    this.#material = material;
  }
}

async function readHttps(config: HttpsConfig, read: ReadText): Promise<HttpsCertificates> {
  const { minVersion, ciphers } = config;
  return { ...(await readCertificates(config, read)), minVersion, ...(ciphers === '' ? {} : { ciphers }) };
}
