/** Saves and restores snapshots of a `TestCluster` through RPC, as `rollcall snapshot` does. */
import { deepEqual } from 'node:assert/strict';
import { createHash } from 'node:crypto';
import type { Rpc } from '../../proto/rpc/rpc.ts';
import { SnapshotReader } from '../../proto/runtime/store/snapshot-file.ts';

/** Returns the pieces. Rejects if the size or the checksum is wrong. */
export async function saveSnapshot(rpc: Rpc, stale = false): Promise<Uint8Array[]> {
  const parts: Uint8Array[] = [];
  let about: { size: number; sha256: string } | undefined;
  for await (const item of rpc.stream('snapshot.save', { stale })) {
    if ('bytes' in item) parts.push(item.bytes);
    else about = item;
  }
  const bytes = Buffer.concat(parts);
  deepEqual([bytes.length, createHash('sha256').update(bytes).digest('hex')], [about?.size, about?.sha256]);
  const { reader } = await SnapshotReader.from({
    read: async (position, length) => bytes.subarray(position, position + length),
    size: async () => bytes.length,
    close: async () => {},
  });
  const pieces: Uint8Array[] = [];
  for (let piece = await reader.next(); piece; piece = await reader.next()) pieces.push(piece);
  return pieces;
}

export async function restoreSnapshot(rpc: Rpc, id: string, pieces: readonly Uint8Array[]): Promise<void> {
  await rpc.call('snapshot.restore', { step: 'begin', id });
  for (const [index, records] of pieces.entries()) {
    await rpc.call('snapshot.restore', { step: 'piece', id, number: index + 1, records });
  }
  await rpc.call('snapshot.restore', { step: 'finish', id, pieces: pieces.length });
}
