/** Detects that this server has had no leader for longer than an election takes. */
import type { Clock, Timer } from '../../../proto/runtime/host.ts';
import type { SoftState } from '../core/ready.ts';
import type { RaftNode } from './raft-node.ts';

/**
 * Calls `then` once, after no leader has been known for `forMs` without interruption. Returns a function that
 * cancels it.
 */
export function onLeaderLost(
  source: Pick<RaftNode, 'softState' | 'onSoftState'>,
  clock: Clock,
  forMs: number,
  then: () => void,
): () => void {
  let timer: Timer | null = null;
  const look = ({ leader }: Pick<SoftState, 'leader'>) => {
    if (leader !== null) {
      timer?.cancel();
      timer = null;
    } else timer ??= clock.after(forMs, end);
  };
  const stopListening = source.onSoftState(look);
  const stop = () => {
    stopListening();
    timer?.cancel();
  };
  const end = () => {
    stop();
    then();
  };
  look(source.softState);
  return stop;
}
