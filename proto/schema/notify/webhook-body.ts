/** `body` of a webhook: a template whose values are escaped for the content type. */
import { findInvalidPlaceholder, replacePlaceholders } from '../../parse/placeholders.ts';
import { tryParseJson } from '../../parse/try-parse-json.ts';
import { labelPrefix, notificationPlaceholders } from './placeholders.ts';

/** The template for a webhook's request body: either text, or a map that is sent as JSON. */
export type BodyTemplate = string | Readonly<Record<string, unknown>>;
export type BodyFormat = 'json' | 'form' | 'markup' | 'text';

const names = ['title', 'text', 'key', ...notificationPlaceholders, labelPrefix];

/**
 * Returns the format of the body according to the Content-Type header, or `json` if there is no such header.
 */
export function bodyFormatOf(headers: Readonly<Record<string, string>> = {}): BodyFormat {
  const type = Object.entries(headers).find(([name]) => name.toLowerCase() === 'content-type')?.[1];
  if (type === undefined || /json/i.test(type)) return 'json';
  if (/x-www-form-urlencoded/i.test(type)) return 'form';
  return /xml|html/i.test(type) ? 'markup' : 'text';
}

export function templateText(body: BodyTemplate): string {
  return typeof body === 'string' ? body : JSON.stringify(body);
}

/** Returns an error message if the body template is invalid, and otherwise null. */
export function findBodyError(body: BodyTemplate, format: BodyFormat): string | null {
  const text = templateText(body);
  const invalid = findInvalidPlaceholder(text, names);
  if (invalid !== null) return invalid;
  if (format !== 'json')
    return typeof body === 'string' ? null : 'must be a text, because Content-Type is not JSON';
  const sample = replacePlaceholders(text, (name) => (name === 'total' ? '1' : 'x'));
  return tryParseJson(sample)
    ? null
    : 'is not valid JSON: put placeholders inside double quotes, or set Content-Type in headers';
}
