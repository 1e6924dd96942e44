/**
 * Everything that a server has once it belongs to a cluster. The parts are opened in this order:
 *
 *     snapshot ──▶ Raft log after the snapshot ──▶ state machine ──▶ event log ──▶ Raft core ──▶ `RaftNode`
 */

import { dirname } from 'node:path';
import { ExpectedError } from '../../../proto/errors.ts';
import type { Entry, Membership, ServerId } from '../../../proto/raft/raft.ts';
import type { ClusterIdentity, Rpc } from '../../../proto/rpc/rpc.ts';
import type { Disk, Random, RuntimeFolder } from '../../../proto/runtime/host.ts';
import type { Logger } from '../../../proto/runtime/logger.ts';
import { writeError } from '../../../proto/runtime/store/disk-errors.ts';
import { EventLog } from '../../events/event-log.ts';
import { History } from '../../events/history.ts';
import { IndexFiles } from '../../events/index-files.ts';
import type { Now } from '../../state/fsm/availability/read.ts';
import { checkLevel } from '../../state/fsm/command-level.ts';
import { type Applied, Fsm } from '../../state/fsm/fsm.ts';
import { IndexNotifier } from '../../state/reads/index-notifier.ts';
import { firstLevelOf, isTooOld } from '../../state/upgrade/old-levels.ts';
import { Raft, type RaftConfig } from '../core/raft.ts';
import { RaftLogStore } from '../storage/raft-log-store.ts';
import { SnapshotStore } from '../storage/snapshot-store.ts';
import { LastLeader } from './last-leader.ts';
import { RaftNode, type RaftNodeLimits, type RaftNodePorts } from './raft-node.ts';
import type { SkippedEntries } from './skipped-entries.ts';
import { loadState, type SnapshotLimits, Snapshotter } from './snapshotter.ts';
import { refusalAfterTrial } from './trial-run.ts';
import { withWallClock } from './wall-clock.ts';

export interface ConsensusFolders {
  readonly raft: string;
  readonly events: string;
  readonly snapshots: string;
}

export interface ConsensusLimits extends RaftNodeLimits {
  readonly raft: Partial<RaftConfig>;
  readonly snapshots: Partial<SnapshotLimits>;
  /** Entries before a snapshot that stay in the log for slow followers. Default 10,240. */
  readonly trailingEntries: number;
  /** Size of a segment file. Default 16 MiB for the Raft log, 8 MiB for the event log. */
  readonly segmentBytes: number;
}

export interface ConsensusPorts
  extends Pick<
    RaftNodePorts,
    'id' | 'clock' | 'bootId' | 'send' | 'isDisconnected' | 'mayCampaign' | 'defer' | 'onHalt'
  > {
  readonly disk: Disk;
  readonly folders: ConsensusFolders;
  readonly runtimeFolder?: RuntimeFolder | undefined;
  readonly random: Random;
  readonly logger: Logger;
  readonly skipped: SkippedEntries;
  rpc(server: ServerId): Rpc;
  /** Called for each applied entry, for metrics and tests. */
  onApplied?(entry: Entry, applied: Applied, fsm: Fsm): void;
}

/** Number of ticks after a restart in which this server grants no votes; see `RaftOptions.noVoteTicks`. */
const noVoteTicks = 10;
/**
 * Length of the leader lease in Raft ticks; each heartbeat renews it. It is short because the election after
 * a leader's crash must wait until the lease has expired.
 */
const leaseTicks = 2;

export class Consensus {
  readonly identity: ClusterIdentity;
  readonly fsm: Fsm;
  readonly events: EventLog;
  readonly storage: RaftLogStore;
  readonly snapshots: SnapshotStore;
  readonly snapshotter: Snapshotter;
  readonly raftNode: RaftNode;
  readonly history: History;
  readonly indexNotifier: IndexNotifier;
  readonly lastLeader: LastLeader;
  /**
   * Returns the current wall clock time and cluster time, and since when there has been no leader. Reading
   * the uptime history needs all three.
   */
  readonly now: () => Now;

  private constructor(parts: Omit<Consensus, 'stop' | 'isDamaged' | 'publishedOffset'>) {
    this.identity = parts.identity;
    this.fsm = parts.fsm;
    this.events = parts.events;
    this.storage = parts.storage;
    this.snapshots = parts.snapshots;
    this.snapshotter = parts.snapshotter;
    this.raftNode = parts.raftNode;
    this.history = parts.history;
    this.indexNotifier = parts.indexNotifier;
    this.lastLeader = parts.lastLeader;
    this.now = parts.now;
  }

  /**
   * Opens a server's snapshots, Raft log and event log. Rejects with CANNOT_WRITE, DISK_FOREIGN or
   * DISK_DAMAGED, or with VERSION_TOO_OLD if a newer version has written the files.
   */
  static async open(
    identity: ClusterIdentity,
    ports: ConsensusPorts,
    limits: Partial<ConsensusLimits> = {},
  ): Promise<Consensus> {
    const { id, disk, folders, clock, random, logger } = ports;
    const initial = initialState(identity);
    checkLevel(initial.level, 'its Raft log');
    const snapshots = await SnapshotStore.open(disk, folders.snapshots);
    const newest = snapshots.newest;
    const { trailingEntries, segmentBytes } = limits;
    const storage = await RaftLogStore.open(
      disk,
      folders.raft,
      { nodeId: id, clusterId: identity.clusterId },
      { snapshot: newest?.header.meta ?? null, clock, segmentBytes, trailingEntries },
    );
    // A new server cannot apply the first entries of such a cluster, so it must get the snapshot instead.
    if (isTooOld(initial.level)) storage.forgetTrailingEntries();
    const origin = initial.membership;
    const fsm = new Fsm(initial, (index) => ports.skipped.has(index));
    if (newest !== null) fsm.replace(await loadState(snapshots, newest));
    const events = await EventLog.open(disk, folders.events, fsm.state.events, { clock, segmentBytes });
    report(logger, storage, snapshots);
    const raft = new Raft({
      id,
      random,
      log: storage,
      hardState: storage.hardState,
      applied: fsm.state.index,
      membership: storage.membership?.membership ?? origin,
      membershipIndex: storage.membership?.index ?? 0,
      origin,
      config: { leaseTicks, ...limits.raft },
      mayVote: storage.damage === null,
      noVoteTicks: storage.hardState.term === 0 ? 0 : noVoteTicks,
    });
    const snapshotter = new Snapshotter(
      {
        ...ports,
        snapshots,
        log: storage,
        events,
        fsm,
        origin: { clusterId: identity.clusterId, nodeId: id },
        hasHalted: (): boolean => raftNode.halted !== null,
      },
      newest === null
        ? { index: 0, membership: origin }
        : { index: newest.header.meta.membershipIndex, membership: newest.header.meta.membership },
      limits.snapshots,
    );
    const indexNotifier = new IndexNotifier(clock, () => fsm.state);
    const lastLeader = await LastLeader.open(
      disk,
      dirname(folders.raft),
      identity.logId,
      ports.runtimeFolder,
    );
    const raftNode = new RaftNode(
      {
        ...ports,
        raft,
        refusalOf: (command) => refusalAfterTrial(fsm, ports.skipped.list, command),
        storage,
        fsm,
        events,
        snapshotter,
        indexNotifier,
        saved: lastLeader.moment,
        onApplied: (entry, applied) => ports.onApplied?.(entry, applied, fsm),
      },
      limits,
    );
    const now = (): Now => ({
      wallMs: raftNode.wallClock.ms,
      clusterMs: raftNode.clusterMs,
      leaderlessSinceWallMs:
        raftNode.softState.leader === null
          ? Math.max(lastLeader.moment.wallMs, fsm.state.events.wallMs)
          : null,
    });
    const serverClock = withWallClock(clock, () => raftNode.wallClock.ms);
    const files = new IndexFiles(disk, folders.events, events);
    const history = new History({ source: events, files, clock: serverClock, state: () => fsm.state, now });
    const parts = { identity, fsm, events, storage, snapshots, snapshotter, raftNode, history };
    return new Consensus({ ...parts, indexNotifier, lastLeader, now });
  }

  /**
   * Whether the Raft log is damaged. Such a server can be read, but does not vote until its log has been
   * replaced.
   */
  get isDamaged(): boolean {
    return this.storage.damage !== null;
  }

  /**
   * The offset of the last event that this server is known to have published. After a crash, that can leave out
   * the events that followed its last write to the Raft log.
   */
  get publishedOffset(): number {
    return Math.max(this.events.last, this.storage.publishedOffset);
  }

  /**
   * Deletes the Raft log and snapshots of a stopped server that was removed from the Raft configuration. The
   * events stay, because they are committed. Rejects with CANNOT_WRITE.
   */
  static async wipe(disk: Disk, folders: ConsensusFolders): Promise<void> {
    for (const folder of [folders.raft, folders.snapshots]) {
      try {
        for (const name of await disk.list(folder)) await disk.remove(`${folder}/${name}`);
        await disk.syncFolder(folder);
      } catch (error) {
        throw writeError(folder, error);
      }
    }
  }

  /**
   * Rejects all waiting requests, takes a snapshot so that the next start has no log to apply, and closes the
   * files. After a fault there is no snapshot, because the state may be half changed.
   */
  async stop(): Promise<void> {
    const isSound = this.raftNode.halted === null && !this.isDamaged;
    this.raftNode.stop();
    await this.snapshotter.stop();
    if (isSound) await this.snapshotter.takeLast();
    await this.storage.close();
    await this.events.close();
  }
}

/** Returns the state before the first log entry. */
export function initialState(identity: ClusterIdentity) {
  return { logId: identity.logId, level: firstLevelOf(identity), membership: firstMembership(identity) };
}

/** The membership before the first log entry. All servers start with it, including those that join later. */
export function firstMembership(identity: ClusterIdentity): Membership {
  return {
    voters: identity.voters.map(({ id }) => id).sort(),
    outgoing: null,
    learners: [],
    addresses: Object.fromEntries(identity.voters.map(({ id, address }) => [id, address])),
  };
}

/** Logs what was repaired and what is damaged. */
function report(logger: Logger, storage: RaftLogStore, snapshots: SnapshotStore): void {
  if (storage.torn !== null)
    logger.warn(`removed an incomplete write from the end of the Raft log: ${storage.torn}`);
  for (const damage of snapshots.damage) {
    logger.error(`ignoring a corrupt snapshot: ${damage.file}: ${damage.reason}`);
  }
  const { damage } = storage;
  if (damage === null) return;
  const range = damage.to === null ? `from ${damage.from} on` : `${damage.from} to ${damage.to}`;
  const text = `the Raft log is corrupt: entries ${range} are missing (${damage.file}: ${damage.reason}). This server will not vote until the leader has restored its log`;
  logger.error(text, { code: new ExpectedError('DISK_DAMAGED').code });
}
