/** Finds the checks that reach the host that runs them, and so mean something else on each host. */

import { isListed, loopback } from '../../parse/address-lists.ts';
import type { Endpoint } from '../../runtime/host.ts';
import type { CheckSpec } from './check-types.ts';

/** The address of systemd-resolved, which answers for other name servers. */
const localResolver = '127.0.0.53';

/** Returns the first address, such as `localhost`, with which a check of the target reaches its agent's host. */
export function ownAddressOf({
  checks,
}: {
  readonly checks: readonly { readonly definition: { readonly spec: CheckSpec } }[];
}): string | undefined {
  return checks.map(({ definition }) => ownAddressIn(definition.spec)).find(Boolean);
}

/**
 * Returns the address, such as `localhost`, with which this check reaches the host that runs it. Undefined if
 * there is none.
 */
export function ownAddressIn(spec: CheckSpec): string | undefined {
  if (spec.type === 'icmp') return [spec.host].find(isOwnHost);
  // Finds `-H localhost`, `--host=localhost`, `localhost:80` and URLs.
  if (spec.type === 'script') {
    const words = spec.args.flatMap((arg) => arg.split(/[\s=]/));
    // These programs pass their arguments to another host, where `localhost` is right.
    if (words.some((word) => /(^|\/)(ssh|check_by_ssh)$/.test(word))) return undefined;
    return words
      .map((word) => endpointOfUrl(word)?.host ?? word.replace(/^([^:]+):\d+$/, '$1'))
      .find(isOwnHost);
  }
  const host = endpointOf(spec)?.host ?? '';
  return isOwnHost(host) && !(spec.type === 'dns' && host === localResolver) ? host : undefined;
}

export function isOwnHost(host: string): boolean {
  return (
    /^((.+\.|ip6-)?localhost|localhost\.localdomain|ip6-loopback)\.?$/i.test(host) || isListed(host, loopback)
  );
}

/**
 * Returns the server that the agent connects to in order to check it. Null if there is none, or if a proxy
 * connects.
 */
export function endpointOf(spec: CheckSpec): Endpoint | null {
  if (spec.type === 'http') return spec.proxy ? null : endpointOfUrl(spec.url);
  if (spec.type === 'dns') return spec.server;
  return 'target' in spec ? spec.target : null;
}

/** The port is 0 if it is the default of the URL's scheme. */
function endpointOfUrl(text: string): Endpoint | null {
  const url = text.includes('://') ? URL.parse(text) : null;
  return url && { host: url.hostname.replace(/^\[|\]$/g, ''), port: Number(url.port) };
}
