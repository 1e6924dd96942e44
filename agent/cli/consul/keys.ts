import { batchOperationsMax } from '../../../proto/schema/kv.ts';
import type { Api } from '../http-api.ts';
import { importEntries } from '../kv/export-file.ts';
import { type Pair, readKeys, transact } from '../kv/keys.ts';
import { Exit, exitFailed, type Io } from '../terminal.ts';
import type { Clusters } from './clusters.ts';

/**
 * Reads the keys with a prefix from two clusters. A key that is locked in either cluster is only in `locked`:
 * its value describes the holder, and a session cannot be copied.
 */
export async function readBoth(apis: readonly [Api, Api], prefix: string) {
  const lists = await Promise.all(apis.map((api) => readKeys(api, prefix, { recurse: '' })));
  const locked = lists.map((pairs) => new Set(pairs.filter(({ Session }) => Session).map(({ Key }) => Key)));
  const isFree = ({ Key }: Pair) => !locked.some((keys) => keys.has(Key));
  const [first, second] = lists.map((pairs) => new Map(pairs.filter(isFree).map((pair) => [pair.Key, pair])));
  const lockedText = locked.flatMap((keys) => [...keys]).join(', ');
  const note = lockedText && `Locked, and therefore left out: ${lockedText}\n`;
  return {
    first: first!,
    second: second!,
    note,
    lockedTwice: [...locked[0]!].filter((key) => locked[1]!.has(key)),
  };
}

/** Writes the keys with a prefix that differ, so that a repeated copy wakes no reader of the others. */
export async function copyKeys(
  { consul, rollcall }: Clusters,
  prefix: string,
  options: { readonly back?: boolean; readonly delete?: boolean },
  io: Io,
): Promise<void> {
  const [from, to, name] = options.back ? [rollcall, consul, 'Consul'] : [consul, rollcall, 'rollcall'];
  const { first: source, second: target, note } = await readBoth([from, to], prefix);
  const entries = [...source.values()]
    .filter(({ Key, Value, Flags }) => target.get(Key)?.Value !== Value || target.get(Key)?.Flags !== Flags)
    .map(({ Key, Value, Flags }) => ({ key: Key, flags: Flags, value: Buffer.from(Value ?? '', 'base64') }));
  await importEntries(to, entries, () => {});
  const others = [...target.keys()].filter((key) => !source.has(key)).map((Key) => ({ Verb: 'delete', Key }));
  for (let at = 0; options.delete && at < others.length; at += batchOperationsMax) {
    const { refusal } = await transact(to, others.slice(at, at + batchOperationsMax));
    if (refusal !== '') throw new Exit(exitFailed, refusal);
  }
  const rest = `${others.length} ${options.delete ? 'deleted' : 'only there (--delete removes them)'}`;
  await io.print(
    `Keys in ${name}: ${entries.length} written, ${source.size - entries.length} unchanged, ${rest}.\n${note}`,
  );
}
