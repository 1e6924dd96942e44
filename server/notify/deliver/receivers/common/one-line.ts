/** Shortens text from outside, such as responses and program output, for display in messages. */
import { withoutMiddle } from '../../../../../proto/text/shorten.ts';

/**
 * Returns the beginning of a response or of program output as one line, without control characters and
 * repeated spaces.
 */
export function oneLine(text: string, charsMax = 200): string {
  const plain = text
    .slice(0, 16_384)
    .replace(/[\p{Cc}\p{Zl}\p{Zp}\s]+/gu, ' ')
    .trim();
  return truncated(plain, charsMax);
}

/**
 * Shortens a response to one line like `oneLine`, but first removes the markup if the response is an HTML
 * page.
 */
export function oneLineOfPage(text: string): string {
  if (!text.trimStart().startsWith('<')) return oneLine(text);
  const body = text.slice(0, 16_384).replace(/<(style|script|head)\b[\s\S]*?<\/\1>/gi, ' ');
  return oneLine(body.replace(/<[^>]*>/g, ' '));
}

/** Cuts the text to at most `charsMax` characters, without splitting a surrogate pair. */
export function truncated(text: string, charsMax: number): string {
  if (text.length <= charsMax) return text;
  return `${text.slice(0, charsMax - 1).replace(/[\ud800-\udbff]$/, '')}…`;
}

/** Removes the middle of the text, so that it has at most `bytesMax` bytes of UTF-8. */
export function truncatedBytes(text: string, bytesMax: number): string {
  return withoutMiddle(text, bytesMax, (part) => Buffer.byteLength(part));
}
