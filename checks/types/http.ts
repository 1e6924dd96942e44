/**
 * Sends an HTTP request. As in Consul, 2xx is passing, 429 is warning and the rest critical, unless `assert`
 * says otherwise.
 */

import { isDeepStrictEqual } from 'node:util';
import {
  type HttpClient,
  type HttpRequest,
  NetworkError,
  type Redirect,
} from '../../proto/runtime/check-host.ts';
import type { Clock } from '../../proto/runtime/host.ts';
import { lazyImport } from '../../proto/runtime/lazy-import.ts';
import { nodeHttp } from '../../proto/runtime/network/node-http.ts';
import type { SpecOf } from '../../proto/schema/definitions.ts';
import type { PhaseTimes } from '../../proto/schema/http-phases.ts';
import type { Redact } from '../../proto/secrets/redact.ts';
import { hasSecret, hideInCheck, hideInUrl } from '../../proto/secrets/shown.ts';
import { firstBytes } from '../output-buffer.ts';
import type { Metric } from '../perfdata.ts';
import type { ResultStatus } from '../status-machine.ts';
import { needsCertificate } from './certificate-expiry.ts';
import type { CheckResult, CheckType, RunContext } from './check-type.ts';
import {
  answerFailures,
  assertResponse,
  bodyAssertedBytesMax,
  causeOfResponse,
  expiryWarnings,
  type Failure,
  incompleteBody,
  needsBody,
  type TimedResponse,
} from './http-assertion.ts';
import { bodyText } from './http-text.ts';
import { networkFailure } from './network-failure.ts';
import { PhaseTimer } from './phase-timer.ts';
import { mayBeLoginPage, withheldText } from './withheld-credentials.ts';

const loadExpressions = lazyImport(() => import('./http-expressions.ts'));

/** Maximum number of redirects to follow, as in Go. */
const redirectsMax = 10;
const redirectLengthMax = 200;

const userAgent = ['User-Agent', 'Consul Health Check'] as const;
export const defaultHeaders = [userAgent, ['Accept', 'text/plain, text/*, */*']] as const;
/** An assertion is written for what curl gets. With Consul's `Accept`, many APIs send HTML instead of JSON. */
const assertingHeaders = [userAgent, ['Accept', '*/*']] as const;
/** Without this header, a cache such as Squid or Apache keeps answering for a dead application. */
const noCache = ['Cache-Control', 'no-cache'] as const;

const streamAdvice = {
  status: 'critical',
  text: 'if the body is an endless stream, set allow_incomplete_body: true',
} as const;

export type HttpSpec = SpecOf<'http'> & {
  /**
   * Set by the agent if an `http` check of a target warns of expiring certificates without an assertion.
   * `except` has the servers that a `tls` check covers, as in `URL.host`: `shop.example` or `shop.example:8443`.
   */
  readonly watchesCertificates?: { readonly except: readonly string[] };
  /** Set by the agent for a target, whose check sends `Cache-Control: no-cache`. */
  readonly isOfTarget?: true;
};

/** The URL of the last redirect, and the proxy of the last request. Each is empty if there is none. */
interface Route extends Pick<Redirect, 'withheld' | 'isTrusted'> {
  redirect: string;
  proxy: string;
}

export function httpCheck(http: HttpClient, clock: Pick<Clock, 'nowMs' | 'wallMs'>): CheckType<HttpSpec> {
  /** The checks that have had a response, and so need no advice about their scheme or client certificate. */
  const answered = new WeakSet<HttpSpec>();
  let bustedRuns = 0;
  return {
    async run(spec, context) {
      const { timeoutMs, outputBytesMax, signal } = context;
      const startedAtMs = clock.nowMs();
      // Servers refuse a method in lower case.
      const method = spec.method.toUpperCase();
      const route: Route = { redirect: '', proxy: '', withheld: [], isTrusted: false };
      let lastUrl = spec.url;
      const phases = new PhaseTimer(clock);
      try {
        const response = await http.request({
          method,
          url: spec.bustsCache
            ? withCacheBust(spec.url, `${Math.floor(clock.wallMs())}-${++bustedRuns}`)
            : spec.url,
          headers: headersOf(spec),
          isSecretHeader: (name) => isSecretHeader(spec, name, context.redact),
          trustsRedirects: spec.trustsRedirects,
          body: spec.body,
          timeoutMs,
          // Read one byte more than the limit, to detect a body that is too long to be checked completely.
          bodyBytesMax: needsBody(spec.assertion) ? bodyAssertedBytesMax + 1 : outputBytesMax,
          awaitedBytesMax:
            needsBody(spec.assertion) || spec.allowsIncompleteBody ? undefined : bodyAssertedBytesMax,
          redirectsMax: spec.followRedirects ? redirectsMax : 0,
          staysOnSite: staysOnSite(spec),
          onRedirect: ({ url, withheld, isTrusted }) => {
            lastUrl = url;
            Object.assign(route, { redirect: shownUrl(url, context), withheld, isTrusted });
          },
          onProxy: (proxy) => {
            route.proxy = proxy;
          },
          onPhase: (phase) => phases.begin(phase),
          tls: spec.tls,
          proxy: spec.proxy,
          nameServer: spec.nameServer,
          ipVersion: spec.ipVersion,
          needsCertificate: spec.watchesCertificates !== undefined || needsCertificate(spec.assertion),
          signal,
        });
        answered.add(spec);
        const latencyMs = clock.nowMs() - startedAtMs;
        const phasesMs = phases.end();
        const { assertion } = spec;
        let ofExpressions: readonly Failure[] = [];
        if (assertion?.bodyExpressions || assertion?.url) {
          const last = { href: lastUrl, shown: shownUrl(lastUrl, context) };
          ofExpressions = await (await loadExpressions()).expressionFailures(
            assertion,
            response,
            last,
            timeoutMs,
          );
        }
        return resultOf(
          spec,
          { response, latencyMs, wallMs: clock.wallMs() },
          ofExpressions,
          context,
          route,
          phasesMs,
        );
      } catch (error) {
        if (!(error instanceof NetworkError)) throw error;
        // Go's format: Get "http://…": reason
        const verb = method.charAt(0) + method.slice(1).toLowerCase();
        const { redirect } = route;
        // A server that wants a client certificate may end the connection. The error about a body says enough.
        const note = error.code === 'BAD_LOCATION' ? '' : withheldText(route);
        const end = `${/^proxy/.test(error.message) ? '' : proxyText(route)}${redirect && `\nRedirected to ${redirect}`}${note && `\n${note}`}`;
        const needsAdvice = redirect === '' && !answered.has(spec);
        const failure = networkFailure(
          error,
          (message) =>
            `${verb} "${hideInUrl(spec.url)}": ${explain(spec, error, needsAdvice) ?? message}${end}`,
        );
        return { ...failure, phasesMs: phases.end() };
      }
    },
  };
}

/** Counts what a definition hides, and the values of `${file:…}` and `${env:…}`, which only `redact` knows. */
function isSecretHeader({ headers }: HttpSpec, name: string, redact: Redact = (text) => text): boolean {
  const values = headers.flatMap(([each, value]) => (each === name ? value : []));
  const check = { header: { [name]: values } };
  return !isDeepStrictEqual(hideInCheck(check), check) || values.some((value) => redact(value) !== value);
}

/** A failure names the proxy, because it may be the proxy's own. */
function proxyText({ proxy }: Route): string {
  return proxy && ` (through the proxy ${proxy})`;
}

/** A check that names a site and accepts a redirect is about one server, which DNS may not lead to. */
function staysOnSite({ headers, assertion }: HttpSpec): boolean {
  const acceptsRedirect = assertion?.statuses?.some(({ from, to }) => from <= 399 && to >= 300) ?? false;
  return acceptsRedirect && headers.some(([name]) => /^host$/i.test(name));
}

/** Leaves out the parts of a URL that may hold credentials or a session, such as `?code=…` and `;jsessionid=…`. */
function shownUrl(url: string, { redact = (text) => text }: RunContext): string {
  const { origin, pathname } = new URL(url);
  const shown = redact(hideInUrl(origin + pathname.split(';')[0]));
  return shown.length > redirectLengthMax ? `${shown.slice(0, redirectLengthMax)}…` : shown;
}

/** Errors of OpenSSL when the server does not speak TLS. */
const notTls = ['ERR_SSL_WRONG_VERSION_NUMBER', 'ERR_SSL_PACKET_LENGTH_TOO_LONG'];

/**
 * Explains an error that suggests a wrong URL scheme (`https` for a port without TLS, or `http` for a port
 * with TLS) or a missing client certificate. Uses Go's wording, and returns null for other errors.
 */
function explain(
  { url, tls }: HttpSpec,
  { code, message }: NetworkError,
  needsAdvice: boolean,
): string | null {
  if (code === 'EOF' && !needsAdvice)
    return `${message} (the server closed the connection without a response)`;
  if (/^https:/i.test(url) && notTls.includes(code)) {
    return 'http: server gave HTTP response to HTTPS client (the port has no TLS: use http://)';
  }
  if (/^http:/i.test(url) && code === 'EOF') {
    return `${message} (the server closed the connection without a response: if the port has TLS, use https://)`;
  }
  // In TLS 1.3, a server rejects a client without a certificate only after the client has finished its
  // handshake.
  if (code === 'EOF' && tls.certFile === '') {
    return `${message} (the server closed the connection without a response: if it requires a client certificate, set tls_cert_file)`;
  }
  return null;
}

/** Does not use `searchParams`, which would encode the other parameters anew. */
function withCacheBust(url: string, value: string): string {
  const parsed = new URL(url);
  parsed.search += `${parsed.search && '&'}rollcall_cache_bust=${value}`;
  return parsed.href;
}

function defaultHeadersOf({ assertion, isOfTarget }: HttpSpec): HttpRequest['headers'] {
  const common = assertion === null ? defaultHeaders : assertingHeaders;
  return isOfTarget ? [...common, noCache] : common;
}

function headersOf(spec: HttpSpec): HttpRequest['headers'] {
  const { headers } = spec;
  const defaults = defaultHeadersOf(spec);
  if (headers.length === 0) return defaults;
  const given = new Set(headers.map(([name]) => name.toLowerCase()));
  return [...headers, ...defaults.filter(([name]) => !given.has(name.toLowerCase()))];
}

function resultOf(
  spec: HttpSpec,
  timed: TimedResponse,
  ofExpressions: readonly Failure[],
  { outputBytesMax, redact = (text) => text }: RunContext,
  route: Route,
  phasesMs: PhaseTimes,
): CheckResult {
  const { method, url, assertion, watchesCertificates, allowsIncompleteBody } = spec;
  const { response, latencyMs } = timed;
  const { status, statusText, bodyError } = response;
  const metrics: Metric[] = [];
  const failures = assertResponse(assertion, timed, metrics);
  for (const failure of ofExpressions) failures.push(failure);
  // A stream of events says that it never ends.
  const isStream =
    bodyError?.code === 'ETIMEDOUT' && /^text\/event-stream\b/i.test(response.headers['content-type'] ?? '');
  const failsByBody = bodyError && (needsBody(assertion) || !(allowsIncompleteBody || isStream));
  if (failsByBody && !needsBody(assertion)) {
    failures.push(incompleteBody(bodyError));
    if (bodyError.code === 'ETIMEDOUT' && response.headers['content-length'] === undefined)
      failures.push(streamAdvice);
  }
  const ofStatus = assertion?.statuses == null ? toResultStatus(status) : 'passing';
  const isCritical = ofStatus === 'critical' || failures.some((failure) => failure.status === 'critical');
  // A certificate that is still valid would distract from the cause of an outage.
  if (watchesCertificates && !isCritical)
    failures.push(...expiryWarnings(url, watchesCertificates.except, timed));
  // The right answer explains no failure, and every reader of the check would see what only credentials can fetch.
  const isPrivate =
    ofStatus === 'passing' &&
    sendsCredentials(spec, redact) &&
    (failures.length === 0 || answerFailures(assertion, response).length + ofExpressions.length === 0);
  const kept = isPrivate ? '' : bodyText(response, firstBytes(response.body, outputBytesMax));
  const body = !isPrivate && response.body.length >= outputBytesMax ? redact(kept, /$/g) : kept;
  const end = `${isCritical ? proxyText(route) : ''}${route.redirect && ` (redirected to ${route.redirect})`}`;
  const lines = [
    ...failures.map((failure) => redact(failure.text, /….*/g)),
    ...(route.withheld.length > 0 ? [withheldText(route)] : []),
    `HTTP ${method.toUpperCase()} ${shownUrls.getOrInsertComputed(spec, () => hideInUrl(url))}: ${status} ${statusText || nodeHttp.STATUS_CODES[status] || ''}${end} Output: ${body}`,
    ...(bodyError && !failsByBody ? [`The body is incomplete: ${bodyError.message}`] : []),
  ];
  const isWarning = failures.length > 0 || mayBeLoginPage(route, assertion);
  const resultStatus = isCritical ? 'critical' : isWarning ? 'warning' : ofStatus;
  const withheld = route.withheld.length > 0 ? [{ finding: 'credentials withheld' }] : [];
  return {
    status: resultStatus,
    ...(resultStatus !== 'passing' && { resultCause: causeOfResponse(status, [...failures, ...withheld]) }),
    output: lines.join('\n'),
    hasAnswered: true,
    details: { httpStatus: status, latencyMs },
    ...(metrics.length > 0 && { metrics: metrics.map((each) => ({ ...each, name: redact(each.name) })) }),
    certificateEndWallMs: response.certificate?.validToWallMs,
    phasesMs,
  };
}

/** The URL of each check without its secrets, because every output has it. */
const shownUrls = new WeakMap<HttpSpec, string>();

/** The answer for each check, which is asked at every run. */
const withCredentials = new WeakMap<HttpSpec, boolean>();

/** Only `redact` recognizes the values that have come from `${file:…}` and `${env:…}`. */
function sendsCredentials(spec: HttpSpec, redact: Redact): boolean {
  return withCredentials.getOrInsertComputed(spec, ({ url, headers, body, tls }) => {
    const sent = [url.replace(/^\w+:\/\/[^/?#]*/, ''), body];
    return (
      Boolean(tls?.certFile) ||
      hasSecret({ http: url, body }) ||
      headers.some(([name]) => isSecretHeader(spec, name, redact)) ||
      sent.some((text) => redact(text) !== text)
    );
  });
}

function toResultStatus(httpStatus: number): ResultStatus {
  if (httpStatus >= 200 && httpStatus <= 299) return 'passing';
  return httpStatus === 429 ? 'warning' : 'critical';
}
