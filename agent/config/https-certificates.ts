import type { SecureContextOptions } from 'node:tls';

/** The contents of the files of `tls.https`, in PEM format; `ca` signs the certificates of clients. */
export type HttpsCertificates = Pick<SecureContextOptions, 'ca' | 'cert' | 'key' | 'minVersion' | 'ciphers'>;
