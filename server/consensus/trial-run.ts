/**
 * Keeps the sender of a skipped entry from stopping the servers again: agents, API clients and tasks of the leader all repeat a
 * write that got no answer. The leader applies such a command to a copy of the state first, and refuses it if that throws.
 */
import { ExpectedError } from '../../proto/errors.ts';
import type { SkippedEntry } from '../../proto/raft.ts';
import { type Command, type CommandBody, encodeCommand } from '../fsm/command.ts';
import { EntryFailure, repetitionKey } from '../fsm/entry-failure.ts';
import type { Fsm } from '../fsm/fsm.ts';

/** The error (BAD_REQUEST) for a command that resembles a skipped entry and throws too; null for any other command. */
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
  // The agent sets aside the record that the error names, and delivers the other records.
  const singles = body.records.map((record) => ({ ...body, records: [record] }));
  const at = Math.max(0, firstFailure(fsm, command, singles));
  return new ExpectedError('BAD_REQUEST', `records.${at}: ${text}`);
}

/** Applies the bodies to one copy of the state. Returns the position of the first that throws, or -1. */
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
