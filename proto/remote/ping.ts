/** What both sides of a remote connection must agree on about its pings. */
import { hashText } from '../encoding/hash.ts';

/**
 * The longest time between two pings. Reverse proxies close a connection after as little as 30 s without
 * data.
 */
export const pingMsMax = 20_000;

export function hashOfUrls(urls: readonly string[]): number {
  return hashText(urls.join());
}
