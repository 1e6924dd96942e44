/** Turns the body of an HTTP response into one short line without HTML. */
import { decodeHTML } from 'entities/decode';
import { beginningOf, withoutEnd } from './shorten.ts';

const excerptLengthMax = 200;
const readLengthMax = 16_384;

// A stored body is usually cut, so each of these may end with the text.
const invisible = /<!--.*?(?:-->|$)|<(script|style|svg)\b.*?(?:<\/\1\s*>|$)/gis;
const tag = /<[a-z!?/](?:="[^"<]*"|[^>])*(?:>|$)|<$/gi;
/** The line with which a web server signs its error pages, such as `nginx/1.22.1`. */
const signature = /^(?:nginx|openresty|cloudflare|Apache)(?:\/[\d.]+)?(?: \(\w+\))?(?: Server at .*)?$/;

/**
 * Returns up to 200 characters of the text that a browser would show, or '' for binary data. Elements that
 * repeat an earlier one or a text in `known` are left out, as the heading `502 Bad Gateway` of an error page.
 * The result is plain text, which still has to be escaped for HTML.
 */
export function bodyExcerpt(body: string, known: readonly string[] = []): string {
  if (body.includes('\0')) return '';
  const parts = beginningOf(body, readLengthMax)
    .replace(invisible, ' ')
    .split(tag)
    .map((part) => decodeHTML(part).replace(/\s+/g, ' ').trim())
    .filter((part) => part !== '' && !known.includes(part) && !signature.test(part));
  return withoutEnd([...new Set(parts)].join(' '), excerptLengthMax);
}
