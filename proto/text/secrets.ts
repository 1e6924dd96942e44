/** Which values in the settings of checks and receivers are secret. `redact.ts` hides them. */
import { unescape as percentDecode } from 'node:querystring';

/** Only the end of a name counts: `PASSWORD_FILE` and `KEYSPACE` are not secret. */
const secretName =
  /(?:auth|authorization|community|cookie|credentials?|key|pass|passphrase|passwd|password|_pwd|secret|sig|signature|token)$/i;
const publicHeader = /^(?:accept.*|connection|content-.*|host|user-agent)$/i;
/** Usual in the URLs of receivers, and also in their error messages. */
const publicWord =
  /^(?:.{0,3}|alertmanager|alerts?|enqueue|events?|incoming|notify|ping|rollcall|services|slack|(?:web)?hooks?)$/i;
const flag = /^(?:true|false|none)$/i;
/** A part of a request with this length does not occur by chance in the output of a check. */
const tokenCharsMin = 20;

/** Of headers, variables or settings: the values whose name says that they are secret, and the credentials in URLs. */
export function credentialsIn(pairs: Iterable<readonly [name: string, value: unknown]>): string[] {
  return [...pairs].flatMap(([name, value]) => {
    if (typeof value !== 'string' || flag.test(value)) return [];
    if (/authorization$/i.test(name)) return ofAuthorization(value);
    if (/cookie$/i.test(name)) return value.split(';').map((cookie) => cookie.slice(cookie.indexOf('=') + 1));
    if (secretName.test(name)) return [value.replace(/^(?:Bearer |whsec_)/, '')];
    return value.includes('://') && URL.canParse(value) ? ofUrl(new URL(value)) : [];
  });
}

/** The scheme, such as `Bearer`, is not secret. */
function ofAuthorization(value: string): string[] {
  const credentials = value.replace(/^\S+\s+(?=\S)/, '');
  if (!/^basic\s/i.test(value)) return [credentials];
  const [user = '', ...password] = Buffer.from(credentials, 'base64').toString().split(':');
  return [credentials, password.join(':') || user];
}

/** A user without a password is a token, in HTTP. */
function ofUrl({ protocol, username, password, searchParams }: URL): string[] {
  const inQuery = credentialsIn([...searchParams].filter(([name]) => secretName.test(name)));
  if (password === '' && (username === '' || !protocol.startsWith('http'))) return inQuery;
  const basic = Buffer.from(percentDecode(`${username}:${password}`)).toString('base64');
  return [...inQuery, basic, percentDecode(password || username)];
}

/** The settings of a receiver or of the heartbeat. */
export interface Destination {
  readonly url?: string | undefined;
  readonly urls?: readonly string[];
  readonly headers?: Readonly<Record<string, string>> | undefined;
  readonly env?: Readonly<Record<string, string>> | undefined;
  readonly args?: readonly string[];
  readonly username?: string | undefined;
  readonly password?: string | undefined;
}

/** What is hidden in all texts, also in those of checks. */
export function secretsOf(destination: Destination): string[] {
  const { urls = [], args = [], headers = {}, env = {}, username, password } = destination;
  return [
    ...[destination, urls, headers, env].flatMap((values) => credentialsIn(Object.entries(values))),
    ...credentialsInArgs(args),
    // SMTP's AUTH PLAIN.
    ...(password === undefined ? [] : [Buffer.from(`\0${username}\0${password}`).toString('base64')]),
    ...possibleSecretsOf(destination).filter(({ length }) => length >= tokenCharsMin),
  ];
}

/** Finds `--token=VALUE`, `--token VALUE`, `Authorization: VALUE` and URLs. */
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

/** Any header and any part of a URL may be a token. They may also be normal words, so they are hidden only in this destination's answers. */
export function possibleSecretsOf({
  url = '',
  urls = [],
  args = [],
  env = {},
  headers = {},
}: Destination): string[] {
  const allUrls = [url, ...urls, ...args, ...Object.values(env)].filter(
    (text) => /^https?:/i.test(text) && URL.canParse(text),
  );
  const values = Object.entries(headers).flatMap(([name, value]) => (publicHeader.test(name) ? [] : [value]));
  return [...allUrls.flatMap((text) => partsOf(new URL(text))), ...values].filter(
    (value) => !flag.test(value),
  );
}

function partsOf({ username, hostname, pathname, searchParams }: URL): string[] {
  const mayBeSecret = (part: string) => !publicWord.test(part) && !hostname.includes(part);
  const inPath = pathname.split('/').filter(mayBeSecret);
  const others = [username, ...[...searchParams].map(([name, value]) => value || name)].filter(mayBeSecret);
  return inPath.length === 0 ? others : [pathname, ...inPath, ...others];
}
