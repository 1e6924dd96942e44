/**
 * Throws a `TypeError` for an unknown option. A program in plain JavaScript would otherwise run without its
 * filter or its token, and nothing would say so.
 */
export function requireKnownOptions(method: string, options: object, known: readonly string[]): void {
  const unknown = Object.keys(options).find((name) => !known.includes(name));
  if (unknown === undefined) return;
  const start = (name: string) => name.toLowerCase().slice(0, 3);
  const similar = known.find((name) => start(name) === start(unknown));
  const advice = similar ? `Did you mean "${similar}"?` : `Its options are ${known.join(', ')}.`;
  throw new TypeError(`${method}() has no option "${unknown}". ${advice}`);
}
