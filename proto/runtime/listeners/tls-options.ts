/** Keeps a caller from choosing a TLS handshake that is expensive for the listener. */
import { constants } from 'node:crypto';

const [major = 0, minor = 0] = process.versions.openssl.split('.').map(Number);
/** The post-quantum key exchange is fast too, but needs OpenSSL 3.5. The slash gives it preference. */
const postQuantum = major > 3 || (major === 3 && minor >= 5) ? 'X25519MLKEM768/' : '';

/** Options for every TLS listener. A renegotiation would be a handshake that no budget counts. */
export const listenerTlsOptions = {
  ecdhCurve: `${postQuantum}X25519:P-256`,
  secureOptions: constants.SSL_OP_NO_RENEGOTIATION,
} as const;
