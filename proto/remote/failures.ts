/** Says for each failed step of a connection who answered, and what to change. */
import type { IncomingMessage } from 'node:http';
import { messageOf } from '../errors.ts';
import { isIPv6Address } from '../parse/address.ts';
import { replaceControlChars } from '../text/control-chars.ts';
import type { DialFailure, DialStep } from './network.ts';
import { type Refusal, refusalHeader } from './upgrade.ts';
import { endpointOf } from './url.ts';

export type HttpAnswer = Pick<IncomingMessage, 'statusCode' | 'statusMessage' | 'headers'>;

export interface Route {
  readonly url: URL;
  readonly proxy: URL | null;
}

const errorTexts: Readonly<Record<string, string>> = {
  ABORT_ERR: 'no answer in time',
  ETIMEDOUT: 'no answer in time',
  ECONNREFUSED: 'connection refused',
  ECONNRESET: 'the connection was closed',
  EPIPE: 'the connection was closed',
  EHOSTUNREACH: 'no route to host',
  ENETUNREACH: 'no route to host',
  EADDRNOTAVAIL: 'this host has no address to connect from',
  EAFNOSUPPORT: 'this host has no IPv6',
  ENOTFOUND: 'the name is unknown',
  EAI_AGAIN: 'no name server answered',
  ERR_SSL_WRONG_VERSION_NUMBER: 'the answer is not TLS',
  ERR_SSL_PACKET_LENGTH_TOO_LONG: 'the answer is not TLS',
  HPE_INVALID_CONSTANT: 'the answer is not HTTP',
};

const urlLeadsToPort = 'that the URL leads to `ports.remote` of a server';
const checkTheUrl = `check ${urlLeadsToPort}`;
const passUpgrades =
  'let the proxy pass WebSockets: nginx needs `proxy_http_version 1.1` and `proxy_set_header` for Upgrade and Connection, and a Squid that inspects TLS needs `http_upgrade_request_protocols websocket allow all`';
const timeoutCodes = ['ABORT_ERR', 'ETIMEDOUT'];
const closedCodes = ['ECONNRESET', 'EPIPE'];
const noRouteCodes = ['ENETUNREACH', 'EADDRNOTAVAIL', 'EAFNOSUPPORT'];
/** A step that ends after this long has stalled, whether the server, a proxy or this host gives up first. */
const stalledMs = 4_000;
/**
 * The packets that open a TCP connection are small. Those of a TLS handshake are the first that have the full
 * size.
 */
const checkMtu =
  'the link may lose large packets because its MTU is too small (as with a VPN or PPPoE): try a lower MTU on this host (`ip link set dev INTERFACE mtu 1280`), or turn on MSS clamping on the router';
const proxyPassword =
  'put the right user and password into the address of the proxy (`remote.proxy`, or `--proxy` of `rollcall enroll`)';

interface SocketError {
  readonly code?: string;
  readonly address?: string;
  /** The error for each address, if the name has several. */
  readonly errors?: readonly SocketError[];
}

/** Prefers the error of an address that this host could try, because many hosts lack IPv4 or IPv6. */
function mainError(error: SocketError): SocketError {
  return error.errors?.find(({ code = '' }) => !noRouteCodes.includes(code)) ?? error;
}

/** Describes a step that ended without an HTTP answer, `waitedMs` after the step began. */
export function failureOfError(
  step: DialStep,
  error: unknown,
  { url, proxy }: Route,
  waitedMs = 0,
): DialFailure {
  const { code = '', address = '' } = mainError(error as SocketError);
  const text = errorTexts[code] ?? printable(messageOf(error).replace(/; if the root CA is installed.*/, ''));
  const nextHop = proxy === null ? url.host : `the proxy ${proxy.host}`;
  const server = proxy === null ? url.host : `${url.host} through ${nextHop}`;
  const failure = (who: string, advice: string, what = text) => ({
    step,
    answeredBy: null,
    detail: `${who}: ${what}`,
    advice,
    lacksRoute: noRouteCodes.includes(code),
  });
  const proxyAddress = 'check the address of the proxy, and that the proxy runs';
  if (step === 'dns')
    return failure((proxy ?? url).hostname, 'check the name, and the DNS servers of this host');
  if (step === 'proxy' && /SELF_SIGNED|UNABLE_TO_(?:GET_ISSUER|VERIFY_LEAF)/.test(code))
    return failure(nextHop, "add the CA of the proxy to this host's trust store");
  if (step === 'proxy') return failure(nextHop, `${proxyAddress} and can reach ${url.host}`);
  if (step === 'tcp' && proxy !== null) return failure(nextHop, proxyAddress);
  if (step === 'tcp' && code === 'ECONNREFUSED') {
    const onIPv6 = isIPv6Address(address) ? ' and listens on IPv6 (on a server, see `addresses.remote`)' : '';
    return failure(server, `check that the server or its reverse proxy runs${onIPv6}, and ${urlLeadsToPort}`);
  }
  if (step === 'tcp')
    return failure(
      server,
      'check the link and the firewalls; if only a proxy leads out of this network, set `remote.proxy`, or `--proxy` of `rollcall enroll`',
    );
  const mayBeBlocked = `if so, ${filterOf(proxy)} may block ${url.host}`;
  if (code.startsWith('ERR_SSL') && step === 'https')
    return failure(
      server,
      `check that this port speaks HTTPS, and that its reverse proxy has a certificate for this name; ${mayBeBlocked}`,
    );
  const isTimeout = timeoutCodes.includes(code);
  if (waitedMs >= stalledMs && (isTimeout || closedCodes.includes(code)))
    return failure(
      server,
      `${checkMtu}; otherwise check whether the server, or a proxy or tunnel on the way, hangs or is overloaded`,
      `the connection opened, and then carried no answer for ${Math.round(waitedMs / 1_000)} s`,
    );
  const otherwise = isTimeout ? `if so, ${checkMtu}` : mayBeBlocked;
  return failure(server, `check that the servers run, and ${urlLeadsToPort}; ${otherwise}`);
}

/** Names what can answer in place of the servers, or close the connection, in the network of this host. */
function filterOf(proxy: URL | null): string {
  return proxy === null ? "a firewall in this host's network" : `the proxy ${proxy.host}`;
}

function passInspection({ host, protocol }: URL): string {
  const https = protocol === 'https:' ? '' : 'an https:// URL and ';
  return `give ${host} ${https}a certificate that the proxy trusts, or exempt that name from the inspection`;
}

/**
 * Describes a refused CONNECT. The proxy has refused, whatever the status: tinyproxy answers a wrong password
 * with 401.
 */
export function failureOfConnect(answer: HttpAnswer, url: URL, proxy: URL): DialFailure {
  const { statusCode = 0 } = answer;
  const port =
    endpointOf(url).port === 443 ? '' : ', or move the URL to port 443, the only one that many proxies allow';
  const advice = () => {
    if (statusCode === 401 || statusCode === 407) return proxyPassword;
    if (statusCode >= 500)
      return `check that the proxy can resolve and reach ${url.host}, and that the server runs; if the proxy inspects TLS, ${passInspection(url)}`;
    return `let the proxy allow CONNECT to ${url.host}${port}`;
  };
  return { step: 'proxy', answeredBy: `the proxy ${proxy.host}`, detail: describe(answer), advice: advice() };
}

/**
 * Describes an answer other than 101 to the request for a WebSocket. `issuer` has signed the certificate of
 * the HTTPS connection. The agent cannot tell the operator's reverse proxy from a proxy that inspects TLS,
 * but a person who reads the issuer can.
 */
export function failureOfUpgrade(answer: HttpAnswer, { url, proxy }: Route, issuer = ''): DialFailure {
  const { statusCode = 0, headers } = answer;
  const refusal = headers[refusalHeader];
  if (typeof refusal === 'string') return failureOfRefusal(refusal as Refusal, answer, url);
  const program = headers.server === undefined ? 'a web server or proxy' : printable(String(headers.server));
  const certificate = issuer === '' ? '' : ` (certificate issued by "${printable(issuer)}")`;
  const failure = (advice: string, answeredBy = `${program} at ${url.host}${certificate}`): DialFailure => ({
    step: 'websocket',
    answeredBy,
    detail: describe(answer),
    advice,
  });
  const squidError = headers['x-squid-error'];
  const outgoingProxy = proxy === null ? 'a proxy on the way' : `the proxy ${proxy.host}`;
  if (statusCode === 407) return failure(proxyPassword, outgoingProxy);
  if (squidError !== undefined) {
    const advice = squidError.includes('ERR_SECURE_CONNECT_FAIL')
      ? `the proxy inspects TLS: ${passInspection(url)}`
      : `let the proxy reach ${url.host}, and check that the server runs`;
    return failure(advice, outgoingProxy);
  }
  if (statusCode === 511)
    return failure("this host's network demands a login: log in, or exempt this host from it");
  const ifForeign = 'if the answer is not from your reverse proxy';
  if (statusCode >= 500) {
    const reverse =
      'check that the reverse proxy reaches `ports.remote` of a server that has a leader, and its limit on connections';
    const inspected = `${ifForeign}, ${outgoingProxy} inspects ${url.protocol === 'https:' ? 'TLS' : 'the connection'}: ${passInspection(url)}`;
    const advice = proxy === null ? `${reverse}; ${inspected}` : `${inspected}; otherwise ${reverse}`;
    return { ...failure(advice), isRetryableAtOnce: statusCode === 502 };
  }
  const noLogin = `if a login is demanded, exempt this URL or this host from it; ${ifForeign}, ${filterOf(proxy)} may block ${url.host}`;
  if (statusCode >= 300 && statusCode < 400) {
    const useFinal = 'use the final URL as `remote.advertise_url`';
    // A redirect to another host usually comes from a captive portal or a single sign-on.
    return URL.parse(headers.location ?? '', url.href)?.hostname === url.hostname
      ? failure(`agents follow no redirect: ${useFinal}; ${noLogin}`)
      : failure(`${noLogin}; agents follow no redirect, so if the servers have moved, ${useFinal}`);
  }
  if (statusCode === 429) return failure('raise the rate limit of the reverse proxy for this URL');
  if (statusCode === 400 || statusCode === 426) return failure(`${checkTheUrl}, and ${passUpgrades}`);
  if (statusCode === 404) return failure(checkTheUrl);
  return failure(`${checkTheUrl}; ${noLogin}`);
}

function failureOfRefusal(refusal: Refusal, answer: HttpAnswer, url: URL): DialFailure {
  const answeredBy = `the remote port at ${url.host}`;
  if (refusal === 'unknown-subprotocol')
    return otherCluster(answeredBy, 'that it belongs to another cluster');
  const missing = {
    'missing-upgrade': 'Upgrade',
    'missing-connection': 'Connection',
    'missing-subprotocol': 'Sec-WebSocket-Protocol',
  };
  const detail = `${describe(answer)}, because a proxy has dropped the header ${missing[refusal] ?? printable(refusal)}`;
  const advice = refusal === 'missing-subprotocol' ? 'let the proxy pass that header' : passUpgrades;
  return { step: 'websocket', answeredBy, detail, advice };
}

export function otherCluster(answeredBy: string, detail: string): DialFailure {
  const advice = 'check the URL; if the cluster was set up again, enroll this host with a new join token';
  return { step: 'cluster', answeredBy, detail, advice };
}

function describe({ statusCode, statusMessage = '', headers }: HttpAnswer): string {
  const { location, 'x-squid-error': squidError, 'content-type': type = '' } = headers;
  const status = `${statusCode} ${printable(statusMessage)}`.trim();
  if (squidError !== undefined) return `${status} (X-Squid-Error: ${printable(String(squidError))})`;
  // The query of a login page may hold a session.
  if (location !== undefined) return `${status}, a redirect to ${printable(location.split('?')[0]!)}`;
  return statusCode === 200 && type.includes('html')
    ? `${status} with a web page, perhaps a login page`
    : status;
}

/** Makes a text from the network fit for one line of a log. */
function printable(text: string): string {
  return replaceControlChars(text.slice(0, 120), () => ' ').trim();
}
