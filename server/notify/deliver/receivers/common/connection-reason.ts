/** Describes a connection error in one sentence, and names the setting that may fix it. */
import { withoutNodeAdvice } from '../../../../../proto/wording/certificate-error.ts';
import { plainNetworkResult } from '../../../../../proto/wording/check-output.ts';

const hints: ReadonlyArray<readonly [codes: RegExp, hint: string]> = [
  [/^(?:UNABLE_TO_|SELF_SIGNED_|DEPTH_ZERO_)/, 'if the authority is your own, set tls_ca_file'],
  [/^ERR_TLS_CERT_ALTNAME_INVALID$/, 'if the certificate is for another name, set tls_server_name'],
];

/** Returns the error message in plain words, followed by a hint if there is one for the Node.js error `code`. */
export function connectionReason(code: string, message: string): string {
  const hint = hints.find(([codes]) => codes.test(code))?.[1];
  const plain = withoutNodeAdvice(message).replace(
    /^(?:dial|read|write) tcp(?: (\S+: )|: ).*/,
    (all, address = '') => address + plainNetworkResult(all),
  );
  return hint === undefined ? plain : `${plain}; ${hint}`;
}
