/**
 * The same as `{ ...base, ...added }`, for objects that are stored or made often. In Node.js 20, a literal that begins with a spread and
 * adds a key gives each result its own hidden class. Such objects are many times slower to read, and their classes fill the old
 * generation of the heap. Node.js 24 does not need this. Not for keys that users choose: `__proto__` would be assigned.
 */
export function withKeys<Base extends object, const Added extends object>(
  base: Base,
  added: Added,
): Base & Added {
  return Object.assign({}, base, added);
}
