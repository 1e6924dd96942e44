/**
 * Prevents a retry of a skipped Raft entry from stopping the servers again, since agents, API clients and the
 * leader's tasks all retry a write that got no response. The leader first applies such a command to a copy of
 * the state, and refuses the command if that throws.
 */
import { ExpectedError } from '../../../proto/errors.ts';
import type { SkippedEntry } from '../../../proto/raft/raft.ts';
import { type Command, encodeCommand } from '../../state/fsm/command.ts';
import { EntryFailure, repetitionKey } from '../../state/fsm/entry-failure.ts';
import type { Fsm } from '../../state/fsm/fsm.ts';

/**
 * Returns a BAD_REQUEST error if the command resembles a skipped entry and also throws in a trial run;
 * otherwise null.
 */
export function refusalAfterTrial(
  fsm: Fsm,
  skipped: readonly SkippedEntry[],
  command: Command,
): ExpectedError | null {
  if (skipped.length === 0) return null;
  const key = repetitionKey(command.body);
  const similar = skipped.findLast((entry) => entry.key === key);
  if (similar === undefined || !failsOnCopy(fsm, command)) return null;
  const text = `this write is refused because it would stop the servers, as the skipped Raft log entry ${similar.index} did`;
  return new ExpectedError('BAD_REQUEST', text);
}

function failsOnCopy(fsm: Fsm, command: Command): boolean {
  const { index, term } = fsm.state;
  try {
    fsm.copy().apply({ index: index + 1, term, kind: 'command', data: encodeCommand(command) });
    return false;
  } catch (error) {
    if (error instanceof EntryFailure) return true;
    throw error;
  }
}
