/** Converts Kuma's monitors of the types HTTP(s), Keyword and Json Query to the keys of an `http` check. */
import { formatAddress } from '../../../proto/parse/address.ts';
import { tryParseJson } from '../../../proto/parse/try-parse-json.ts';
import type { Kuma, Monitor } from './schema.ts';
import { basicAuth, headersOf, type Keys, listOf, type Note, Unconvertible } from './values.ts';

/**
 * A website must answer as it has answered Kuma. Many choose the format by `Accept`, and firewalls have rules
 * that let Kuma in by its `User-Agent`.
 */
export const kumaHeaders = {
  Accept: 'text/html,application/xhtml+xml,application/xml;q=0.9,*/*;q=0.8',
  'User-Agent': 'Uptime-Kuma/2 (compatible; rollcall)',
};

const contentTypes: Record<string, string> = {
  form: 'application/x-www-form-urlencoded',
  xml: 'text/xml; charset=utf-8',
};

export function httpKeys(monitor: Monitor, note: Note, kuma: Kuma): Keys {
  const { maxredirects } = monitor;
  const hasBody = monitor.body.trim() !== '';
  const method = monitor.method.toUpperCase() || 'GET';
  const headers = Object.entries({
    ...kumaHeaders,
    ...(hasBody && { 'Content-Type': contentTypes[monitor.http_body_encoding] ?? 'application/json' }),
    Authorization: authorizationOf(monitor),
    ...headersOf(monitor.headers),
  });
  if (maxredirects !== 0 && maxredirects !== 10)
    note(`rollcall follows up to 10 redirects, not ${maxredirects}. If that matters, check the final URL.`);
  if (monitor.ip_family)
    note(
      `It passes with IPv4 or IPv6, not only with ${monitor.ip_family}. Check a name that has only one of them.`,
    );
  return {
    http: monitor.url.trim(),
    method: method === 'GET' && !hasBody ? undefined : method,
    // The monitor's own headers win, also in another case.
    header: Object.fromEntries(new Map(headers.map((header) => [header[0].toLowerCase(), header])).values()),
    body: hasBody ? bodyOf(monitor) : undefined,
    disable_redirects: maxredirects === 0 || undefined,
    cache_bust: monitor.cache_bust === 1 || undefined,
    tls_skip_verify: monitor.ignore_tls === 1 || undefined,
    proxy: proxyOf(monitor, kuma),
    assert: {
      // Also for 200-299, because 429 would otherwise be only a warning.
      status: listOf(monitor.accepted_statuscodes_json),
      ...(monitor.type === 'keyword' && keywordAssertion(monitor, note)),
      ...(monitor.type === 'json-query' && jsonAssertion(monitor, note, kuma)),
    },
  };
}

/** Kuma stores JSON with indentation, but sends it without. */
function bodyOf({ body, http_body_encoding }: Monitor): string {
  return http_body_encoding in contentTypes ? body : (JSON.stringify(tryParseJson(body)) ?? body);
}

function authorizationOf(monitor: Monitor): string | undefined {
  switch (monitor.auth_method) {
    case 'basic':
      return basicAuth(monitor.basic_auth_user, monitor.basic_auth_pass);
    case 'bearer':
      return `Bearer ${monitor.bearer_token}`;
    case 'mtls':
      throw new Unconvertible(
        'rollcall reads the certificates for mTLS from files. Save them on the hosts, and add a check with tls_cert_file, tls_key_file and tls_ca_file.',
      );
    case 'ntlm':
    case 'oauth2-cc':
      throw new Unconvertible(
        'rollcall cannot log in with NTLM or OAuth2. Check a URL that needs no login, or use a script check.',
      );
    default:
      return undefined;
  }
}

function proxyOf(monitor: Monitor, kuma: Kuma): string | undefined {
  const proxy = kuma.proxy.find(({ id, active }) => id === monitor.proxy_id && active);
  if (proxy === undefined) return undefined;
  const login = proxy.auth ? `${[proxy.username, proxy.password].map(encodeURIComponent).join(':')}@` : '';
  return `${proxy.protocol}://${login}${formatAddress(proxy)}`;
}

function keywordAssertion({ keyword, invert_keyword }: Monitor, note: Note): Keys {
  if (/"\s+[:,\]}]|"[:,]\s|[:,[{]\s+"|\\[u/]/.test(keyword))
    note(
      'Kuma never finds this keyword in a JSON response, because Kuma first removes the spaces and escapes. rollcall can find it. Check that the keyword is right.',
    );
  return { [invert_keyword ? 'body_not' : 'body']: keyword };
}

function jsonAssertion(monitor: Monitor, note: Note, kuma: Kuma): Keys {
  const { expected_value: expected } = monitor;
  const operator = monitor.json_path_operator || '==';
  const path = jsonPathOf(monitor.json_path);
  const condition = jsonConditionOf(operator, expected);
  if (path === null || condition === null) {
    note(
      `Only the HTTP status is checked, because rollcall cannot evaluate the query ${monitor.json_path} ${operator} ${expected}. Add assert.json with a plain path such as $.items[0].state, or use a script check.`,
    );
    return {};
  }
  const last = kuma.heartbeat.find(({ monitor_id }) => monitor_id === monitor.id)?.msg ?? '';
  // Kuma 2.0 reports several values as an object, and later versions as an array.
  const foundSeveral = /the array|of type object/.test(last);
  const mayPass = foundSeveral || operator === '!=' || operator === 'contains' || path.endsWith('.length');
  if (mayPass && last.startsWith('Error evaluating JSON query'))
    note(
      'It is down in Kuma, whose query finds no single value, but a list or an object can pass here. Correct the path.',
    );
  if (monitor.retry_only_on_status_code_failure && monitor.maxretries > 0)
    note(
      'The retries also apply to a wrong value. To be notified at once, set failures_before_critical to 1.',
    );
  if (path === '$') {
    // For this path, Kuma also accepts a body that is not JSON.
    if (operator === '==' || operator === '!=')
      note(
        'Unlike in Kuma, a line break or space around the body is ignored. Check that the expected text is right.',
      );
    const bodies = [expected, JSON.stringify(expected)];
    if (operator === '==') return { body_equals: bodies };
    if (operator === '!=') return { body_not_equals: bodies };
    if (operator === 'contains') return { body: expected };
  }
  return { json: { [path]: condition } };
}

/** Converts a JSONata expression that has only names and indexes. Returns null for any other expression. */
function jsonPathOf(expression: string): string | null {
  // A text in quotes is a name only as part of a longer path.
  const path = expression.trim().replace(/^(?!\$|["'][^"']*["']$)(?=.)/, '$.') || '$';
  const isPlain = /^\$(?:\.[\p{L}_][\p{L}\p{N}_]*|\.([`"'])[^`"'\\]+\1|\[\d+\])*$/u.test(path);
  return isPlain ? path.replace(/\.([`"'])(.+?)\1/g, '["$2"]') : null;
}

function jsonConditionOf(operator: string, expected: string): Keys | null {
  // Kuma compares texts, so `3` equals both the string and the number, but `1.10` only the string.
  const parsed = tryParseJson(expected);
  const isTyped = ['number', 'boolean'].includes(typeof parsed) && String(parsed) === expected;
  const values = isTyped ? [expected, parsed] : [expected];
  if (operator === '==') return { one_of: values };
  if (operator === '!=') return { none_of: values, exists: true };
  if (operator === 'contains')
    return expected.includes('*') ? null : { pattern: `*${expected}*`, exists: true };
  const key = { '<': 'below', '<=': 'max', '>=': 'min', '>': 'above' }[operator];
  const limit = Number(expected.trim() || Number.NaN);
  return key !== undefined && Number.isFinite(limit) ? { [key]: limit } : null;
}
