/**
 * Refuses the data directory of a server that would have to apply Raft entries whose rules it lacks.
 * The state machine refuses such entries too, but by then the agent has written to the directory.
 */

import { decode } from '../../../proto/encoding/codec.ts';
import { ExpectedError } from '../../../proto/errors.ts';
import type { ClusterIdentity } from '../../../proto/rpc/rpc.ts';
import { MemoryDisk } from '../../../proto/runtime/disk/memory-disk.ts';
import type { Disk } from '../../../proto/runtime/host.ts';
import { inspectDataDir } from '../../../proto/runtime/store/data-dir.ts';
import { SnapshotReader } from '../../../proto/runtime/store/snapshot-file.ts';
import type { StateHead } from '../../state/fsm/core-state.ts';
import { firstLevelOf, isTooOld, oldDataText } from '../../state/upgrade/old-levels.ts';
import { RaftLogStore } from '../storage/raft-log-store.ts';

/** Rejects with VERSION_TOO_OLD if the data is too old. Writes nothing. */
export async function refuseOldData(disk: Disk, dataDir: string): Promise<void> {
  // Unreadable files are left to the start of the server, which repairs or reports them.
  if (!(await hasOldData(disk, dataDir).catch(() => false))) return;
  throw new ExpectedError(
    'VERSION_TOO_OLD',
    `${oldDataText(`Raft data in ${dataDir}`)}. Nothing was changed.`,
  );
}

async function hasOldData(disk: Disk, dataDir: string): Promise<boolean> {
  const meta = await inspectDataDir(disk, dataDir);
  const identity = meta?.clusterIdentity as ClusterIdentity | undefined;
  if (!meta || !identity || !isTooOld(firstLevelOf(identity))) return false;
  const snapshots = (await disk.list(`${dataDir}/snapshots`)).filter((name) => name.endsWith('.snapshot'));
  const newest = snapshots.sort().at(-1);
  if (newest) return isTooOld(await levelOfSnapshot(disk, `${dataDir}/snapshots/${newest}`));
  // A server that has just joined has no entries, and may still get a snapshot that it can read.
  const folder = `${dataDir}/raft`;
  const ids = { nodeId: meta.nodeId, clusterId: identity.clusterId };
  const log = await RaftLogStore.open(await MemoryDisk.copyOf(disk, [folder]), folder, ids, {
    snapshot: null,
  });
  await log.close();
  return log.firstIndex() === 1 && log.lastIndex() > 0;
}

async function levelOfSnapshot(disk: Disk, path: string): Promise<number> {
  const { reader } = await SnapshotReader.open(disk, path);
  const piece = await reader.next().finally(() => reader.close());
  const [[, head]] = decode(piece!) as [['head', StateHead]];
  return head.level;
}
