/** Keeps a caller from choosing a TLS handshake that is expensive for the listener. */
import { constants } from 'node:crypto';
import { compare } from 'compare-versions';

/** Without its third part, which is no number in `1.1.1w`. */
const openssl = process.versions.openssl.split('.', 2).join('.');
/** The post-quantum key exchange is fast too, but needs OpenSSL 3.5. The slash gives it preference. */
const postQuantum = compare(openssl, '3.5', '>=') ? 'X25519MLKEM768/' : '';

/** Options for every TLS listener. A renegotiation would be a handshake that no budget counts. */
export const listenerTlsOptions = {
  ecdhCurve: `${postQuantum}X25519:P-256`,
  secureOptions: constants.SSL_OP_NO_RENEGOTIATION,
} as const;
