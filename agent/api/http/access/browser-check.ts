/**
 * Keeps a web page of another site from using the API through an operator's browser. Such a page can attack
 * in two ways, over both HTTP and WebSockets:
 * - The page sends a request to the agent's address. The request's origin then differs from the agent's.
 * - The page makes its own host name resolve to the agent's address (DNS rebinding). The origins are then
 *   equal, but the `Host` header is not a name of the agent.
 */

import { X509Certificate } from 'node:crypto';
import type { IncomingHttpHeaders, IncomingMessage } from 'node:http';
import { isIPv4 } from 'node:net';
import { anonymousSecret } from '../../../../proto/acl/access.ts';
import { isIPv6Address } from '../../../../proto/parse/address.ts';
import { matchesGlob } from '../../../../proto/parse/glob.ts';
import type { HttpsCertificates } from '../../../config/https-certificates.ts';
import type { HttpContext } from '../context.ts';
import type { RequestTarget } from '../request.ts';
import type { Route } from '../route.ts';
import { secretOf } from './secret.ts';

type Context = Pick<HttpContext, 'config' | 'acl' | 'httpsCertificates' | 'appliedPageUrl'>;

/**
 * Returns why a request is refused as a possible cross-site attack, or null. `route` can exempt the request
 * from the `Host` check (`anyHost`) or the origin check (`signed`).
 */
export function otherSiteReason(
  { method, headers }: IncomingMessage,
  { authority, query }: RequestTarget,
  context: Context,
  route?: Pick<Route, 'signed' | 'anyHost'>,
): string | null {
  // A missing `Host` header is allowed: browsers always send one, but health checks of load balancers often
  // do not.
  const unknown = [headers.host, authority].find((host) => host && !isAllowedHost(host, context));
  if (
    unknown !== undefined &&
    !route?.anyHost &&
    !isProtectedByToken(secretOf({ query, headers }), context)
  ) {
    const name = JSON.stringify(nameOf(unknown).slice(0, 255));
    return `Host ${name} is not a known name of this agent: use its IP address, or add the name to http_config.allowed_hosts`;
  }
  // Only POST requests and WebSockets need the origin check. Browsers send a CORS preflight before `PUT` and
  // `DELETE`, and they hide the response to a `GET` from other sites.
  const needsOwnOrigin = (method === 'POST' && !route?.signed) || headers.upgrade !== undefined;
  if (!needsOwnOrigin || !isOtherOrigin(headers)) return null;
  return 'Changes and WebSockets are not accepted from pages of other sites';
}

/**
 * Whether ACLs already protect this request against DNS rebinding. A page of another site knows no token, so
 * ACLs stop the page unless requests without a token have rights, through `default_policy: allow` or
 * `acl.tokens.default`.
 */
function isProtectedByToken(secret: string, { acl, config }: Context): boolean {
  if (acl === null) return false;
  if (secret !== '' && secret !== anonymousSecret) return true;
  return config().acl?.defaultPolicy === 'deny' && acl.secretFor('') === '';
}

/**
 * Whether a `Host` header is an IP address or a known name of this agent. The port is ignored, because
 * tunnels and proxies change it.
 */
function isAllowedHost(host: string, { config, httpsCertificates, appliedPageUrl }: Context): boolean {
  const name = nameOf(host);
  if (isIPv4(name) || name === 'localhost') return true;
  if (name.startsWith('[') && name.endsWith(']')) return isIPv6Address(name.slice(1, -1));
  // Some clients leave out the brackets around an IPv6 address.
  if (isIPv6Address(host) || isIPv6Address(name)) return true;
  if (!/^[\w-][\w.-]{0,252}$/.test(name)) return false;
  const { nodeName, pageHost, dnsDomains, allowedHosts } = config();
  return (
    name === nameOf(nodeName) ||
    name === nameOf(pageHost) ||
    name === nameOf(URL.parse(appliedPageUrl?.() ?? '')?.hostname ?? '') ||
    dnsDomains.some((domain) => `.${name}`.endsWith(`.${domain}`)) ||
    allowedHosts.some((pattern) => matchesGlob(nameOf(pattern), name)) ||
    isInCertificate(name, httpsCertificates())
  );
}

/** Returns the host name in lower case, without port and trailing dot. */
function nameOf(host: string): string {
  return host.replace(/:\d*$/, '').replace(/\.$/, '').toLowerCase();
}

/**
 * Cache of parsed certificates. It cannot go stale, because each reload creates a new `HttpsCertificates`
 * object.
 */
const parsedCertificates = new WeakMap<HttpsCertificates, X509Certificate>();

/** Whether the agent's HTTPS certificate is valid for `name`. As in TLS clients, `*` matches one label. */
function isInCertificate(name: string, certificates: HttpsCertificates | null): boolean {
  if (!certificates?.cert) return false;
  const parsed = parsedCertificates.get(certificates) ?? new X509Certificate(String(certificates.cert));
  parsedCertificates.set(certificates, parsed);
  return parsed.checkHost(name) !== undefined;
}

/**
 * Whether a browser sent the request for a page of another origin. Clients that are not browsers send neither
 * `Sec-Fetch-Site` nor `Origin`, so they pass.
 */
function isOtherOrigin(headers: IncomingHttpHeaders): boolean {
  const site = headers['sec-fetch-site'];
  if (site !== undefined) return site !== 'same-origin' && site !== 'none';
  // Over plain HTTP, browsers send `Origin` but not `Sec-Fetch-Site`.
  const { origin } = headers;
  if (origin === undefined) return false;
  const page = URL.parse(origin);
  if (page === null) return true;
  // `X-Forwarded-Host` is safe to accept, because a page cannot set it in these requests. Parsing the hosts
  // as URLs normalizes their case and default port.
  const ownHosts = [headers.host, headers['x-forwarded-host']];
  return !ownHosts.some((host) => host && URL.parse(`${page.protocol}//${host}`)?.host === page.host);
}
