/**
 * Proposes a caller's command only if the state machine would accept it, so that a refused request writes
 * nothing.
 */
import { ExpectedError } from '../../../../proto/errors.ts';
import type { IdempotencyKey } from '../../../../proto/rpc/rpc.ts';
import type { Consensus } from '../../../raft/consensus/consensus.ts';
import type { CommandAuthor } from '../../../state/fsm/change.ts';
import { type CommandBody, type CommandResultOf, refusalOf } from '../../../state/fsm/command.ts';
import { repeatedResult } from '../../../state/fsm/fsm.ts';
import type { CommandError } from '../../../state/fsm/outcome.ts';

/**
 * Works like `RaftNode.propose`, and rejects with the same errors. The state machine still checks the
 * command, because another command may be applied first.
 */
export function proposeUnlessRefused<Body extends CommandBody>(
  consensus: Consensus,
  body: Body,
  idempotencyKey: IdempotencyKey | null = null,
  bytesMax?: number,
  author?: CommandAuthor,
): Promise<CommandResultOf<Body['kind']>> {
  const { raftNode } = consensus;
  if (errorOf(consensus, body, idempotencyKey) === null)
    return raftNode.propose(body, idempotencyKey, bytesMax, author);
  // A refusal is a read. A new leader may not have applied all writes yet, and an old leader may have been
  // replaced.
  return raftNode.readBarrier('default').then(() => {
    const error = errorOf(consensus, body, idempotencyKey);
    if (error !== null) throw new ExpectedError(error.code, error.message);
    return raftNode.propose(body, idempotencyKey, bytesMax, author);
  });
}

function errorOf(consensus: Consensus, body: CommandBody, key: IdempotencyKey | null): CommandError | null {
  const { state } = consensus.fsm;
  const now = consensus.now();
  const first = key === null ? undefined : state.idempotencyKeys.find(key, now.clusterMs);
  return first === undefined ? refusalOf(state, body, now) : repeatedResult(first, body.kind).error;
}
