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
