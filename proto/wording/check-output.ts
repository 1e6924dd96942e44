/**
 * Rewords the output of a check for people, with the cause first. The stored output keeps Consul's form,
 * because programs read it. Only wording depends on this file, and an output of unknown form stays as it is.
 */
import { bodyExcerpt } from '../text/body-excerpt.ts';
import { endOf } from '../text/shorten.ts';
import { durationText, parseDuration } from '../time/duration.ts';

export interface ReadableOutput {
  /** One line, such as `502 Bad Gateway` or `connection refused`. */
  readonly cause: string;
  /** The further lines, such as the URL, or the rest of a script's output. */
  readonly details: readonly string[];
  /** Up to 200 characters of a response, without HTML tags, if they may explain a failure. */
  readonly body?: string;
  /**
   * Whether a failure with this output means that the answer is missing or wrong. That is not so for a slow
   * answer, a certificate that expires soon, or a measured value. Only for events and results without a cause.
   */
  readonly meansDown?: boolean;
}

export const statusLine =
  /HTTP ([A-Z]+ \S{1,2048}): (\d{3}) (.{0,100}?) ?(?:\((redirected to \S{1,300})\) )?Output: ?/;
/** Go's form of a request without a response: `Get "https://shop/": reason`. */
const requestError = /^([A-Z][a-z]+) "(https?:[^"]+)": (.+)/;
const networkResult =
  /^((?:TLS|SNMP) \S+:\d+|(?:ICMP|DNS [A-Z]+|(?:TCP|UDP) connect|gRPC check|(?:dial|read|write) (?:tcp|udp|unix)) \S+|dial (?:tcp|udp)): (.+)/;
/** The line that the servers add to the output of a target. */
const agentsLine = /\n(\d+ of \d+ agents?: .*)$/;
/** Sentences of rollcall after which the output of a check follows. */
const introduction = /^(?:Before: |Aliased check ".*?" failing: |The agents disagree .*\n)+/;
/** The first line of the warning about a tie, which ends with the status that each agent reports. */
const tieLine = /^The agents disagree about the check .*?, so it keeps its status: .*\.$/m;
const tieAdvice =
  'If only some hosts are meant to check it, name them in "Check from these hosts" on the web page, or in from.select.';
/** The failed assertions and the results that say that the answer itself was right. */
const rightAnswer =
  /^(?:the response took |response after |the certificate .*is valid for |\d+ of the last \d+ runs failed)/;
/** Follows the names of the credentials that a redirect has left out. */
export const notSentText = 'not sent after the redirect: check the new URL';
const logLengthMax = 200;
/** The output of a check with a pattern that matches nothing, such as the bonds of most hosts. */
export const nothingFound = /^Watching 0 (\w+)$/;

/**
 * Returns the short cause, such as `502 Bad Gateway`. The output has no response time, so pass `responseMs`
 * to get `200 OK in 54 ms`.
 */
export function causeOf(output: string, responseMs?: number | null): string {
  const { cause } = readOutput(output);
  const isStatus = /^\d{3}[^,]*$/.test(cause) && statusLine.test(output);
  return isStatus && responseMs != null ? `${cause} in ${Math.round(responseMs)} ms` : cause;
}

/** Returns the cause for a title. That of a systemd unit is among the states that its check reports. */
export function shortCause(output: string, isOfUnit: boolean): string {
  const { cause } = readOutput(output);
  const [, states, note] = (isOfUnit && /^Unit \S+: (\w+ \(.*?)(?:; (.*?))?(?:\. |$)/.exec(cause)) || [];
  // Advice, which follows in parentheses or after a colon, is left to the text.
  if (states === undefined)
    return cause.replace(/ \([^()]{25,}\)$|(?<=^no response): .*|: check the new URL$/, '');
  const [, result, exit] = /, result: ([\w-]+)(?: \((.*)\))?/.exec(states) ?? [];
  const reason = note?.replace(/^it was restarted (\d+ times) after a failure within/, 'crashed $1 in');
  return reason ?? exit ?? result ?? states;
}

/** Returns the cause and the further lines. Only a failure shows a part of the body of a response. */
export function outputText(output: string, isFailure = true): string {
  const { cause, details, body } = readOutput(output);
  return [cause, ...(isFailure && body ? [`Response: ${body}`] : []), ...details].join('\n');
}

/** Returns how many characters at the start of a network check's output hold its cause; otherwise 0. */
export function causeLength(output: string): number {
  const found = statusLine.exec(output) ?? requestError.exec(output) ?? networkResult.exec(output);
  return found === null ? 0 : found.index + found[0].length;
}

/** Returns the first line of an output as it is, or the line with the status if a response is an error. */
export function causeLine(output: string): string {
  const lines = output.trim().split('\n');
  const response = readOutput(output);
  const isError = response.meansDown && /^[45]/.test(response.cause) && !output.startsWith('status is ');
  return (isError && lines.find((line) => statusLine.test(line))) || lines[0]!;
}

// biome-ignore lint/suspicious/noControlCharactersInRegex: A colour code begins with the escape character.
const colourCode = /\u001b\[[\d;:]*[mK]|\u001b\(B/g;

/** Removes the codes with which a script colours its output in a terminal. */
export const withoutColours = (output: string): string => output.replace(colourCode, '');

export function readOutput(output: string): ReadableOutput {
  const text = withoutColours(output).trim();
  const intro = introduction.exec(text)?.[0] ?? '';
  const agents = agentsLine.exec(text);
  const own = text.slice(intro.length, agents?.index);
  const read = readResponse(own) ?? readNetworkResult(own) ?? readOther(own);
  const [cause = '', ...more] = `${intro}${read.cause}`.split('\n');
  if (tieLine.test(intro)) more.push(tieAdvice);
  // The vote of a single agent only repeats the status.
  const votes = agents?.slice(1).filter((line) => !line.startsWith('1 of 1 ')) ?? [];
  return { ...read, cause, details: [...more, ...read.details, ...votes] };
}

/** Reads the output of an HTTP check: a line for each failed assertion, the status, and the body. */
function readResponse(text: string): ReadableOutput | null {
  const found = statusLine.exec(text);
  if (found === null) return null;
  const [line, asked = '', code = '', reason = '', redirect] = found;
  const request = redirect === undefined ? asked : `${asked}, ${redirect}`;
  const status = `${code} ${reason}`.trim();
  const failures = text.slice(0, found.index).split('\n');
  // The line may begin with other text, such as `Last output: `.
  const start = `${failures.pop()}${status}`;
  const isSuccess = code.startsWith('2');
  // A flapping check can have the output of a run that passed.
  if (isSuccess && failures.length === 0) return { cause: start, details: [request] };
  const body = bodyExcerpt(text.slice(found.index + line.length), [status, reason]);
  const expected = /^status is \d+(, expected .*)/.exec(failures[0] ?? '')?.[1];
  // An error page fails the other assertions too, which tells nothing new.
  if (failures.length === 0 || expected !== undefined || Number(code) >= 500) {
    const cause = Number(code) < 400 ? `${start}${expected ?? ''}` : start;
    // The error may be only the answer to a request without credentials.
    const withheld = failures.filter((failure) => failure.includes(notSentText));
    return { cause, details: [...withheld, request], body, meansDown: true };
  }
  const [first, ...others] = failures.map(withoutQuotedHtml).map(plainBodyError);
  const meansDown = !failures.every((failure) => rightAnswer.test(failure));
  const isQuoted = failures.some((failure) => failure.includes(', expected '));
  return {
    cause: isSuccess && !meansDown ? first! : `${start}, ${isSuccess ? 'but' : 'and'} ${first}`,
    details: [...others, request],
    body: meansDown && !isQuoted ? body : '',
    meansDown,
  };
}

function plainBodyError(failure: string): string {
  return failure
    .replace(
      /(?<=^the body is incomplete: )context deadline .*/,
      'the rest did not arrive before the timeout',
    )
    .replace(/(?<=^the body is incomplete: )unexpected EOF/, 'the server broke it off');
}

/** An assertion on the whole body quotes that body as a JSON string. */
function withoutQuotedHtml(failure: string): string {
  return failure.replace(
    /\bbody is "(.{0,200})["…], expected /,
    (_, body: string) => `body is "${bodyExcerpt(body.replace(/\\[nrt]/g, ' '))}", expected `,
  );
}

/** Replaces the wording that Go and Node.js have for network errors. Details may follow in a second line. */
export function plainNetworkResult(result: string): string {
  return result
    .replace(/^(?:(?:dial|read|write) (?:tcp|udp|unix)(?: \S+)?: )?(?:connect: )?/, '')
    .replace(/^lookup (\S+?)(?: on \S+)?: no such host/, 'the name $1 was not found')
    .replace(/^(?:i\/o timeout|context deadline exceeded \(.*headers\))/, 'no response before the timeout')
    .replace(/^tls: failed to verify certificate: /, '')
    .replace(/; if the root CA is installed locally, .*--use-system-ca/, '')
    .replace(
      /^Hostname\/IP does not match certificate's altnames: (?:Host|IP): (\S+?)\.? is not /,
      'the certificate is not for $1\n$1 is not ',
    )
    .replace(/^lookup \S+ on (\S+): /, 'name server $1: ')
    .replace(/^http: server gave HTTP response .*/, 'the port has no TLS: use http://')
    .replace(/^EOF \((.*?): (if .*)\)$/, '$1 ($2)')
    .replace(/^EOF \((.*)\)$/, '$1')
    .replace(/^Success$/, 'connected');
}

/** Puts the result before the address. */
function readNetworkResult(text: string): ReadableOutput | null {
  const request = requestError.exec(text);
  const [address, result] = request
    ? [`${request[1]!.toUpperCase()} ${request[2]}`, request[3]]
    : (networkResult.exec(text)?.slice(1) ?? []);
  if (address === undefined || result === undefined) return null;
  const cause = plainNetworkResult(result);
  const isValue = /^SNMP/.test(address) ? !cause.startsWith('no response') : /^DNS.*; missing: /.test(text);
  const isCertificate = address.startsWith('TLS') && /certificate/.test(result);
  const place = address.replace(/^(?:dial|read|write) (\w+)/, (_, network: string) => network.toUpperCase());
  // ping repeats its error for each packet.
  if (address.startsWith('ICMP') && cause === 'no response') {
    const error = /^(?:From .*? icmp_seq=\d+|\d+ bytes from .*?:(?! (?:icmp_)?seq=)|ping:) (.+)/m.exec(
      text,
    )?.[1];
    // A name can have several addresses, of which ping tries only one.
    const tried = /^PING .*?\(([\da-f]*[.:][\da-f.:]*(?:%[^)]+)?)\)/m.exec(text)?.[1];
    const from = tried === undefined || address === `ICMP ${tried}` ? '' : ` from ${tried}`;
    return {
      cause: cause + from,
      details: [error === undefined ? place : `${place}: ${error}`],
      meansDown: true,
    };
  }
  return {
    cause,
    details: [...(place.includes(' ') ? [place] : []), ...text.split('\n').slice(1)],
    meansDown: !isValue && !isCertificate && !rightAnswer.test(cause),
  };
}

function readOther(output: string): ReadableOutput {
  const text = withoutQuotedHtml(output);
  // A script or a cron job that calls curl may print a whole page.
  const pages = /<(?:!doctype html|html|head|body|h1)[\s>].*?(?:<\/html>\s*|$)/gis;
  const page = text.match(pages);
  const [first = '', ...lines] = text
    .replace(pages, '')
    .replace(/^TTL expired \(last output before timeout follows\): /, 'TTL expired\nLast report: ')
    .trim()
    .split(/\r?\n/);
  const cause = first
    .replace(/^TTL expired$/, 'No report arrived in time (TTL expired)')
    .replace(/Instances of \S+ in service discovery: (\d+) of (\d+)/, 'Healthy instances: $1 of $2')
    .replace(nothingFound, 'No $1 found')
    .replace(/(?<=^Timed out \()[\w.]+(?=\) running check)/, (timeout) => {
      const parsed = parseDuration(timeout);
      return parsed.ok ? durationText(parsed.ms, 'exact') : timeout;
    })
    // The performance data of a Nagios plugin.
    .replace(/(?<=\S) ?\| ?(?:'[^'|]+'|[^\s=|]+)=-?[\d.].*/, '');
  const details = isFailedRun(cause) ? endOfLog(lines) : lines;
  if (cause.startsWith('Nothing listens at ')) return { cause, details, meansDown: true };
  if (page === null) return { cause, details };
  return {
    cause: cause || 'The check printed a web page',
    details,
    body: bodyExcerpt(page[0]),
  };
}

/** Whether this is the output of a cron job's failed run, in which the job's log follows the first line. */
export function isFailedRun(output: string): boolean {
  return output.startsWith('The job failed');
}

/** Returns the last lines of a log, up to 200 characters, because a job usually prints its error last. */
function endOfLog(lines: readonly string[]): readonly string[] {
  const log = lines.join('\n');
  if (log.length <= logLengthMax) return lines;
  const end = endOf(log, logLengthMax - 2);
  // The first line is cut. A long one stays, because it may be the error.
  return `… ${end.replace(/^.{0,40}\n/, '')}`.split('\n');
}
