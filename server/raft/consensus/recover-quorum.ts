/**
 * Recovery from quorum loss: makes one stopped server the only voter of a new cluster.
 *
 * The server keeps its log and appends two entries. It gets a new cluster id, so that lost servers that
 * return later cannot take part. Writes that only the lost servers had are lost. Entries that may or may not
 * have been committed are kept.
 *
 *     committed entries │ skip offsets │ uncertain entries │ membership with only this server
 *
 * Readers may have seen events that only the lost servers had. Their offsets and the fencing tokens of lost
 * locks must not be used again, so the event log and the indexes continue after a large gap.
 *
 *     write the new log beside raft/ ──▶ note the new cluster and "recovering" in meta.json ──▶ swap the logs ──▶ done
 *
 * A crash before the note changes nothing. After it, the server refuses to start until the recovery has been
 * repeated.
 */
import { assert } from '../../../proto/assert.ts';
import { ExpectedError } from '../../../proto/errors.ts';
import type { Entry, HardState, ServerId } from '../../../proto/raft/raft.ts';
import type { ClusterIdentity } from '../../../proto/rpc/rpc.ts';
import type { Disk } from '../../../proto/runtime/host.ts';
import { EventLog } from '../../events/event-log.ts';
import type { ServerFolder } from '../../host.ts';
import { encodeCommand } from '../../state/fsm/command.ts';
import { Fsm } from '../../state/fsm/fsm.ts';
import { afterLostHistory } from '../../state/fsm/offset-gaps.ts';
import { encodeMembership } from '../core/membership.ts';
import { RaftLogStore } from '../storage/raft-log-store.ts';
import { SnapshotStore } from '../storage/snapshot-store.ts';
import { initialState } from './consensus.ts';
import { outdatedKey } from './history-rules.ts';
import { SkippedEntries } from './skipped-entries.ts';
import { loadState } from './snapshotter.ts';

/** What `inspectDisk` finds on the disk of a stopped server. */
export interface DiskReport {
  readonly nodeId: ServerId;
  readonly clusterId: string;
  /** The servers in the Raft configuration: this server, and the others that a recovery would remove. */
  readonly servers: ReadonlyArray<{ readonly id: ServerId; readonly name: string; readonly voter: boolean }>;
  readonly hardState: HardState;
  readonly lastIndex: number;
  readonly lastTerm: number;
  /** Number of entries that may not be committed. A recovery keeps them. */
  readonly uncertain: number;
  readonly firstOffset: number;
  readonly lastOffset: number;
  readonly nodes: number;
}

const skipReason =
  'the servers were recovered without a quorum and the latest changes may be lost: read the catalog again';

/** The servers that make up the recovered cluster. */
export interface RemainingServers {
  /** New RPC address of this server; '' keeps the old one. */
  readonly address: string;
  /**
   * The addresses of the servers that will join, by node id. They are learners until they have copied the
   * log.
   */
  readonly learners: Readonly<Record<ServerId, string>>;
}

/** Key in `meta.json` that records how far the swap of the old and new Raft log has come. */
const recoveringKey = 'recovering';

const identityKey = 'clusterIdentity';

/**
 * Reads the disk of a stopped server. This may write to the disk, so pass a copy. Rejects with BAD_REQUEST if
 * the data directory does not belong to a server.
 */
export async function inspectDisk(folder: ServerFolder, disk: Disk): Promise<DiskReport> {
  const { identity, storage, snapshots } = await open(folder, disk);
  try {
    const { nodeId } = folder.meta;
    const { fsm } = await replay(folder, identity, storage, snapshots);
    const { hardState } = storage;
    const { state } = fsm;
    const lastIndex = storage.lastIndex();
    return {
      nodeId,
      clusterId: identity.clusterId,
      servers: [...state.servers].map(([id, { voter }]) => ({
        id,
        name: state.catalog.nodeById(id)?.name ?? id,
        voter,
      })),
      hardState,
      lastIndex,
      lastTerm: storage.term(lastIndex) ?? 0,
      uncertain: lastIndex - Math.max(hardState.commit, storage.snapshot()?.index ?? 0),
      firstOffset: state.events.first,
      lastOffset: state.events.last,
      nodes: state.catalog.nodes().length,
    };
  } finally {
    await storage.close();
  }
}

/**
 * Makes this server the only voter of a cluster with a new id. The old log is kept in `oldLogFolder`. Offsets
 * and indexes continue after a number that is computed from `nowWallMs`, the current time in Unix
 * milliseconds.
 */
export async function recover(
  folder: ServerFolder,
  disk: Disk,
  clusterId: string,
  nowWallMs: number,
  remaining: RemainingServers = { address: '', learners: {} },
): Promise<void> {
  if (!isRecovering(folder)) await prepare(folder, disk, clusterId, nowWallMs, remaining);
  await swap(folder, disk);
}

/** Whether a recovery was interrupted. The log must not be used until the recovery has been repeated. */
export function isRecovering(folder: ServerFolder): boolean {
  return typeof folder.meta[recoveringKey] === 'string';
}

/** Returns the folder in which a recovery keeps the old Raft log. */
export function oldLogFolder(folder: ServerFolder): string {
  return `${folder.part('raft')}.before-recovery`;
}

async function prepare(
  folder: ServerFolder,
  disk: Disk,
  clusterId: string,
  nowWallMs: number,
  { address, learners }: RemainingServers,
): Promise<void> {
  const { identity, storage, snapshots } = await open(folder, disk);
  const { nodeId } = folder.meta;
  try {
    const seenOffset = await lastOffsetOf(folder, disk, identity, snapshots);
    const { fsm, entries, committed, level, offset, wallMs } = await replay(
      folder,
      identity,
      storage,
      snapshots,
      seenOffset,
    );
    const { hardState } = storage;
    const term = hardState.term + 1;
    const membership = {
      voters: [nodeId],
      outgoing: null,
      learners: Object.keys(learners).sort(),
      addresses: { ...learners, [nodeId]: address || (fsm.state.servers.get(nodeId)?.address ?? '') },
    };
    const skip = encodeCommand(
      {
        wallMs,
        clusterMs: fsm.state.clusterMs,
        idempotencyKey: null,
        body: {
          kind: 'events.skip',
          to: afterLostHistory(offset, Math.max(wallMs, nowWallMs)),
          reason: skipReason,
        },
      },
      level,
    );
    const certain = entries.filter(({ index }) => index <= committed);
    const uncertain = entries.filter(({ index }) => index > committed);
    const made: Entry[] = [
      ...certain,
      // The entries that may not be committed (`uncertain`) are moved behind this new entry. They get the new
      // term too, because terms must not decrease along a Raft log.
      { index: committed + 1, term, kind: 'command', data: skip },
      ...uncertain.map((entry) => ({ ...entry, index: entry.index + 1, term })),
      { index: storage.lastIndex() + 2, term, kind: 'membership', data: encodeMembership(membership) },
    ];
    await removeAll(disk, newLogFolder(folder));
    await disk.makeFolder(newLogFolder(folder));
    const snapshot = snapshots.newest?.header.meta ?? null;
    const fresh = await RaftLogStore.open(disk, newLogFolder(folder), { nodeId, clusterId }, { snapshot });
    const next = { term, vote: nodeId, commit: committed };
    await fresh.write([{ token: 1, truncateFrom: null, entries: made, hardState: next }]);
    await fresh.close();
    await disk.syncFolder(newLogFolder(folder));
  } finally {
    await storage.close();
  }
  const formerly = [...(identity.formerly ?? []), identity.clusterId];
  await folder.update({
    clusterId,
    [identityKey]: { ...identity, clusterId, formerly },
    [recoveringKey]: 'clear',
    // The operator has decided that this disk has the data to keep.
    [outdatedKey]: null,
  });
}

/** Moves the old log away, then the new log in. Each step can be repeated after a crash. */
async function swap(folder: ServerFolder, disk: Disk): Promise<void> {
  const raft = folder.part('raft');
  if (folder.meta[recoveringKey] === 'clear') {
    await disk.makeFolder(oldLogFolder(folder));
    await moveAll(disk, raft, oldLogFolder(folder));
    await folder.update({ [recoveringKey]: 'fill' });
  }
  await moveAll(disk, newLogFolder(folder), raft);
  await folder.update({ [recoveringKey]: null });
}

interface Opened {
  readonly identity: ClusterIdentity;
  readonly storage: RaftLogStore;
  readonly snapshots: SnapshotStore;
}

async function open(folder: ServerFolder, disk: Disk): Promise<Opened> {
  const { nodeId } = folder.meta;
  const identity = folder.meta[identityKey] as ClusterIdentity | undefined;
  if (identity === undefined) {
    throw new ExpectedError('BAD_REQUEST', 'this data directory does not belong to a server');
  }
  const snapshots = await SnapshotStore.open(disk, folder.part('snapshots'));
  const snapshot = snapshots.newest?.header.meta ?? null;
  const ids = { nodeId, clusterId: identity.clusterId };
  const storage = await RaftLogStore.open(disk, folder.part('raft'), ids, { snapshot });
  if (storage.damage === null) return { identity, storage, snapshots };
  const { file, reason } = storage.damage;
  await storage.close();
  const text = `the Raft log is corrupt (${file}: ${reason}): recover another server, or restore a snapshot`;
  throw new ExpectedError('DISK_DAMAGED', text);
}

interface Replayed {
  /** The state after the last entry. */
  readonly fsm: Fsm;
  /** All entries after the snapshot. */
  readonly entries: readonly Entry[];
  /** Index of the last entry known to be committed, and the command level, last offset and time there. */
  readonly committed: number;
  readonly level: number;
  readonly offset: number;
  readonly wallMs: number;
}

/**
 * Applies the whole Raft log to a fresh state machine, and finds the last entry known to be committed.
 * `seenOffset` is the last event on this disk. Only committed entries produce stored events, so the entries
 * up to that event are committed.
 */
async function replay(
  folder: ServerFolder,
  identity: ClusterIdentity,
  storage: RaftLogStore,
  snapshots: SnapshotStore,
  seenOffset = 0,
): Promise<Replayed> {
  const skipped = new SkippedEntries(folder);
  const fsm = new Fsm(initialState(identity), (index) => skipped.has(index));
  // Count the skipped entries as committed. Only a committed entry can have been skipped, and the recovery
  // must not change its index.
  const commit = Math.max(storage.hardState.commit, ...skipped.list.map(({ index }) => index));
  if (snapshots.newest !== null) fsm.replace(await loadState(snapshots, snapshots.newest));
  const entries = storage.slice(fsm.state.index + 1, storage.lastIndex() + 1, Number.MAX_SAFE_INTEGER);
  assert(entries !== undefined, 'an undamaged log has all entries after its snapshot');
  const { state } = fsm;
  const here = () => ({
    committed: state.index,
    level: state.level,
    offset: state.events.last,
    wallMs: state.events.wallMs,
  });
  let certain = here();
  for (const entry of entries) {
    const isCertain = entry.index <= commit || state.events.last < seenOffset;
    fsm.apply(entry);
    if (isCertain) certain = here();
  }
  return { fsm, entries, ...certain };
}

async function lastOffsetOf(
  folder: ServerFolder,
  disk: Disk,
  identity: ClusterIdentity,
  snapshots: SnapshotStore,
): Promise<number> {
  const header = snapshots.newest?.header;
  const place = { first: header?.firstOffset ?? 1, last: header?.lastOffset ?? 0, gaps: [] };
  const events = await EventLog.open(disk, folder.part('events'), {
    logId: header?.logId ?? identity.logId,
    ...place,
  });
  await events.close();
  return events.last;
}

function newLogFolder(folder: ServerFolder): string {
  return `${folder.part('raft')}.recovering`;
}

async function removeAll(disk: Disk, folder: string): Promise<void> {
  for (const name of await disk.list(folder)) await disk.remove(`${folder}/${name}`);
}

async function moveAll(disk: Disk, from: string, to: string): Promise<void> {
  for (const name of await disk.list(from)) await disk.rename(`${from}/${name}`, `${to}/${name}`);
  await disk.syncFolder(to);
  await disk.syncFolder(from);
}
