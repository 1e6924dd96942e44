/** Converts the bytes of an HTTP response to the text that a browser would show. */
import { isUtf8 } from 'node:buffer';
import type { HttpResponse } from '../../proto/runtime/check-host.ts';
import { textOf } from '../output-buffer.ts';

/** Number of bytes at the start of a page in which HTML and XML have to declare their charset. */
const declarationBytesMax = 1_024;

/**
 * Decodes the body, or the part of it in `bytes`. The charset is that of the byte order mark, of the
 * Content-Type header, or of the page's own declaration, in this order. Without a known charset, the body is
 * read as UTF-8.
 */
export function bodyText(response: HttpResponse, bytes = response.body): string {
  const charset = charsetOf(response);
  if (charset === undefined || /^utf-?8$/i.test(charset)) return textOf(bytes);
  try {
    // Without `stream`, Node.js 20 decodes windows-1252 as ISO-8859-1, and so loses characters such as the
    // euro sign.
    return new TextDecoder(charset).decode(bytes, { stream: true });
  } catch {
    return textOf(bytes);
  }
}

function charsetOf({ headers, body }: HttpResponse): string | undefined {
  if (body[0] === 0xef && body[1] === 0xbb && body[2] === 0xbf) return 'utf-8';
  if (body[0] === 0xff && body[1] === 0xfe) return 'utf-16le';
  if (body[0] === 0xfe && body[1] === 0xff) return 'utf-16be';
  const type = headers['content-type'] ?? '';
  const inHeader = /;\s*charset\s*=\s*["']?([\w.:-]+)/i.exec(type)?.[1];
  // Ignore the declared charset of JSON that is valid UTF-8. The JSON standard requires UTF-8, and some
  // servers add their default charset to every content type.
  if (/json/i.test(type) && isUtf8(body) && !body.includes(0)) return 'utf-8';
  if (inHeader !== undefined || !/^$|html|xml/i.test(type)) return inHeader;
  const start = textOf(body.subarray(0, declarationBytesMax)).replace(/<!--.*?-->/gs, '');
  const inPage = /<(?:meta\s[^>]*?charset|\?xml\s[^>]*?encoding)\s*=\s*["']?([\w.:-]+)/i.exec(start)?.[1];
  // If the page declares UTF-16, use UTF-8, as browsers do. The declaration was just read as ASCII, which
  // would be impossible in real UTF-16.
  return /^utf-16/i.test(inPage ?? '') ? 'utf-8' : inPage;
}

/** Decodes a header value, which has one character for each byte, as UTF-8 if it is valid UTF-8. */
export function headerText(value: string): string {
  const bytes = Buffer.from(value, 'latin1');
  return isUtf8(bytes) ? bytes.toString() : value;
}
