/**
 * Prevents a retry of a skipped Raft entry from stopping the servers again, since agents, API clients and the
 * leader's tasks all retry a write that got no response. The leader first applies such a command to a copy of
 * the state, and refuses the command if that throws.
 */
import { ExpectedError } from '../../../proto/errors.ts';
import type { SkippedEntry } from '../../../proto/raft/raft.ts';
import { type Command, type CommandBody, encodeCommand } from '../../state/fsm/command.ts';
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
  const { body } = command;
  const key = repetitionKey(body);
  const similar = skipped.findLast((entry) => entry.key === key);
  if (similar === undefined || firstFailure(fsm, command, [body]) === -1) return null;
  const text = `this write is refused because it would stop the servers, as the skipped Raft log entry ${similar.index} did`;
  if (body.kind !== 'journal') return new ExpectedError('BAD_REQUEST', text);
  // The command is a batch of an agent's changes. Find the change that throws and name it in the error,
  // because agents up to version 1.1 read its position there to set it aside.
  const singles = body.records.map((record) => ({ ...body, records: [record] }));
  const at = Math.max(0, firstFailure(fsm, command, singles));
  return new ExpectedError('BAD_REQUEST', `records.${at}: ${text}`);
}

/**
 * Applies the commands in order to one copy of the state. Returns the position of the first command that
 * throws, or -1.
 */
function firstFailure(fsm: Fsm, command: Command, bodies: readonly CommandBody[]): number {
  const copy = fsm.copy();
  return bodies.findIndex((body) => {
    const { index, term } = copy.state;
    try {
      copy.apply({ index: index + 1, term, kind: 'command', data: encodeCommand({ ...command, body }) });
      return false;
    } catch (error) {
      if (error instanceof EntryFailure) return true;
      throw error;
    }
  });
}
