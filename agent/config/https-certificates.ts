import type { SecureContextOptions } from 'node:tls';

/**
 * The contents of the files of `tls.https`, in PEM format. `ca` is the authority that must have signed client
 * certificates.
 */
export type HttpsCertificates = Pick<SecureContextOptions, 'ca' | 'cert' | 'key' | 'minVersion' | 'ciphers'>;
