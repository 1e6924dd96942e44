/**
 * Takes a snapshot when the log has grown, when an upgrade is finalized, and when the server stops. A quiet
 * server takes one sooner. Fetches one from the leader when this server is too far behind.
 *
 * A snapshot is stored only after all earlier events are durable. Otherwise a server that starts from it
 * could lack events.
 */

import { assert } from '../../../proto/assert.ts';
import { ExpectedError, isExpected, messageOf } from '../../../proto/errors.ts';
import type { Entry, ServerId, SnapshotMeta } from '../../../proto/raft/raft.ts';
import type { Rpc } from '../../../proto/rpc/rpc.ts';
import type { Clock, Timer } from '../../../proto/runtime/host.ts';
import type { Logger } from '../../../proto/runtime/logger.ts';
import type { SnapshotHeader } from '../../../proto/runtime/store/snapshot-file.ts';
import { plainSizeOf } from '../../../proto/runtime/store/snapshot-piece.ts';
import type { EventLog } from '../../events/event-log.ts';
import type { Applied, Fsm } from '../../state/fsm/fsm.ts';
import { captureState, encodeState, StateBuilder, type StateView } from '../../state/fsm/snapshot.ts';
import type { State } from '../../state/fsm/state.ts';
import { decodeMembership, type IndexedMembership } from '../core/membership.ts';
import type { RaftLogStore } from '../storage/raft-log-store.ts';
import type { SnapshotStore, StoredSnapshot } from '../storage/snapshot-store.ts';

export interface SnapshotterPorts {
  readonly snapshots: SnapshotStore;
  readonly log: Pick<RaftLogStore, 'compactTo' | 'installSnapshot' | 'write'>;
  readonly events: Pick<EventLog, 'flushed' | 'reset'>;
  readonly fsm: Fsm;
  readonly clock: Clock;
  readonly logger: Logger;
  /** The ids of the cluster and of this server, which are written into the header of each snapshot. */
  readonly origin: { readonly clusterId: string; readonly nodeId: string };
  rpc(server: ServerId): Rpc;
  /** After a fault, the state may be half changed. */
  hasHalted(): boolean;
}

export interface SnapshotLimits {
  /**
   * Number of entries after which a new snapshot is taken. Default 16,384. The limit grows when the state is
   * large.
   */
  readonly entriesMax: number;
  /**
   * Bytes of entries after which a new snapshot is taken. Default 64 MiB. The limit grows when the state is
   * large.
   */
  readonly bytesMax: number;
}

/** The part of `RaftNode` that is used here. */
export interface SnapshotHost {
  /** Pauses Raft until `installed` is called. Resolves when no write is pending. */
  pause(): Promise<void>;
  installed(meta: SnapshotMeta): void;
  failed(): void;
  sent(peer: ServerId, ok: boolean): void;
  halt(error: unknown): void;
}

const defaults: SnapshotLimits = { entriesMax: 16_384, bytesMax: 64 * 1024 * 1024 };

/**
 * The limits that trigger a snapshot (`entriesMax` and `bytesMax`) grow in proportion once the last snapshot
 * is larger than these sizes in bytes, without compression. For example, after a snapshot of 32 MiB, `entriesMax` doubles. This
 * keeps the cost of snapshots per write from growing with the state.
 */
const scalesFrom = { entriesMax: 16 * 1024 * 1024, bytesMax: 128 * 1024 * 1024 };

/**
 * How many times the bytes of a batch of response times count. Each of its short entries copies a row of 12 KB,
 * so a server that starts would need over 10 seconds to apply 64 MiB of such batches.
 */
const timesWeight = 10;

/**
 * After a crash, a server applies all entries since its snapshot again before it can notify. So it takes a
 * snapshot at a share of `entriesMax`, if it has time for that: fewer than `entries` within `ms`.
 */
const quiet = { share: 1 / 8, entries: 100, ms: 5_000 };

/** Size and timeout of one `snapshot.read` response. */
const chunkBytes = 256 * 1024;
const chunkTimeoutMs = 30_000;

export class Snapshotter {
  readonly #ports: SnapshotterPorts;
  readonly #limits: SnapshotLimits;
  #host: SnapshotHost | null = null;
  /** The membership at the last applied entry. */
  #membership: IndexedMembership;
  #entries = 0;
  #bytes = 0;
  /** Size of the last snapshot that this process has taken, without compression. */
  #plainBytes = 0;
  /** The snapshot that is being taken or fetched; one at a time. */
  #work: Promise<void> | null = null;
  /** Cancels the current or queued fetch. */
  #fetching: AbortController | null = null;
  #stopped = false;
  #quietTimer: Timer | null = null;

  constructor(ports: SnapshotterPorts, membership: IndexedMembership, limits: Partial<SnapshotLimits> = {}) {
    this.#ports = ports;
    this.#membership = membership;
    this.#limits = { ...defaults, ...limits };
  }

  attach(host: SnapshotHost): void {
    this.#host = host;
  }

  /** Cancels any fetch, and waits until the snapshot in progress has finished. */
  async stop(): Promise<void> {
    this.#stopped = true;
    this.#quietTimer?.cancel();
    this.#fetching?.abort(new ExpectedError('STOPPING'));
    await this.#work;
  }

  /** Takes a snapshot after `stop`, unless the newest has everything. If that fails, the log still has it all. */
  async takeLast(): Promise<void> {
    const { fsm, snapshots, log, logger } = this.#ports;
    if (fsm.state.index <= (snapshots.newest?.header.meta.index ?? 0)) return;
    try {
      // A leader applies entries that only its followers have stored yet.
      await log.write([]);
      await this.#take();
    } catch (error) {
      if (!isExpected(error)) throw error;
      logger.warn(`cannot take a snapshot, so the next start takes longer: ${messageOf(error)}`);
    }
  }

  /** Counts the entries that were just applied, and takes a snapshot when a limit is reached. */
  applied(entries: readonly Entry[], results: ReadonlyArray<Pick<Applied, 'result'>> = []): void {
    for (const [at, entry] of entries.entries()) {
      this.#bytes +=
        entry.data.length * (results[at]?.result?.kind === 'responseTimes.add' ? timesWeight : 1);
      if (entry.kind !== 'membership') continue;
      this.#membership = { index: entry.index, membership: decodeMembership(entry.data) };
    }
    this.#entries += entries.length;
    // The migrated state is stored at once, or with the next entry if another snapshot is being taken.
    if (results.some(({ result }) => result?.kind === 'level.raise')) this.#entries = Infinity;
    if (this.#entries >= this.#limit('entriesMax') || this.#bytes >= this.#limit('bytesMax')) this.take();
    else this.#takeWhenQuiet();
  }

  #takeWhenQuiet(): void {
    const isDue = () =>
      this.#entries >= quiet.share * Math.max(defaults.entriesMax, this.#limit('entriesMax'));
    if (this.#quietTimer !== null || this.#stopped || !isDue()) return;
    const before = this.#entries;
    this.#quietTimer = this.#ports.clock.after(quiet.ms, () => {
      this.#quietTimer = null;
      if (this.#ports.hasHalted()) return;
      if (isDue() && this.#entries - before < quiet.entries) this.take();
      else this.#takeWhenQuiet();
    });
  }

  /** Takes a snapshot now, unless one is being taken or fetched. */
  take(): void {
    if (this.#work !== null || this.#stopped || this.#ports.fsm.state.index === 0) return;
    this.#entries = 0;
    this.#bytes = 0;
    this.#begin(() => this.#take());
  }

  /** The current state, unaffected by later commands, and the header of its snapshot file. */
  capture(): { readonly header: SnapshotHeader; readonly view: StateView } {
    const view = captureState(this.#ports.fsm.state);
    const { index: membershipIndex, membership } = this.#membership;
    const meta: SnapshotMeta = { index: view.index, term: view.term, membership, membershipIndex };
    const { logId, first: firstOffset, last: lastOffset, wallMs } = view.events;
    return { header: { meta, logId, firstOffset, lastOffset, wallMs, ...this.#ports.origin }, view };
  }

  /** Fetches the offered snapshot from the leader and replaces the state and the log with it. */
  fetch({ from, meta }: { readonly from: ServerId; readonly meta: SnapshotMeta }): void {
    const before = this.#work ?? Promise.resolve();
    const abort = new AbortController();
    this.#fetching = abort;
    this.#begin(() => before.then(() => this.#fetch(from, meta, abort.signal)));
  }

  /** Cancels the fetch. Neither `installed` nor `failed` is called. */
  cancelFetch(): void {
    this.#fetching?.abort(new ExpectedError('NOT_LEADER', 'the leader has changed'));
  }

  /** Handles the RPC `snapshot.read`: returns one chunk of a snapshot to a server that is fetching it. */
  async serve(
    { meta, position }: { readonly meta: SnapshotMeta; readonly position: number },
    peer: ServerId,
  ): Promise<{ bytes: Uint8Array; size: number }> {
    const { snapshots } = this.#ports;
    const snapshot = snapshots.find(meta);
    if (snapshot !== null) {
      return { bytes: await snapshots.readBytes(snapshot, position, chunkBytes), size: snapshot.size };
    }
    this.#host?.sent(peer, false);
    throw new ExpectedError('NOT_FOUND', `the snapshot at index ${meta.index} was replaced by a newer one`);
  }

  #limit(name: keyof SnapshotLimits): number {
    const bytes = Math.max(this.#plainBytes, this.#ports.snapshots.newest?.size ?? 0);
    return this.#limits[name] * Math.max(1, bytes / scalesFrom[name]);
  }

  #begin(work: () => Promise<void>): void {
    const done = work()
      .catch((error: unknown) => this.#host?.halt(error))
      .finally(() => {
        if (this.#work === done) this.#work = null;
      });
    this.#work = done;
  }

  async #take(): Promise<void> {
    const { events, snapshots, log } = this.#ports;
    const { header, view } = this.capture();
    await events.flushed();
    this.#plainBytes = 0;
    const pieces = encodeState(view).map((piece) => {
      this.#plainBytes += plainSizeOf(piece);
      return piece;
    });
    await snapshots.write(header, pieces);
    await log.compactTo(header.meta);
  }

  async #fetch(from: ServerId, meta: SnapshotMeta, signal: AbortSignal): Promise<void> {
    const { log, events, fsm, logger } = this.#ports;
    let state: State;
    try {
      state = await loadState(this.#ports.snapshots, await this.#pull(from, meta, signal));
      signal.throwIfAborted();
    } catch (error) {
      // A failed fetch is harmless: nothing on this server has changed, and the leader will offer a snapshot
      // again.
      const reason = messageOf(signal.aborted ? signal.reason : error);
      logger.warn(`cannot fetch the snapshot at index ${meta.index} from server ${from}: ${reason}`);
      if (!signal.aborted) this.#host?.failed();
      return;
    }
    // Pause Raft, so that this server cannot follow a new leader before the snapshot is installed.
    await this.#host?.pause();
    await events.reset(state.events);
    await log.installSnapshot(meta);
    fsm.replace(state);
    this.#membership = { index: meta.membershipIndex, membership: meta.membership };
    this.#entries = 0;
    this.#bytes = 0;
    logger.info(`installed the leader's snapshot at index ${meta.index}`);
    this.#host?.installed(meta);
  }

  async #pull(from: ServerId, meta: SnapshotMeta, signal: AbortSignal): Promise<StoredSnapshot> {
    const receiver = await this.#ports.snapshots.receive(meta);
    try {
      for (;;) {
        signal.throwIfAborted();
        const params = { meta, position: receiver.position };
        const rpc = this.#ports.rpc(from);
        const { bytes } = await rpc.call('snapshot.read', params, { timeoutMs: chunkTimeoutMs, signal });
        if (bytes.length === 0) break;
        await receiver.write(bytes);
      }
      await receiver.finish();
      const stored = this.#ports.snapshots.find(meta);
      assert(stored !== null, 'the received snapshot is stored');
      return stored;
    } catch (error) {
      await receiver.abort().catch(() => {});
      throw error;
    }
  }
}

/**
 * Reads the state from a stored snapshot. Throws DISK_DAMAGED, or VERSION_TOO_OLD when a newer version has
 * written it.
 */
export async function loadState(snapshots: SnapshotStore, snapshot: StoredSnapshot): Promise<State> {
  const builder = new StateBuilder();
  for await (const piece of snapshots.content(snapshot)) builder.addPiece(piece);
  return builder.finish();
}
