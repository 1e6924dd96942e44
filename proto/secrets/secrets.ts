/** Which values in the settings of checks and receivers are secret. `redact.ts` hides them. */
import { unescape as percentDecode } from 'node:querystring';
import { hasUnencodedPassword, isPublicHeader, publicHeader, secretName } from './marks.ts';

/**
 * Matches words that are not treated as secret in a receiver's URL. They are common in such URLs, and also
 * appear in the receivers' error messages.
 */
const publicWord =
  /^(?:.{0,3}|alertmanager|alerts?|enqueue|events?|incoming|notify|ping|rollcall|services|slack|(?:web)?hooks?)$/i;
const flag = /^(?:true|false|none)$/i;
/**
 * Minimum length at which a URL part or header value is hidden everywhere. A value this long does not occur
 * by chance in the output of a check.
 */
const tokenCharsMin = 20;

/**
 * Returns what may be secret in the request of a check, although no name marks it as a secret. Values
 * with fewer than 8 characters would occur by chance in a response. A header that repeats a part of the URL,
 * such as `Origin`, is left out, because the output would otherwise not say which website has failed.
 */
export function possibleSecretsIn(
  url: string,
  headers: ReadonlyArray<readonly [string, string]>,
  body: string,
): string[] {
  const values = headers.flatMap(([name, value]) =>
    isPublicHeader(name) || url.includes(value) ? [] : [value],
  );
  return [...[...values, body].filter(({ length }) => length >= 8), ...credentialsInBody(body)];
}

/**
 * Returns the secrets among headers, variables or settings: values whose name marks them as secret, and
 * credentials inside URLs.
 */
export function credentialsIn(pairs: Iterable<readonly [name: string, value: unknown]>): string[] {
  return [...pairs].flatMap(([name, value]) => {
    if (typeof value !== 'string' || flag.test(value)) return [];
    if (/authorization$/i.test(name)) return ofAuthorization(value);
    if (/cookie$/i.test(name)) return value.split(';').map((cookie) => cookie.slice(cookie.indexOf('=') + 1));
    // These variables of a shell hold folders.
    if (/^(OLD)?PWD$/.test(name) && value.startsWith('/')) return [];
    if (secretName.test(name)) return [value.replace(/^(?:Bearer |whsec_)/, '')];
    return value.includes('://') && URL.canParse(value) ? ofUrl(new URL(value)) : [];
  });
}

/**
 * Returns the secrets in an Authorization header, without the scheme, such as `Bearer`. For Basic
 * authentication, the decoded password is included too.
 */
function ofAuthorization(value: string): string[] {
  const credentials = value.replace(/^\S+\s+(?=\S)/, '');
  if (!/^basic\s/i.test(value)) return [credentials];
  const [user = '', ...password] = Buffer.from(credentials, 'base64').toString().split(':');
  return [credentials, password.join(':') || user];
}

/**
 * Returns the secrets in a URL: its password and secret query parameters. In an HTTP URL, a user name without
 * a password counts as a token.
 */
function ofUrl({ protocol, username, password, searchParams }: URL): string[] {
  const inQuery = credentialsIn([...searchParams].filter(([name]) => secretName.test(name)));
  if (password === '' && (username === '' || !protocol.startsWith('http'))) return inQuery;
  const basic = Buffer.from(percentDecode(`${username}:${password}`)).toString('base64');
  return [...inQuery, basic, percentDecode(password || username)];
}

/** Returns the host of a URL if it is probably a part of the password. Errors such as `no such host` name it. */
export function hostInPassword(url: string): string[] {
  const parsed = hasUnencodedPassword(url) ? URL.parse(url) : null;
  return parsed?.password ? [parsed.hostname] : [];
}

/** The settings of a receiver or of the heartbeat. */
export interface Destination {
  readonly type?: string;
  readonly url?: string | undefined;
  readonly urls?: readonly string[];
  readonly headers?: Readonly<Record<string, string>> | undefined;
  readonly env?: Readonly<Record<string, string>> | undefined;
  readonly args?: readonly string[];
  readonly body?: unknown;
  readonly username?: string | undefined;
  readonly password?: string | undefined;
}

/**
 * Returns the secrets of a notification receiver or of the heartbeat that must be hidden in all texts,
 * including the output of checks.
 */
export function secretsOf(destination: Destination): string[] {
  const { type, url, urls = [], args = [], headers = {}, env = {}, username, password } = destination;
  return [
    // Any part of an Apprise URL can be a token, even the host.
    ...(type === 'apprise' && url ? [url] : []),
    ...[destination, urls, headers, env].flatMap((values) => credentialsIn(Object.entries(values))),
    ...credentialsInArgs(args),
    // Also hide the credentials in the base64 form in which SMTP's AUTH PLAIN sends them.
    ...(password === undefined ? [] : [Buffer.from(`\0${username}\0${password}`).toString('base64')]),
    ...possibleSecretsOf(destination).filter(({ length }) => length >= tokenCharsMin),
  ];
}

/**
 * Returns the secrets in command-line arguments of the forms `--token=VALUE`, `--token VALUE` and
 * `Authorization: VALUE`, and in URLs.
 */
export function credentialsInArgs(args: readonly string[]): string[] {
  return credentialsIn(
    args.map((arg, index) => {
      const [, name, value] = /^([\w-]+)(?:=|: )(.*)$/s.exec(arg) ?? [];
      if (name !== undefined) return [name, value];
      const previous = args[index - 1] ?? '';
      return [/^-[\w-]+$/.test(previous) && !/^[-/]/.test(arg) ? previous : '', arg];
    }),
  );
}

/**
 * Returns the header values and the parts of the URL and body of a notification receiver or of the heartbeat
 * that might be tokens. They might also be ordinary words, so the short ones are hidden only in the responses
 * of that receiver, not in all texts.
 */
export function possibleSecretsOf({
  url = '',
  urls = [],
  args = [],
  env = {},
  headers = {},
  body = '',
}: Destination): string[] {
  const allUrls = [url, ...urls, ...args, ...Object.values(env)].filter(
    (text) => /^https?:/i.test(text) && URL.canParse(text),
  );
  const values = Object.entries(headers).flatMap(([name, value]) => (publicHeader.test(name) ? [] : [value]));
  return [...allUrls.flatMap((text) => partsOf(new URL(text))), ...values, ...credentialsInBody(body)].filter(
    (value) => !flag.test(value),
  );
}

/**
 * Finds `"token": "VALUE"` and `token=VALUE` in the body of a webhook. A value with a placeholder is not a
 * secret.
 */
export function credentialsInBody(body: unknown): string[] {
  const text = typeof body === 'string' ? body : JSON.stringify(body);
  const pairs = [...text.matchAll(/"([\w-]+)"\s*:\s*"([^"]*)"|(?:^|&)([\w-]+)=([^&]*)/g)];
  return credentialsIn(pairs.map((pair) => [pair[1] ?? pair[3]!, pair[2] ?? pair[4]])).filter(
    (value) => !value.includes('${'),
  );
}

function partsOf({ username, hostname, pathname, searchParams }: URL): string[] {
  const mayBeSecret = (part: string) => !publicWord.test(part) && !hostname.includes(part);
  const inPath = pathname.split('/').filter(mayBeSecret);
  const others = [username, ...[...searchParams].map(([name, value]) => value || name)].filter(mayBeSecret);
  return inPath.length === 0 ? others : [pathname, ...inPath, ...others];
}
