/** Transfers leadership to another voter: when this server stops, or when an operator requests it. */
import { ExpectedError } from '../../../proto/errors.ts';
import type { ServerId } from '../../../proto/raft/raft.ts';
import type { Clock } from '../../../proto/runtime/host.ts';
import type { PeerStatus } from '../core/ready.ts';
import type { RaftNode } from './raft-node.ts';

/**
 * Timeout of a leadership transfer. It covers the transfer itself, which the Raft core abandons after an
 * election timeout, and the election that follows.
 */
const transferMs = 3_000;

/**
 * Resolves when another server leads. Without `to`, the most up-to-date voter becomes leader. Rejects with
 * NOT_LEADER, NOT_FOUND when `to` is not a voter, or TIMEOUT.
 */
export async function transferLeadership(raftNode: RaftNode, clock: Clock, to: ServerId = ''): Promise<void> {
  const { id, peers } = raftNode.status();
  const target = to === '' ? mostUpToDateVoter(peers) : to;
  if (target === undefined) throw new ExpectedError('NOT_FOUND', 'there is no other voter');
  await new Promise<void>((resolve, reject) => {
    const settle = (act: () => void) => {
      timer.cancel();
      stopListening();
      act();
    };
    const timer = clock.after(transferMs, () => {
      const text = `server ${target} did not become leader within ${transferMs / 1000} s`;
      settle(() => reject(new ExpectedError('TIMEOUT', text)));
    });
    const stopListening = raftNode.onSoftState(({ leader }) => {
      if (leader !== null && leader !== id) settle(resolve);
    });
    const result = raftNode.transferLeadership(target);
    if (result === 'notLeader') settle(() => reject(new ExpectedError('NOT_LEADER')));
    else if (result !== 'started') {
      settle(() =>
        reject(new ExpectedError('NOT_FOUND', `server ${target} is not another voter of this cluster`)),
      );
    }
  });
}

function mostUpToDateVoter(peers: readonly PeerStatus[]): ServerId | undefined {
  const voters = peers.filter((peer) => peer.voter);
  voters.sort((a, b) => a.lastContactTicks - b.lastContactTicks || b.match - a.match);
  return voters[0]?.id;
}
