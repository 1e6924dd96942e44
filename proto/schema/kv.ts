/**
 * Limits and rules of the key/value store that agents need too. The schemas are in `rpc/kv.ts` and
 * `rpc/sessions.ts`.
 */

/**
 * Maximum size in bytes of a value, and of the JSON of a transaction. This is Consul's default, and also the
 * size of Terraform's state chunks.
 */
export const kvBytesMax = 512 * 1024;
/** Maximum number of operations in one transaction, as in Consul since 1.14. */
export const operationsMax = 128;
/** Operations in the transactions of our own commands, which also write to older versions of Consul. */
export const batchOperationsMax = 64;
/** Default of `limits.kv_max_store_size`. */
export const storeBytesDefault = 128 * 1024 * 1024;

const writeVerbs: ReadonlySet<string> = new Set([
  ...['set', 'cas', 'lock', 'unlock', 'delete', 'delete-cas', 'delete-tree'],
]);

export function isWrite({ verb }: { readonly verb: string }): boolean {
  return writeVerbs.has(verb);
}

export const urlRule = 'a key must not have "//", and must not be "." or ".."';

/**
 * Whether a key can be addressed by a URL. If a key contains `//`, or is `.` or `..`, its URL would be
 * normalized to that of a different key or of all keys.
 */
export function fitsUrl(key: string): boolean {
  return !`/${key}`.includes('//') && key !== '.' && key !== '..';
}

/** Removes a leading slash from a key, as Consul's commands and watches do. */
export function withoutLeadingSlash(text: string): string {
  return text.replace(/^\//, '');
}
