/** The format of `consul kv export`: a JSON list of `key`, `flags` and `value` in base64. */
import { messageOf } from '../../../proto/errors.ts';
import { parseUint64, quoteFlags, unquoteFlags } from '../../../proto/parse/flags-json.ts';
import { batchOperationsMax, fitsUrl, kvBytesMax, urlRule } from '../../../proto/schema/kv.ts';
import { HttpError } from '../http-api.ts';
import { Exit, exitFailed, stripControlChars } from '../terminal.ts';
import { decodeBase64, type KeyApi, keyPath, type Pair, transact } from './keys.ts';

export interface Entry {
  readonly key: string;
  readonly flags: string;
  readonly value: Buffer;
}

export function formatExport(pairs: readonly Pair[]): string {
  const entries = pairs.map(({ Key, Flags, Value }) => ({ key: Key, flags: Flags, value: Value ?? '' }));
  return `${unquoteFlags(JSON.stringify(entries, null, '\t'))}\n`;
}

/**
 * Parses and validates an export, and puts `prefix` before each key. Throws `Exit` at the first invalid
 * entry.
 */
export function parseExport(text: string, prefix: string): Entry[] {
  const invalid = (reason: string) =>
    new Exit(exitFailed, `nothing was imported: ${stripControlChars(reason)}`);
  let list: unknown;
  try {
    list = JSON.parse(quoteFlags(text));
  } catch (error) {
    const hint = /^[\w./-]+$/.test(text) ? `; write @${text} to read a file` : '';
    throw invalid(`the data is not JSON (${messageOf(error)})${hint}`);
  }
  if (!Array.isArray(list)) throw invalid('the data must be a JSON list, as `rollcall kv export` prints it');
  return list.map((item, at) => {
    // Consul ignores the case of the field names.
    const fields = Object.entries(item ?? {}).map(([name, field]) => [name.toLowerCase(), field]);
    const { key, flags: written, value: encoded, namespace } = Object.fromEntries(fields);
    if (typeof key !== 'string' || /^$|\p{Cs}/u.test(key))
      throw invalid(`entry ${at + 1}: "key" must be Unicode text that is not empty`);
    const wrong = (reason: string) => invalid(`entry ${at + 1} (${key}): ${reason}`);
    const flags = parseUint64(String(written ?? 0));
    const value = typeof encoded === 'string' || encoded === null ? decodeBase64(encoded ?? '') : null;
    if (flags === null) throw wrong('"flags" must be an unsigned 64-bit number');
    if (value === null) throw wrong('"value" must be base64');
    if (value.length > kvBytesMax) throw wrong(`the value has ${value.length} bytes (limit ${kvBytesMax})`);
    if (namespace && namespace !== 'default') throw wrong('rollcall has no namespaces');
    const entry = { key: prefix + key, flags, value };
    if (bytesOf(entry) > kvBytesMax && !fitsUrl(entry.key))
      throw wrong(`with a value of this size, ${urlRule}`);
    return entry;
  });
}

/**
 * Writes the entries to the key/value store in order, and calls `onWritten` with the number written so far.
 * If a write fails, throws an `Exit` whose message says how many entries were written.
 */
export async function importEntries(
  api: KeyApi,
  entries: readonly Entry[],
  onWritten: (count: number) => void,
): Promise<void> {
  for (let count = 0; count < entries.length;) {
    const batch = firstBatch(entries.slice(count, count + batchOperationsMax));
    await write(api, batch).catch((error) => {
      const isRefused = error instanceof HttpError && (error.status < 500 || error.status === 507);
      const rest = isRefused ? '' : ` The next ${batch.length} may have been written.`;
      const done = `Imported ${count} of ${entries.length} keys, those before ${stripControlChars(batch[0]!.key)}.`;
      throw new Exit(exitFailed, `${messageOf(error)}\n${done}${rest} The import can be repeated.`);
    });
    count += batch.length;
    onWritten(count);
  }
}

/** Returns an upper bound for the size of an entry's operation in a transaction's JSON. */
function bytesOf({ key, value }: Entry): number {
  return 100 + Buffer.byteLength(JSON.stringify(key)) + (value.length * 4) / 3;
}

/** Returns the leading entries that fit into one transaction, and always at least one entry. */
function firstBatch(entries: readonly Entry[]): readonly Entry[] {
  let bytes = 0;
  const end = entries.findIndex((entry) => {
    bytes += bytesOf(entry);
    return bytes > kvBytesMax;
  });
  return end === -1 ? entries : entries.slice(0, Math.max(1, end));
}

async function write(api: KeyApi, batch: readonly Entry[]): Promise<void> {
  const { key, flags, value } = batch[0]!;
  // The largest values do not fit into a transaction once they are in base64, so write such a value with a
  // plain PUT.
  if (bytesOf(batch[0]!) > kvBytesMax) return void (await api.put(keyPath(key), { flags }, value));
  const { refusal } = await transact(
    api,
    batch.map((each) => ({
      Verb: 'set',
      Key: each.key,
      Flags: each.flags,
      Value: each.value.toString('base64'),
    })),
  );
  if (refusal !== '') throw new HttpError(409, refusal);
}
