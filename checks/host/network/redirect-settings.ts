/** Decides which settings of an HTTP check go with a request after a redirect. */
import type { HttpRequest, Redirect } from '../../../proto/runtime/check-host.ts';
import type { TlsSettings } from '../../../proto/schema/definitions/fields.ts';

/** The headers that Go's HTTP client, and so Consul, keeps within the domain of the first URL. */
const sensitiveInGo = /^(?:authorization|www-authenticate|cookie2?|proxy-authorization|proxy-authenticate)$/i;

/** A request without its body would mean something else, so it is not sent at all. */
export const withheldBody = 'the body';

/**
 * Returns `request` with the settings that its server may get. `request` still has all settings of the
 * definition, and `earlierUrls` begins with the URL of that definition. So a redirect back to the first server
 * gets the credentials again.
 */
export function withSettingsForServer(
  request: HttpRequest,
  earlierUrls: readonly string[],
): Redirect & { request: HttpRequest } {
  const [url, earlier] = [new URL(request.url), earlierUrls.map((each) => new URL(each))];
  const defined = earlier[0]!;
  const losesTls = url.protocol === 'http:' && earlier.some(({ protocol }) => protocol === 'https:');
  const isOwnServer = !losesTls && isSameSite(url, defined) && isSamePort(url, defined);
  const isTrusted = !losesTls && request.trustsRedirects === true;

  const isInDomain = [...earlier, url].every(({ hostname }) =>
    `.${hostname}`.endsWith(`.${defined.hostname}`),
  );
  const isWithheld = (name: string): boolean => {
    if (isTrusted) return !isOwnServer && !isInDomain && sensitiveInGo.test(name);
    return !isOwnServer && (request.isSecretHeader?.(name) ?? true);
  };
  const isHost = (name: string): boolean => /^host$/i.test(name);
  const headers = request.headers.filter(([name]) =>
    isHost(name) ? url.host === defined.host : !isWithheld(name),
  );

  const lacksPassword = hasPassword(defined) && !hasPassword(url);
  if (lacksPassword && isOwnServer) [url.username, url.password] = [defined.username, defined.password];
  const tls = request.tls && tlsFor(request, request.tls, url, defined);
  const withheld = new Set([
    ...request.headers.flatMap(([name]) => (!isHost(name) && isWithheld(name) ? `the header ${name}` : [])),
    ...(lacksPassword && !isOwnServer ? ['the password of the URL'] : []),
    ...(isOwnServer || isTrusted || request.body.length === 0 ? [] : [withheldBody]),
    ...(tls?.certFile === request.tls?.certFile ? [] : ['the client certificate']),
  ]);
  return {
    request: { ...request, url: url.href, headers, ...(tls && { tls }) },
    url: request.url,
    withheld: [...withheld],
    isTrusted,
  };
}

function hasPassword({ username, password }: URL): boolean {
  return username !== '' || password !== '';
}

/** Whether the host names are equal, or one is the other with `www.` before it. */
function isSameSite({ hostname: one }: URL, { hostname: other }: URL): boolean {
  return one === other || one === `www.${other}` || other === `www.${one}`;
}

/** The step from 80 to 443 counts as the same port. */
function isSamePort(url: URL, defined: URL): boolean {
  const [from, to] = [defined, url].map(
    ({ port, protocol }) => port || (protocol === 'https:' ? '443' : '80'),
  );
  return from === to || (from === '80' && to === '443');
}

/** Certificates belong to a host, whatever the port, and the definition may name that host in three ways. */
function tlsFor({ headers }: HttpRequest, tls: TlsSettings, url: URL, defined: URL): TlsSettings {
  const virtualHost = headers.find(([name]) => /^host$/i.test(name))?.[1].replace(/:\d+$/, '');
  if ([defined.hostname, tls.serverName, virtualHost].some((name) => name?.toLowerCase() === url.hostname))
    return tls;
  const keepsCertificate = isSameSite(url, defined) && isSamePort(url, defined);
  return { ...tls, serverName: '', ...(!keepsCertificate && { certFile: '', keyFile: '' }) };
}

/**
 * Returns the URL at which the server of `from` has the page `to`, or undefined if that is of another site.
 * `host` is the header `Host`. With `shop`, the page `http://shop/v2/` is `http://127.0.0.1:8080/v2/`.
 */
export function urlWithinSite(to: URL, from: string, host = ''): string | undefined {
  const { protocol, port, origin } = new URL(from);
  // A server that builds the URL from a header without a port leaves the port out.
  const isNamed = to.hostname === host.replace(/:\d+$/, '').toLowerCase() && [port, ''].includes(to.port);
  const isWithin = to.origin === origin || (isNamed && to.protocol === protocol);
  return isWithin ? origin + to.pathname + to.search : undefined;
}
