/**
 * The URLs of remote ports and of HTTP proxies. The texts here never repeat a URL, because it may hold a
 * password.
 */
import type { Endpoint } from '../runtime/host.ts';

/** Says why `text` is not the URL of a remote port, or returns null if it is one. */
export function remoteUrlProblem(text: string): string | null {
  if (!isHttpUrl(text)) return 'must be an http:// or https:// URL, such as https://rollcall.example.com';
  const { username, password } = new URL(text);
  if (username !== '' || password !== '') return 'must have no user and no password';
  // A join token separates its URLs with commas.
  return /[?#,]/.test(text) ? 'must have no query, no fragment and no comma' : null;
}

/** Says why `text` is not the address of an HTTP proxy, or returns null if it is one. */
export function proxyProblem(text: string): string | null {
  return isHttpUrl(withScheme(text)) && /^\w+:\/\/[^/?#]+\/?$/.test(withScheme(text))
    ? null
    : 'must be an HTTP proxy, such as http://USER:PASSWORD@proxy.example.com:3128; write special characters of the password as %2F and so on';
}

/** Parses a proxy that `proxyProblem` accepts. As in `HTTPS_PROXY`, a missing scheme means `http://`. */
export function parseProxy(text: string): URL {
  return new URL(withScheme(text));
}

export function endpointOf({ hostname, port, protocol }: URL): Endpoint {
  return { host: hostname.replace(/^\[|\]$/g, ''), port: Number(port || (protocol === 'https:' ? 443 : 80)) };
}

function withScheme(text: string): string {
  return text.includes('://') ? text : `http://${text}`;
}

function isHttpUrl(text: string): boolean {
  return /^https?:\/\/\S+$/i.test(text) && URL.canParse(text) && new URL(text).port !== '0';
}
