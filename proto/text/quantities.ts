/** A number with its unit, because the unit changes with the number: `2 more days`, `47 more hours`, `2 h 3 min`. */
const quantity =
  /-?\d[\d.]*(?: ?(?:more )?(?:[KMGTP]iB|B|ms|min|[smhd]|(?:day|hour|minute|second)s?)(?![a-z])(?: (?=\d+ (?:h|min|s)\b))?)?/g;

export function withoutQuantities(text: string): string {
  return text.replaceAll(quantity, '');
}
