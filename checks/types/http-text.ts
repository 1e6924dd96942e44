/** Converts the bytes of an HTTP response to the text that a browser would show. */
import { isUtf8 } from 'node:buffer';
import { legacyHookDecode } from '@exodus/bytes/encoding.js';
import { parse } from 'content-type';
import { getEncoding } from 'encoding-sniffer/sniffer';
import type { HttpResponse } from '../../proto/runtime/check-host.ts';

/**
 * Decodes the body, or the part of it in `bytes`. The charset is that of the byte order mark, of the
 * Content-Type header, or of the page's own declaration, in this order. Without a known charset, the body is
 * read as UTF-8.
 */
export function bodyText({ headers, body }: HttpResponse, bytes = body): string {
  const { type, parameters } = parse(headers['content-type'] ?? '');
  // The JSON standard requires UTF-8, and some servers add their default charset to every content type.
  const isUtf8Json = type.includes('json') && isUtf8(body) && !body.includes(0);
  const transportLayerEncodingLabel = isUtf8Json ? 'utf-8' : (parameters.charset ?? '');
  // `TextDecoder` of Node.js lacks some charsets.
  return legacyHookDecode(
    bytes,
    getEncoding(body, { transportLayerEncodingLabel, defaultEncoding: 'utf-8' }),
  );
}

/** Decodes a header value, which has one character for each byte, as UTF-8 if it is valid UTF-8. */
export function headerText(value: string): string {
  const bytes = Buffer.from(value, 'latin1');
  return isUtf8(bytes) ? bytes.toString() : value;
}
