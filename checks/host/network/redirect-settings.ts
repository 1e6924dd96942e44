/** Decides which settings of an HTTP check go with a request after a redirect. Any of them can be a secret. */
import { type HttpRequest, NetworkError } from '../../../proto/runtime/check-host.ts';

/**
 * Returns `request` with the settings that its server may get. `request` still has all settings of the
 * definition, and `definedUrl` is the URL of that definition. So a redirect back to the first server gets the
 * settings again.
 */
export function withSettingsForServer(request: HttpRequest, definedUrl: string): HttpRequest {
  const [defined, url] = [new URL(definedUrl), new URL(request.url)];
  const isSameServer = url.host === defined.host;
  const getsCredentials = isSameServer && (url.protocol === 'https:' || defined.protocol === 'http:');
  if (getsCredentials && url.username === '' && url.password === '') {
    url.username = defined.username;
    url.password = defined.password;
  }
  if (!getsCredentials && request.body !== '')
    throw new NetworkError(
      'BAD_LOCATION',
      'the body is not sent to another server, or without TLS: check the new URL',
    );
  const ofHost = request.headers.filter(([name]) => isSameServer && /^host$/i.test(name));
  const headers = getsCredentials ? request.headers : [...ofHost, ...(request.publicHeaders ?? [])];
  const next = { ...request, url: url.href, headers };
  const { tls } = request;
  if (tls === undefined) return next;
  // Certificates belong to a host, whatever the port, and the definition may name that host in three ways.
  const virtualHost = request.headers.find(([name]) => /^host$/i.test(name))?.[1].replace(/:\d+$/, '');
  const isSameHost = [defined.hostname, tls.serverName, virtualHost].some(
    (name) => name?.toLowerCase() === url.hostname,
  );
  return isSameHost ? next : { ...next, tls: { ...tls, serverName: '', certFile: '', keyFile: '' } };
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
