/**
 * A page of another site must not use the API through the browser of an operator. It has two ways, for HTTP and WebSockets alike:
 *
 * - It sends a request to the address of the agent. The origin shows that.
 * - It makes its own name resolve to that address (DNS rebinding). The origins are equal then, but `Host` is not a name of the agent.
 */
import { X509Certificate } from 'node:crypto';
import type { IncomingHttpHeaders, IncomingMessage } from 'node:http';
import { isIPv4, isIPv6 } from 'node:net';
import { anonymousSecret } from '../../../proto/acl/access.ts';
import { matchesGlob } from '../../../proto/text/glob.ts';
import type { HttpsCertificates } from '../../config/https-certificates.ts';
import type { HttpContext } from '../context.ts';
import type { RequestTarget } from '../request.ts';
import type { Route } from '../route.ts';
import { secretOf } from './authorize.ts';

type Context = Pick<HttpContext, 'config' | 'acl' | 'httpsCertificates'>;

/** Returns why the request is refused, or null. Without `route`, both checks apply. */
export function otherSiteReason(
  { method, headers }: IncomingMessage,
  { authority, query }: RequestTarget,
  context: Context,
  route?: Pick<Route, 'signed' | 'anyHost'>,
): string | null {
  // Browsers always send a host. Health checks of load balancers often do not.
  const unknown = [headers.host, authority].find((host) => host && !isAllowedHost(host, context));
  if (
    unknown !== undefined &&
    !route?.anyHost &&
    !isProtectedByToken(secretOf({ query, headers }), context)
  ) {
    const name = JSON.stringify(nameOf(unknown).slice(0, 255));
    return `Host ${name} is not a known name of this agent: use its IP address, or add the name to http_config.allowed_hosts`;
  }
  // For `PUT` and `DELETE`, browsers first ask whether the site may send them, and they hide the response to a `GET`.
  const needsOwnOrigin = (method === 'POST' && !route?.signed) || headers.upgrade !== undefined;
  if (!needsOwnOrigin || !isOtherOrigin(headers)) return null;
  return 'Changes and WebSockets are not accepted from pages of other sites';
}

/** Another site knows no token. It needs none with `default_policy: allow` or with `acl.tokens.default`. */
function isProtectedByToken(secret: string, { acl, config }: Context): boolean {
  if (acl === null) return false;
  if (secret !== '' && secret !== anonymousSecret) return true;
  return config().acl?.defaultPolicy === 'deny' && acl.secretFor('') === '';
}

/** The port does not matter: tunnels and proxies change it. */
function isAllowedHost(host: string, { config, httpsCertificates }: Context): boolean {
  const name = nameOf(host);
  if (isIPv4(name) || name === 'localhost') return true;
  if (name.startsWith('[') && name.endsWith(']')) return isIPv6(name.slice(1, -1));
  // Some clients leave out the brackets.
  if (isIPv6(host) || isIPv6(name)) return true;
  if (!/^[\w-][\w.-]{0,252}$/.test(name)) return false;
  const { nodeName, pageHost, dnsDomains, allowedHosts } = config();
  return (
    name === nameOf(nodeName) ||
    name === nameOf(pageHost) ||
    dnsDomains.some((domain) => `.${name}`.endsWith(`.${domain}`)) ||
    allowedHosts.some((pattern) => matchesGlob(nameOf(pattern), name)) ||
    isInCertificate(name, httpsCertificates())
  );
}

/** In lower case, without port and final dot. */
function nameOf(host: string): string {
  return host.replace(/:\d*$/, '').replace(/\.$/, '').toLowerCase();
}

/** Each reload makes a new `HttpsCertificates`. */
const parsedCertificates = new WeakMap<HttpsCertificates, X509Certificate>();

/** By the rules of TLS clients: `*` stands for one label. */
function isInCertificate(name: string, certificates: HttpsCertificates | null): boolean {
  if (!certificates?.cert) return false;
  const parsed = parsedCertificates.get(certificates) ?? new X509Certificate(String(certificates.cert));
  parsedCertificates.set(certificates, parsed);
  return parsed.checkHost(name) !== undefined;
}

/** Other clients than browsers send neither `Sec-Fetch-Site` nor `Origin`. */
function isOtherOrigin(headers: IncomingHttpHeaders): boolean {
  const site = headers['sec-fetch-site'];
  if (site !== undefined) return site !== 'same-origin' && site !== 'none';
  // Without TLS, browsers send only the origin.
  const { origin } = headers;
  if (origin === undefined) return false;
  const page = URL.parse(origin);
  if (page === null) return true;
  // A page cannot set `X-Forwarded-Host` in these requests. As URLs, hosts lose their case and default port.
  const ownHosts = [headers.host, headers['x-forwarded-host']];
  return !ownHosts.some((host) => host && URL.parse(`${page.protocol}//${host}`)?.host === page.host);
}
