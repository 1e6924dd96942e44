/** Judges an HTTP check whose last request went without some of its credentials, because of a redirect. */
import type { Redirect } from '../../proto/runtime/check-host.ts';
import type { HttpAssertion } from '../../proto/schema/definitions/http-assertion.ts';
import { notSentText } from '../../proto/wording/check-output.ts';
import { compareMissing } from './http-assertion.ts';

/** Returns a sentence for the output, or '' if nothing was withheld. */
export function withheldText({ withheld }: Pick<Redirect, 'withheld'>): string {
  if (withheld.length === 0) return '';
  const verb = withheld.length === 1 ? 'was' : 'were';
  return `${withheld.join(' and ')} ${verb} ${notSentText}`;
}

/**
 * Whether a good status may come from a login page, and so proves nothing. A login page would fail an assertion
 * that requires some content, but not one that only forbids some.
 */
export function mayBeLoginPage(
  { withheld, isTrusted }: Pick<Redirect, 'withheld' | 'isTrusted'>,
  assertion: HttpAssertion | null,
): boolean {
  return withheld.length > 0 && !isTrusted && !(assertion !== null && requiresContent(assertion));
}

function requiresContent({
  bodyContains,
  bodyIsOneOf,
  bodyPatterns,
  bodyExpressions,
  json,
}: HttpAssertion): boolean {
  return (
    (bodyExpressions?.wanted.length ?? 0) > 0 ||
    bodyContains.some((text) => text.trim() !== '') ||
    bodyIsOneOf.length > 0 ||
    bodyPatterns.some((pattern) => /[^*\s]/.test(pattern)) ||
    json.some((expected) => compareMissing(expected) !== null)
  );
}
