/** Errors of connections in one sentence, with the setting that helps. */
const hints: ReadonlyArray<readonly [codes: RegExp, hint: string]> = [
  [/^(?:UNABLE_TO_|SELF_SIGNED_|DEPTH_ZERO_)/, 'if the authority is your own, set tls_ca_file'],
  [/^ERR_TLS_CERT_ALTNAME_INVALID$/, 'if the certificate is for another name, set tls_server_name'],
];

/** `code` is the error code of Node.js. */
export function connectionReason(code: string, message: string): string {
  const hint = hints.find(([codes]) => codes.test(code))?.[1];
  return hint === undefined ? message : `${message}; ${hint}`;
}
