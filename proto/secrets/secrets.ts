/** Lists the texts that reveal the secrets of checks and receivers. `redact.ts` hides them in outputs. */
import { unescape as percentDecode } from 'node:querystring';
import { isPublicHeader, isSecretName, type Place, secrecyOf } from './secrecy.ts';
import { hideInCheck } from './shown.ts';
import { hasUnencodedPassword } from './unencoded-password.ts';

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

/** Returns the secrets in the settings of a check, such as `http`, `header`, `body`, `args` and `env`. */
export function secretsInCheck(check: object): string[] {
  const secrets: string[] = [];
  hideInCheck(check, (secret, place, name) => secrets.push(...textsOf(secret, place, name)));
  return secrets;
}

/**
 * Returns the secrets in the commands that `set -x` has printed. A script may have read them from a file, so
 * that no definition has them.
 */
export function secretsInTrace(output: string): string[] {
  return (output.match(/^\++ .*/gm) ?? []).flatMap((line) => {
    const quoted = line.match(/(?:'[^']*'|\\.|[^\s'\\])+/g)!;
    const words = quoted.map((word) => word.replace(/\$?'([^']*)'|\\(.)/g, '$1$2'));
    const assignments = words.map((word) => /^(\w+)=(.*)/.exec(word)?.slice(1));
    const env = Object.fromEntries(assignments.filter((each) => each !== undefined));
    return secretsInCheck({ args: words.filter((_, at) => !assignments[at]), env });
  });
}

/** Returns the secrets among settings: values whose name marks them as secret, and credentials inside URLs. */
export function credentialsIn(pairs: Iterable<readonly [name: string, value: unknown]>): string[] {
  return [...pairs].flatMap(([name, value]) => {
    if (typeof value !== 'string') return [];
    if (isSecretName(name))
      return secrecyOf(value, 'variable', name) === 'secret' ? textsOf(value, 'variable', name) : [];
    return value.includes('://') && URL.canParse(value) ? ofUrl(new URL(value)) : [];
  });
}

/** Returns the parts of a secret that an answer may repeat by themselves. */
function textsOf(secret: string, place: Place, name: string): string[] {
  if (place === 'path') return [secret];
  if (/authorization$/i.test(name) || /^(?:Basic|Bearer) /.test(secret)) return ofAuthorization(secret);
  if (/cookie$/i.test(name)) return secret.split(';').map((cookie) => cookie.slice(cookie.indexOf('=') + 1));
  return [secret.replace(/^whsec_/, '')];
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
  const inQuery = credentialsIn([...searchParams].filter(([name]) => isSecretName(name)));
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
    ...[destination, urls, args, headers, env].flatMap((values) => credentialsIn(Object.entries(values))),
    ...secretsInCheck({ args, env, header: headers }),
    // A path of ordinary words, such as a topic of ntfy, is recognized only together with its host.
    ...[url ?? '', ...urls].flatMap(withoutScheme),
    // Also hide the credentials in the base64 form in which SMTP's AUTH PLAIN sends them.
    ...(password === undefined ? [] : [Buffer.from(`\0${username}\0${password}`).toString('base64')]),
    ...possibleSecretsOf(destination).filter(({ length }) => length >= tokenCharsMin),
  ];
}

/** Returns nothing for a URL such as `http://alertmanager:9093/api/v2/alerts`, which a check may name too. */
function withoutScheme(url: string): string[] {
  const parsed = /^https?:/i.test(url) ? URL.parse(url) : null;
  return parsed && partsOf(parsed).includes(parsed.pathname) ? [parsed.host + parsed.pathname] : [];
}

/**
 * Returns the parts of the URL, headers and body of a notification receiver or of the heartbeat that might be
 * tokens. They might also be ordinary words, so the short ones are hidden only in the responses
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
  const values = [
    ...Object.entries(headers).flatMap(([name, value]) => (isPublicHeader(name) ? [] : value)),
    ...secretsInCheck({ body: typeof body === 'string' ? body : JSON.stringify(body) }),
  ];
  // A value with a placeholder of the webhook's body is not a secret.
  return [...allUrls.flatMap((text) => partsOf(new URL(text))), ...values].filter(
    (value) => !flag.test(value) && !value.includes('${'),
  );
}

function partsOf({ username, hostname, pathname, searchParams }: URL): string[] {
  const mayBeSecret = (part: string) => !publicWord.test(part) && !hostname.includes(part);
  const inPath = pathname.split('/').filter(mayBeSecret);
  const others = [username, ...[...searchParams].map(([name, value]) => value || name)].filter(mayBeSecret);
  return inPath.length === 0 ? others : [pathname, ...inPath, ...others];
}
