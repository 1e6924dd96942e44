/**
 * Whether a URL has a `:` before its path, and an `@` after its host. Then it probably has a password that was
 * not percent-encoded: `https://ann:p@ss/w0rd@shop/` has the host `ss`.
 */
export function hasUnencodedPassword(url: string): boolean {
  return /^\w+:\/\/[^/?#:[]*:[^/?#]*[/?#].*@/.test(url);
}
