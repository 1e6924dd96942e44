/** What marks a value as secret or public. The web page loads this file, so it imports nothing of Node.js. */

/**
 * Matches the names of headers, variables and settings that hold a secret. Only the end of the name counts,
 * so `PASSWORD_FILE` and `KEYSPACE` do not match.
 */
export const secretName =
  /(?:auth|authorization|community|cookie|credentials?|key|pass|passphrase|passwd|password|passcode|psk|psw|pswd|pw|pwd|secret|sig|signature|token)$/i;
export const publicHeader = /^(?:accept.*|connection|content-.*|host|user-agent)$/i;

/** Whether the value of this request header is known not to be a secret. */
export function isPublicHeader(name: string): boolean {
  return publicHeader.test(name) && !secretName.test(name);
}

/**
 * Whether a URL has a `:` before its path, and an `@` after its host. Then it probably has a password that was
 * not percent-encoded: `https://ann:p@ss/w0rd@shop/` has the host `ss`.
 */
export function hasUnencodedPassword(url: string): boolean {
  return /^\w+:\/\/[^/?#:[]*:[^/?#]*[/?#].*@/.test(url);
}
