/**
 * Sends entries and heartbeats to followers. Entries are sent once per `Ready` batch, so all proposals since
 * the previous batch share one append.
 */
import { assert } from '../../../../proto/assert.ts';
import type { LeaderState } from '../leader-state.ts';
import { sizeOf } from '../log.ts';
import type { RaftState } from '../state.ts';
import type { Progress } from './progress.ts';

/**
 * Maximum bytes of entries in an append that probes where a follower's log matches. Such appends are repeated
 * while a follower is busy, for example installing a snapshot, so a full-size append would be wasted each
 * time.
 */
const probeBytesMax = 64 * 1024;

/**
 * Sends each follower the entries that it can take. A follower whose matching index is not known yet is sent
 * one append as a probe. Other followers are sent appends up to the limit for unacknowledged appends.
 */
export function replicate(state: RaftState, leaderState: LeaderState): void {
  for (const peer of leaderState.peers) {
    if (peer.state === 'probe') probe(state, peer);
    else if (peer.state === 'replicate') stream(state, peer);
  }
}

/** Sends a heartbeat with the next sequence number and the commit index to all peers. */
export function sendHeartbeats(state: RaftState, leaderState: LeaderState): void {
  const round = leaderState.reads.startRound(state.ticks);
  for (const peer of leaderState.peers) {
    // Cap the commit index at what the follower has acknowledged, because its later entries may come from an
    // older leader.
    const commit = Math.min(peer.match, state.log.commit);
    peer.sentCommit = Math.max(peer.sentCommit, commit);
    state.send({ type: 'heartbeat', to: peer.id, commit, round });
  }
}

/**
 * Repeats snapshot offers that may have been lost. After `snapshotTicks` the follower is offered the newest
 * snapshot.
 */
export function retrySnapshots(state: RaftState, leaderState: LeaderState): void {
  for (const peer of leaderState.peers) {
    const { pendingSnapshot } = peer;
    if (pendingSnapshot === null) continue;
    if (state.ticks - pendingSnapshot.sinceTicks >= state.config.snapshotTicks) {
      peer.becomeProbe(peer.match + 1);
    } else if (state.ticks - pendingSnapshot.repeatedTicks >= state.config.electionTicks) {
      pendingSnapshot.repeatedTicks = state.ticks;
      state.send({ type: 'snapshot', to: peer.id, meta: pendingSnapshot.meta, session: peer.session });
    }
  }
}

function probe(state: RaftState, peer: Progress): void {
  if (peer.isPaused) return;
  // Send an append even if it has no entries, because the response shows where the follower's log ends.
  if (sendAppend(state, peer, Math.min(state.config.appendBytesMax, probeBytesMax))) peer.pause();
}

/**
 * Sends appends to a follower in the `replicate` state, up to the limit for unacknowledged appends.
 *
 * An append that would only announce a new commit index is held back while a disk write is pending. New
 * proposals arrive during the write, and their append carries the commit index anyway. Under load, this
 * halves the number of messages.
 */
function stream(state: RaftState, peer: Progress): void {
  const { log } = state;
  let sent = false;
  while (peer.state === 'replicate' && peer.next <= log.lastIndex && !peer.windowIsFull) {
    if (!sendAppend(state, peer, state.config.appendBytesMax)) return;
    sent = true;
  }
  const mayTellCommit = !peer.windowIsFull && !log.hasPendingWrite && log.commit > peer.sentCommit;
  if (!sent && (peer.mayHaveLost || mayTellCommit)) sendAppend(state, peer, 0, !peer.mayHaveLost);
  peer.mayHaveLost = false;
}

/**
 * Sends one append from `next` on, without entries when `bytesMax` is 0. Returns false when nothing could be
 * sent.
 */
function sendAppend(state: RaftState, peer: Progress, bytesMax: number, isCommitOnly = false): boolean {
  const { log } = state;
  const prevIndex = peer.next - 1;
  const prevTerm = log.term(prevIndex);
  const entries = bytesMax === 0 ? [] : log.slice(peer.next, log.lastIndex + 1, bytesMax);
  if (prevTerm === undefined || entries === undefined) {
    offerSnapshot(state, peer);
    return false;
  }
  const { id: to, session } = peer;
  state.send({ type: 'append', to, prevIndex, prevTerm, entries, commit: log.commit, session, isCommitOnly });
  peer.sentCommit = Math.max(peer.sentCommit, Math.min(log.commit, prevIndex + entries.length));
  const last = entries[entries.length - 1];
  if (peer.state === 'replicate' && last !== undefined) {
    peer.sent(
      last.index,
      entries.reduce((sum, entry) => sum + sizeOf(entry), 0),
    );
  }
  return true;
}

/**
 * Offers a snapshot to a follower that needs an entry that was compacted. A peer that was removed, or has not
 * responded for an election timeout, is offered nothing until it responds again.
 */
function offerSnapshot(state: RaftState, peer: Progress): void {
  const lastContactTicks = state.ticks - peer.lastActiveTicks;
  if (lastContactTicks >= state.config.electionTicks || peer.removedTicks !== null) {
    peer.pause();
    return;
  }
  const meta = state.log.view.snapshot();
  assert(meta !== undefined, 'a snapshot contains the compacted entries');
  peer.becomeSnapshot(meta, state.ticks);
  state.send({ type: 'snapshot', to: peer.id, meta, session: peer.session });
}
