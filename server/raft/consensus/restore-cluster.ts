/**
 * Brings a cluster back after the loss of all servers: writes a backup's snapshot into the empty data
 * directory of a new server, which becomes the only voter. The state is complete before the server first
 * starts, so its first answer already knows all tokens.
 *
 * The lost servers went on after the backup, and nobody knows how far. So the Raft index, from which fencing
 * tokens come, and the event offsets continue after a large jump. As in `recover-quorum.ts`, the cluster gets
 * a new id, which keeps the old servers out.
 */

import { ExpectedError } from '../../../proto/errors.ts';
import { makeUuid } from '../../../proto/parse/uuid.ts';
import { anyClusterId } from '../../../proto/rpc/handshake/handshake.ts';
import type { ClusterIdentity } from '../../../proto/rpc/rpc.ts';
import type { Disk, Random } from '../../../proto/runtime/host.ts';
import type { SnapshotHeader } from '../../../proto/runtime/store/snapshot-file.ts';
import type { HealthEvent } from '../../../proto/schema/event.ts';
import type { EnrollingHost } from '../../../proto/schema/rpc/enrollment.ts';
import { commandLevels } from '../../../proto/version.ts';
import { makeAccessorIds } from '../../authority.ts';
import { EventLog, type LogPosition } from '../../events/event-log.ts';
import type { ServerFolder } from '../../host.ts';
import { putToken, removeToken } from '../../state/fsm/acl/state.ts';
import { Change } from '../../state/fsm/change.ts';
import { type CommandBody, encodeCommand } from '../../state/fsm/command.ts';
import { putEnrolledNode } from '../../state/fsm/enrollment/state.ts';
import { clientIndex } from '../../state/fsm/events/skipped-indexes.ts';
import { Fsm } from '../../state/fsm/fsm.ts';
import { afterLostHistory, type Gap, gapAt } from '../../state/fsm/offset-gaps.ts';
import { captureState, encodeState } from '../../state/fsm/snapshot.ts';
import { emptyState, type State } from '../../state/fsm/state.ts';
import { upgradeState } from '../../state/upgrade/steps.ts';
import { RaftLogStore } from '../storage/raft-log-store.ts';
import { SnapshotStore } from '../storage/snapshot-store.ts';
import { Consensus, firstMembership } from './consensus.ts';

/** A snapshot that has been read and verified. */
export interface SavedCluster {
  readonly header: SnapshotHeader;
  readonly state: State;
}

export interface NewServer {
  readonly host: EnrollingHost;
  readonly datacenter: string;
  /** The RPC address, `HOST:PORT`. */
  readonly address: string;
  /** The current time in Unix milliseconds. */
  readonly wallMs: number;
}

/** Key in `meta.json` that is true from the first change of a restore until its last. */
export const restoringKey = 'restoring';

const eventsPerFlush = 10_000;

const gapReason =
  'the servers were restored from a backup, which lacks the latest events and changes: read the catalog again';

/**
 * Returns the names of the servers in a snapshot, including those that have enrolled but were not added to
 * Raft yet.
 */
export function serverNamesOf({ enrolledNodes }: Readonly<State>): string[] {
  return [...enrolledNodes.values()].flatMap(({ node, role }) => (role === 'server' ? node : [])).sort();
}

/** Throws BAD_REQUEST if the snapshot has this node name for anything but one of the lost servers. */
export function requireFreeName(saved: Readonly<State>, name: string): void {
  const servers = serverNamesOf(saved);
  const nodes = saved.catalog.nodes().flatMap((row) => (row.state === 'left' ? [] : row.name));
  const taken = [...saved.enrolledNodes.keys(), ...nodes].find(
    (other) => other.toLowerCase() === name.toLowerCase() && !servers.includes(other),
  );
  if (taken === undefined) return;
  const text = `the backup has a node ${taken}, which is not a server: choose another name for this server with --node`;
  throw new ExpectedError('BAD_REQUEST', text);
}

/**
 * Makes the server of `folder` the only voter of the saved cluster, and replaces its Raft log. `saved` must
 * not be used afterwards. Rejects with CANNOT_WRITE.
 */
export async function restoreCluster(
  { folder, disk, random }: { folder: ServerFolder; disk: Disk; random: Random },
  saved: SavedCluster,
  server: NewServer,
  savedEvents: AsyncIterable<HealthEvent> | Iterable<HealthEvent> = [],
): Promise<void> {
  const { nodeId } = folder.meta;
  const identity: ClusterIdentity = {
    clusterId: makeUuid(random),
    logId: saved.header.logId,
    voters: [{ id: nodeId, address: server.address }],
    // Client agents may have a cluster id that the backup does not know, from a recovery or restore after the
    // backup. Their certificates show that they belong to this cluster.
    formerly: [saved.header.clusterId, anyClusterId],
    restoredWallMs: server.wallMs,
  };
  const earlier = await restoreEvents(disk, folder.part('events'), saved.state.events, savedEvents);
  const view = captureState(restoredState(identity, saved.state, earlier, server, random));
  const { index, term, events } = view;
  const meta = { index, term, membership: firstMembership(identity), membershipIndex: index };
  const ids = { nodeId, clusterId: identity.clusterId };
  const { logId, first: firstOffset, last: lastOffset, wallMs } = events;
  const [raft, snapshots] = [folder.part('raft'), folder.part('snapshots')];
  for (const path of [raft, snapshots]) await disk.makeFolder(path);
  await Consensus.wipe(disk, { raft, snapshots, events: folder.part('events') });
  const store = await SnapshotStore.open(disk, snapshots);
  await store.write({ meta, logId, firstOffset, lastOffset, wallMs, ...ids }, encodeState(view));
  const log = await RaftLogStore.open(disk, raft, ids, { snapshot: meta });
  try {
    const hardState = { term, vote: nodeId, commit: index };
    await log.write([{ token: 1, truncateFrom: null, entries: [], hardState }]);
  } finally {
    await log.close();
  }
  await folder.update({ clusterId: identity.clusterId, clusterIdentity: identity });
}

/** Replaces the files of the event log with `events`, which are those of `saved`, and returns where they end. */
async function restoreEvents(
  disk: Disk,
  folder: string,
  saved: LogPosition,
  events: AsyncIterable<HealthEvent> | Iterable<HealthEvent>,
): Promise<LogPosition> {
  await disk.makeFolder(folder);
  // An interrupted restore may have left some.
  for (const name of await disk.list(folder)) await disk.remove(`${folder}/${name}`);
  const position = { logId: saved.logId, first: 1, last: 0, gaps: [] as Gap[] };
  let log: EventLog | undefined;
  for await (const event of events) {
    if (log === undefined) {
      Object.assign(position, { first: event.Offset, last: event.Offset - 1 });
      log = await EventLog.open(disk, folder, position);
    }
    if (event.Offset > position.last + 1) {
      const from = position.last + 1;
      const gap = {
        reason: 'the backup lacks these events',
        ...gapAt(saved.gaps, from),
        from,
        to: event.Offset - 1,
      };
      position.gaps = [...position.gaps, gap];
      log.skip(gap);
    }
    log.append([event]);
    position.last = event.Offset;
    if (event.Offset % eventsPerFlush === 0) await log.flushed();
  }
  await log?.flushed();
  await log?.close();
  return position;
}

/** Merges the snapshot into an empty state, retires the lost servers and enrolls the new one. */
function restoredState(
  identity: ClusterIdentity,
  saved: State,
  earlier: LogPosition,
  server: NewServer,
  random: Random,
): State {
  const { host, datacenter, wallMs } = server;
  upgradeState(saved, commandLevels.supported);
  const fsm = new Fsm({ logId: identity.logId, membership: firstMembership(identity) });
  const next = afterLostHistory(
    Math.max(clientIndex(saved), saved.events.last),
    Math.max(wallMs, saved.events.wallMs),
  );
  const state: State = {
    ...emptyState(identity.logId),
    servers: fsm.state.servers,
    index: next,
    term: saved.term + 1,
    clusterMs: Math.max(saved.clusterMs, saved.recordTime?.clusterMs ?? 0),
    caFingerprint: saved.caFingerprint,
    clock: saved.clock,
    // Keep what receivers and subscribers were told, so that they hear of the end of the problems in the
    // backup.
    notify: saved.notify,
    announced: saved.announced,
  };
  // With the time of the last saved command, the time since the backup counts as a stop of all servers.
  Object.assign(state.events, { last: next, wallMs: saved.events.wallMs });
  fsm.replace(state);
  const apply = (body: CommandBody) => {
    const data = encodeCommand({ wallMs, clusterMs: state.clusterMs, idempotencyKey: null, body });
    fsm.apply({ index: state.index + 1, term: state.term, kind: 'command', data });
  };
  const lostServers = serverNamesOf(saved);
  const records = [...captureState({ ...saved, keys: state.keys }).records];
  state.pendingRestore = { id: 'backup', pieces: 1, clusterMs: state.clusterMs, records, keys: saved.keys };
  apply({ kind: 'restore.finish', id: 'backup', pieces: 1 });
  for (const node of lostServers) {
    keepOperatorToken(state, node, host);
    apply({ kind: 'node.retire', node, isLeaving: false, evenIfAlive: true });
  }
  const row = { ...host, accessorIds: makeAccessorIds(random), joinTokenId: '', isReplaceable: false };
  putEnrolledNode(new Change(state, state.index, wallMs), row, datacenter);
  state.revokedNames.delete(host.node);
  // Every subscriber is told of this gap, wherever it continues.
  const gap = {
    from: earlier.last + 1,
    to: state.events.last,
    reason: gapReason,
    time: new Date(wallMs).toISOString(),
  };
  Object.assign(state.events, {
    first: earlier.first,
    gaps: [...earlier.gaps, gap],
    hours: earlier.last === 0 ? [] : saved.events.hours,
  });
  state.lostHistory = { offset: gap.to, clusterMs: state.clusterMs };
  return state;
}

/**
 * Turns the operator token of a lost server into an ordinary token, which is not deleted with the server.
 * People and subscribers may use that token. If the new server has the same secret in its own token file, the
 * new server's token replaces it.
 */
function keepOperatorToken({ acl, enrolledNodes }: State, node: string, host: EnrollingHost): void {
  const token = acl.tokens.get(enrolledNodes.get(node)?.accessorIds.admin ?? '');
  if (token === undefined) return;
  removeToken(acl, token);
  if (token.secretHash === host.secretHashes.admin) return;
  const { enrolled: _, ...ordinary } = token;
  putToken(acl, { ...ordinary, description: `Operator token of the lost server ${node}` });
}
