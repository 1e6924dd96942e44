import { NetworkError } from '../../proto/check-host.ts';
import { type CheckResult, cannotCheck, critical } from './check-type.ts';

/** Turns a NetworkError into a critical result. Any other error is a bug and is rethrown. */
export function networkFailure(error: unknown, toOutput = (message: string) => message): CheckResult {
  if (!(error instanceof NetworkError)) throw error;
  const output = toOutput(withAdvice(error));
  return { ...(error.isLocal ? cannotCheck(output) : critical(output)), details: { error: error.code } };
}

const unknownIssuer = [
  'DEPTH_ZERO_SELF_SIGNED_CERT',
  'SELF_SIGNED_CERT_IN_CHAIN',
  'UNABLE_TO_GET_ISSUER_CERT',
  'UNABLE_TO_GET_ISSUER_CERT_LOCALLY',
  'UNABLE_TO_VERIFY_LEAF_SIGNATURE',
];
const advice: Readonly<Record<string, string>> = {
  ...Object.fromEntries(unknownIssuer.map((code) => [code, 'set tls_ca_file to the certificate of its CA'])),
  ERR_TLS_CERT_ALTNAME_INVALID: 'set tls_server_name to a name of the certificate',
};

/**
 * Returns the error's message. For common TLS errors, it adds which key in the check's definition usually fixes them.
 */
function withAdvice({ code, message }: NetworkError): string {
  const key = advice[code];
  return key === undefined ? message : `${message} (${key})`;
}
