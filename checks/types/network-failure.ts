import { NetworkError } from '../../proto/runtime/check-host.ts';
import type { CheckCause } from '../../proto/schema/check-cause.ts';
import { isCertificateError, TlsFileError } from '../host/network/network-error.ts';
import { type CheckResult, cannotCheck, critical } from './check-type.ts';

/** Turns a NetworkError into a critical result. Any other error is a bug and is rethrown. */
export function networkFailure(error: unknown, toOutput = (message: string) => message): CheckResult {
  if (!(error instanceof NetworkError)) throw error;
  const output = toOutput(withAdvice(error));
  const { code, isLocal } = error;
  const hasAnswered = answerCodes.has(code) || code.startsWith('ERR_SSL_') || isCertificateError(code);
  return {
    ...(isLocal ? cannotCheck(output) : critical(output, { hasAnswered })),
    resultCause: { kind: kindOf(code) },
    details: { error: code },
  };
}

/** Returns the result of a check whose output is the error alone. An error of TLS or of a file has no address. */
export function dialFailure(error: unknown): CheckResult {
  if (!(error instanceof NetworkError)) throw error;
  const lacksAddress =
    error instanceof TlsFileError ||
    isCertificateError(error.code) ||
    /^(?:ERR_SSL_.*|EPROTO|EOF|EMFILE|ENFILE)$/.test(error.code);
  return lacksAddress ? opaque(networkFailure(error)) : networkFailure(error);
}

/** Marks the cause of a result whose output does not begin with the address. See `CheckCause.isOpaque`. */
export function opaque(result: CheckResult): CheckResult {
  return { ...result, resultCause: { kind: 'other', ...result.resultCause, isOpaque: true } };
}

function kindOf(code: string): CheckCause['kind'] {
  if (silenceCodes.has(code)) return 'no-answer';
  if (code === 'ENOTFOUND' || code === 'ENODATA') return 'name-not-found';
  return code.startsWith('EAI_') ? 'lookup-failed' : 'connection-failed';
}

/** `PROXY` means that a proxy has opened no tunnel, so nothing has come from the server behind it. */
const silenceCodes: ReadonlySet<string> = new Set([
  'ETIMEDOUT',
  'EHOSTUNREACH',
  'EHOSTDOWN',
  'ENETUNREACH',
  'ENETDOWN',
  'PROXY',
]);

/** The errors that the other side causes with a packet of its own. A failed lookup has none of these codes. */
const answerCodes: ReadonlySet<string> = new Set([
  ...['ECONNREFUSED', 'ECONNRESET', 'EPIPE', 'EOF', 'EPROTO', 'STARTTLS', 'GREETING', 'SNMP', 'NO_VALUE'],
  ...['MALFORMED_RESPONSE', 'TOO_LARGE', 'TOO_MANY_REDIRECTS', 'NO_LOCATION', 'BAD_LOCATION'],
]);

/** Whether an error is about the certificate of the server, or may be about that of the client. */
export function isAboutCertificate(error: NetworkError): boolean {
  return (
    error instanceof TlsFileError ||
    isCertificateError(error.code) ||
    /ALERT_(?:.*CERTIFICATE|HANDSHAKE_FAILURE)/.test(error.code)
  );
}

const setCaFile = 'set tls_ca_file to the certificate of its CA';
const setCertFile = 'if the server requires a client certificate, set tls_cert_file';
const allowLegacy = 'for an old device with TLS 1.0, TLS 1.1 or SHA-1, set tls_allow_legacy: true';

/**
 * Advice for the error codes of Node.js. Some codes differ between versions of OpenSSL, so these are
 * patterns.
 */
const advice: ReadonlyArray<readonly [code: RegExp, text: string]> = [
  [/SELF_SIGNED_CERT/, setCaFile],
  [
    /^UNABLE_TO_(?:GET_ISSUER_CERT|VERIFY_LEAF_SIGNATURE)/,
    `${setCaFile}; or the chain is incomplete, and the server has to send its intermediate certificate`,
  ],
  [/^ERR_TLS_CERT_ALTNAME_INVALID$/, 'set tls_server_name to a name of the certificate'],
  [/ALERT_(?:CERTIFICATE_REQUIRED|BAD_CERTIFICATE)$/, setCertFile],
  [/ALERT_HANDSHAKE_FAILURE$/, `${setCertFile}; ${allowLegacy}`],
  [
    /^ERR_SSL_.*(?:UNSUPPORTED_PROTOCOL|PROTOCOL_VERSION|WRONG_SIGNATURE_TYPE|LEGACY_SIGALG|KEY_TOO_SMALL)/,
    allowLegacy,
  ],
];

/**
 * Returns the error's message. For common TLS errors, it adds which key in the check's definition usually
 * fixes them.
 */
function withAdvice({ code, message }: NetworkError): string {
  const text = advice.find(([pattern]) => pattern.test(code))?.[1];
  return text === undefined ? message : `${message} (${text})`;
}
