/**
 * Decides whether a value is secret, for every reader and every path. The web page loads this file, so it imports
 * nothing of Node.js.
 */
import { looksGenerated } from './generated.ts';

/**
 *     secret     hidden in definitions and in outputs, and not given to other servers or to remote hosts
 *     doubtful   may be a password or an ordinary word, so it is hidden in definitions, but not in outputs
 *     public     shown as it is written
 */
export type Secrecy = 'secret' | 'doubtful' | 'public';

/**
 *     credential   a setting that exists to hold a secret, or the user and password of a URL
 *     path         a segment of a URL's path. Its name is the segment before.
 *     field        a value in a query, in a form or in JSON
 *     header       the value of a request header
 *     variable     the value of an environment variable
 *     argument     an argument of a program. Its name is its option, or the argument before.
 *     text         a body or a command of unknown form
 */
export type Place = 'credential' | 'path' | 'field' | 'header' | 'variable' | 'argument' | 'text';

export const hidden = '(hidden)';
export const references = /\$\{(?:env|file):[^}]*\}/g;

/** Names such as `PGPASSWORD` and `apikey` do not separate their words, so these count at the end of any name. */
const secretEnding =
  /(?:auth|authorization|community|cookie|credentials?|creds|jwt|kennwort|key|pass|passphrase|passwd|passwor[dt]|passcode|pincode|psk|psw|pswd|pw|pwd|secret|sessid|sessionid|sig|signature|token|(?:^| )(?:bearer|pin|t?otp))$/;
/** These count anywhere, as in `SECRET_KEY_BASE`, unless the name goes on as `PASSWORD_FILE` does. */
const secretWord = /(?:^| )(?:api ?key|\w{2,} pass|passphrase|passwd|password|pin|pwd?|secret|token) /;
const aboutSecret =
  / (?:cmd|command|count|dir|endpoint|expiry|file|header|id|length|name|path|stdin|ttl|type|uri|url)$/;
const publicHeader = /^(?:accept.*|connection|content-.*|host|user-agent)$/i;
/** In a path, what follows such a segment is a secret, unless it names one of the usual actions. */
const beforeToken = /^(?:(?:web)?hook|(?:api[-_]?)?key|password|pin|push|secret|(?:access[-_]?)?token)s?$/i;
const usualAction =
  /^(?:v\d|health\w*|live|metrics|ping|ready|status|test|version|change|forgot|new|refresh|reset|validate|verify)$/i;
const flag = /^(?:true|false|none)$/i;

const number = String.raw`\d{1,5}(?:\.\d{1,5})?(?:%|[kmgt]i?b?|ms|[bdhsw])?`;
/** A number, or a range or list as plugins take it: `80%`, `1:2000`, `@10:20`, `~:5`, `100.0,20%`. */
const numbers = new RegExp(`^[@~:+-]{0,3}${number}(?:[,:;-]{0,2}(?<!\\d)${number}){0,15}:?$`, 'i');
const address =
  /^(?:localhost|\d{1,3}(?:\.\d{1,3}){3}|\[?(?=[\da-f:]*::|(?:[\da-f]+:){7})[\da-f:]+\]?)(?:[:/]\d{1,5})?$/;
/** A password can have dots too, so the last label must be a country or a usual domain. */
const hostName =
  /^(?:[a-z\d_-]{1,63}\.)+(?:[a-z]{2}|app|arpa|biz|cloud|com|consul|corp|dev|edu|example|gov|home|info|internal|intra|invalid|lan|local|localdomain|localhost|net|online|org|shop|site|svc|tech|test|xyz)\.?(?::\d{1,5})?$/;
const hostOption = /^(?:-[hH]|--host(?:name)?|--server)$/;
/** `-pVALUE` is how many programs take a password, and longer words after one dash may be values too. */
const option = /^(?:-|--|-[a-zA-Z\d]|-[a-oq-zA-OQ-Z][a-zA-Z]{1,3}|--[a-z][a-z\d-]*)$/;
const optionWithValue = /^-[a-oq-zA-OQ-Z](.+)$/;
const filePath = /^\.{0,2}\/[\w./@:+*-]*$/;

/**
 * Where common programs take a password behind an option that does not say so. Each pattern is for an argument
 * with the one before it, joined by a line break. With a space, `mysql -p shop` names a database.
 */
const passwordPlaces: ReadonlyArray<readonly [program: RegExp, place?: RegExp]> = [
  [/^(?:mysql|mariadb)/, /\n-p(.+)/],
  [/^(?:sshpass|mongo\w*|check_(?:mysql\w*|pgsql))$/, /(?:^-p\n|\n-p)(.+)/],
  [/^(?:redis|valkey)-cli$/, /^-a\n(.+)/],
  [/^ldap[a-z]+$/, /(?:^-w\n|\n-w)(.+)/],
  [/^curl$/, /(?:^(?:-[a-zA-Z]*[uU]|--(?:proxy-)?user)\n|\n-[uU])[^:]*:(.+)/],
  [/^check_(?:http|curl)$/, /^-[ab]\n[^:]*:(.+)/],
  // After `sshpass`, their `-p` is a port.
  [/^(?:ssh|scp|sftp)$/],
];

/**
 * Returns the password in `args[at]`, if a program takes it at that place. The program may follow another one,
 * such as `sudo` or `docker exec`.
 */
export function passwordAt(args: readonly string[], at: number): string | undefined {
  const pair = `${args[at - 1]}\n${args[at]}`;
  if (!passwordPlaces.some(([, place]) => place?.test(pair))) return undefined;
  for (const arg of args.slice(0, at).reverse()) {
    const known = passwordPlaces.find(([program]) => program.test(arg.slice(arg.lastIndexOf('/') + 1)));
    if (known !== undefined) return known[1]?.exec(pair)?.[1];
  }
  return undefined;
}

/** Whether the name of a header, variable, option, field or setting says that its value is a secret. */
export function isSecretName(name: string): boolean {
  const words = (name.match(/[A-Z]?[a-z]+|[A-Z]+(?![a-z])/g) ?? []).join(' ').toLowerCase();
  return secretEnding.test(words) || (secretWord.test(words) && !aboutSecret.test(words));
}

/** Whether this header is public whatever its value, such as `User-Agent`. */
export function isPublicHeader(name: string): boolean {
  return publicHeader.test(name) && !isSecretName(name);
}

/**
 * Place and name decide first, and then the form of the value. A reference such as `${file:…}` is public. What
 * it stands for is always secret, and the agent that reads it hides it.
 */
export function secrecyOf(value: string, place: Place, name = ''): Secrecy {
  const text = value.replaceAll(references, '').replaceAll(hidden, '');
  if (text === '' || (text !== value && /^(?:Basic|Bearer) $/.test(text))) return 'public';
  if (place === 'credential' || /^(?:Basic|Bearer) \S+$/.test(text)) return 'secret';
  const isOfProgram = place === 'argument' || place === 'variable';
  if (place === 'path') {
    if (beforeToken.test(name) && !usualAction.test(text)) return 'secret';
  } else if (isSecretName(name)) {
    // `--no-password` has no value, and `token lookup` may be a command.
    const mayBeOption = place === 'argument' && (option.test(text) || !name.startsWith('-'));
    // `--key` may name a file, and a shell keeps its folder in `PWD`.
    const isKeyOption = place === 'argument' && !/pass|pin|pw/i.test(name) && !looksGenerated(text);
    const mayBeFile = (isKeyOption || /^(?:OLD)?PWD$/.test(name)) && filePath.test(text);
    return mayBeOption || mayBeFile || flag.test(text) ? 'doubtful' : 'secret';
  }
  if (place === 'header' && isPublicHeader(name)) return 'public';
  if (place !== 'path' && (address.test(text) || hostName.test(text))) return 'public';
  if (looksGenerated(text)) {
    // The output of a program must still show its limits and files, and the words of its command.
    const isAboutWork = isOfProgram && (/^[\d.:,@~%-]+$/.test(text) || filePath.test(text));
    return isAboutWork || /\s/.test(text) ? 'doubtful' : 'secret';
  }
  if (numbers.test(text)) return 'public';
  if (place === 'argument') return isPlainArgument(text, name) ? 'public' : 'doubtful';
  return place === 'text' || mayHoldPassword(text, place) ? 'doubtful' : 'public';
}

function isPlainArgument(text: string, name: string): boolean {
  if (option.test(text) || filePath.test(text)) return true;
  if (hostOption.test(name) && /^[a-z][a-z\d.-]*(?::\d{1,5})?$/i.test(text)) return true;
  return numbers.test(optionWithValue.exec(text)?.[1] ?? '');
}

/** Finds `password=x` or `ann:x@db` within a text. A header or a variable may also be just `ann:x`. */
function mayHoldPassword(text: string, place: Place): boolean {
  if (place === 'path') return false;
  if (/:[^\s/:@]{1,256}@/.test(text)) return true;
  if (place !== 'field' && /^[\w.@-]+:[^\d\s/]\S*$/.test(text)) return true;
  return pairsIn(text).some(([name]) => isSecretName(name));
}

/** Returns each `name=value`, `name: value`, `<name>value` and `--name value` in a text of unknown form. */
export function pairsIn(text: string): Array<[name: string, value: string]> {
  const pairs =
    /(?<![\w$-])(?=(-[\w-]+(?= )|[\w-]+(?=\\?["']? ?[=:>]))\\?["']? ?[=:>]? ?(?:\\?"([^"\\]*)|'([^']*)|((?:Basic |Bearer |Token )?[^\s"'&;,<]*)))/g;
  return Array.from(text.matchAll(pairs), (found) => [found[1]!, found[2] ?? found[3] ?? found[4]!]);
}
