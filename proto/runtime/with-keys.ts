/**
 * A faster `{ ...base, ...added }` for objects that are stored or created often. In Node.js 20, V8 creates a
 * new hidden class for every object from a literal that begins with a spread and adds a key. Such objects are
 * many times slower to read, and their hidden classes fill the old generation of the heap. Node.js 24 does
 * not have this problem. Do not use this function with user-chosen keys, because a key `__proto__` would set
 * the prototype.
 */
export function withKeys<Base extends object, const Added extends object>(
  base: Base,
  added: Added,
): Base & Added {
  return Object.assign({}, base, added);
}
