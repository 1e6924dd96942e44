/** What the conversions of Kuma's monitors, notifications and status page have in common. */
import { isRecord } from '../../../proto/encoding/type-guards.ts';
import { tryParseJson } from '../../../proto/parse/try-parse-json.ts';
import { referencesIn } from '../../../proto/schema/applied-rights.ts';
import { replaceControlChars } from '../../../proto/text/control-chars.ts';
import { formatDuration } from '../../../proto/time/duration.ts';

export type Keys = Record<string, unknown>;

/** Records how the result differs from Kuma. The text gives the reason and a next step, and quotes no secret. */
export type Note = (text: string) => void;

/** Something cannot be converted. The message gives the reason and a next step, and quotes no secret. */
export class Unconvertible extends Error {}

export interface Converted {
  /** The name in Kuma. */
  readonly title: string;
  /** The name in rollcall. */
  readonly name: string;
  /** The definition, or null if it is left out. The only note then says why. */
  readonly keys: Keys | null;
  readonly notes: string[];
}

/**
 * Runs the conversion of one monitor or notification, and removes the keys that it has left undefined.
 * `findError` returns why `rollcall apply` would refuse the result.
 */
export function tryConvert(
  convert: (note: Note) => Keys,
  findError: (keys: Keys) => string | null,
): Pick<Converted, 'keys' | 'notes'> {
  const notes: string[] = [];
  try {
    const json = JSON.stringify(convert((text) => notes.push(text)));
    const keys: Keys = JSON.parse(json);
    const error =
      referencesIn(json).length > 0
        ? 'a text in them would be read as a reference to a file or variable'
        : findError(keys);
    if ([keys, ...((keys.checks ?? []) as Keys[])].flatMap(hostsIn).some(mayBeDockerName))
      notes.push(
        'If its host name exists only inside Docker, rollcall cannot resolve it. Publish the port, and use the address of the Docker host.',
      );
    if (error === null) return { keys, notes };
    return { keys: null, notes: [`rollcall cannot use its settings: ${error}. Add it by hand.`] };
  } catch (error) {
    if (!(error instanceof Unconvertible)) throw error;
    return { keys: null, notes: [error.message] };
  }
}

/** Returns the hosts to which a check or a receiver connects. */
function hostsIn({ http, tcp, tls, icmp, snmp, dns_server, proxy, server, url }: Keys): string[] {
  // A mail receiver has no address in `tls`. In other URLs of Apprise, a token stands in place of the host.
  const serverUrl = /^(http|gotify|signal|matrix)s?:/.test(String(url)) && url;
  return [http, tcp, server ?? tls, icmp, snmp, dns_server, proxy, serverUrl]
    .filter((address) => typeof address === 'string')
    .map((address) => (address.includes('://') ? address : `tcp://${address}`))
    .flatMap((address) => (URL.canParse(address) ? new URL(address).hostname : []));
}

/** Whether the name may resolve only in the Docker network of Kuma, such as `redis`. */
function mayBeDockerName(host: string): boolean {
  return /^(?!localhost$)[\w-]+$|\.docker\.internal$/.test(host);
}

/** Shortens a text that only people read, and puts a space into `${`, so that the text is no reference. */
export function freeText(text: string, lengthMax: number): string {
  const plain = text.replaceAll('${', '$ {').trim();
  return plain.length <= lengthMax ? plain : `${plain.slice(0, lengthMax - 1).replace(/\p{Cs}$/u, '')}…`;
}

/** Like `freeText`, for a text that must be one line. */
export function line(text: string, lengthMax = 200): string {
  return freeText(
    replaceControlChars(text, () => ' '),
    lengthMax,
  );
}

/** Returns `5m` for 300 seconds. */
export function duration(seconds: number): string {
  return formatDuration(Math.round(seconds * 1_000)).replace(/(?<=[hm])0[ms]/g, '');
}

export function listOf(json: string): unknown[] {
  const list = tryParseJson(json);
  return Array.isArray(list) ? list : [];
}

/** Parses HTTP headers, which Kuma stores as JSON. Their values may be numbers. */
export function headersOf(json: string): Record<string, string> {
  const headers = tryParseJson(json.trim() || '{}');
  if (!isRecord(headers))
    throw new Unconvertible('Its headers are not a JSON object. Correct them in Kuma, and convert again.');
  const entries = Object.entries(headers).filter(([, value]) => value !== null);
  return Object.fromEntries(entries.map(([name, value]) => [name, String(value)]));
}

export function basicAuth(user: string, password: string): string {
  return `Basic ${Buffer.from(`${user}:${password}`).toString('base64')}`;
}

export function urlOf(text: string): URL {
  if (URL.canParse(text)) return new URL(text);
  throw new Unconvertible('rollcall cannot read its address. Add it by hand.');
}
