/** Limits and rules of the key/value store that agents need too. The schemas are in `rpc/kv.ts` and `rpc/sessions.ts`. */

/** Of a value, and of the JSON of a transaction. Consul's default, and the size of Terraform's chunks. */
export const kvBytesMax = 512 * 1024;
/** Of a transaction, as in Consul 1.8. */
export const operationsMax = 64;
/** Default of `limits.kv_max_store_size`. */
export const storeBytesDefault = 256 * 1024 * 1024;

const writeVerbs: ReadonlySet<string> = new Set([
  ...['set', 'cas', 'lock', 'unlock', 'delete', 'delete-cas', 'delete-tree'],
]);

export function isWrite({ verb }: { readonly verb: string }): boolean {
  return writeVerbs.has(verb);
}

export const markRule = 'a name must not begin with a byte order mark (U+FEFF)';

/**
 * `decode` drops that mark from a string of more than 64 bytes. So the Raft log would have another name than the one whose rule was
 * checked, and a snapshot another one again.
 */
export function hasNoMark(name: string): boolean {
  return !name.startsWith('\ufeff');
}

export const urlRule = 'a key must not have "//", and must not be "." or ".."';

/** Otherwise its URL leads to another key, or to all keys. */
export function fitsUrl(key: string): boolean {
  return !`/${key}`.includes('//') && key !== '.' && key !== '..';
}

/** As in Consul's commands and watches, a slash at the beginning is not part of a key. */
export function withoutLeadingSlash(text: string): string {
  return text.replace(/^\//, '');
}
