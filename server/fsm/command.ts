/**
 * Commands in the Raft log. Each has a kind and a version; a server that does not know the version stops with
 * an error instead of guessing. The leader sets both times, because the state machine must not read a clock.
 */

import { decode, encode } from '../../proto/codec.ts';
import { ExpectedError } from '../../proto/errors.ts';
import type { Change } from './change.ts';
import { type CommandError, type CommandResult, unchanged } from './outcome.ts';
import { removeMapPrototypes } from './plain-data.ts';
import { type Commands, type State, tables } from './state.ts';

export type CommandKind = keyof Commands;

/** The body of one kind of command. */
export type Body<Kind extends CommandKind> = Kind extends unknown
  ? { kind: Kind; v: Commands[Kind]['version'] } & Parameters<Commands[Kind]['apply']>[1]
  : never;

export type CommandBody = Body<CommandKind>;

/** The result of one kind of command that was not rejected. */
export type CommandResultOf<Kind extends CommandKind> = CommandResult &
  Exclude<ReturnType<Commands[Kind]['apply']>, { error: CommandError }>;

export interface Command {
  /** Leader's wall clock in Unix milliseconds, for display. May decrease from one command to the next. */
  readonly wallMs: number;
  /** Elapsed time of the cluster in milliseconds, for all deadlines (`server/fsm/cluster-clock.ts`). */
  readonly clusterMs: number;
  /** Client and idempotency key of an HTTP write. Results are kept for a limited time. */
  readonly idempotencyKey: { readonly client: string; readonly key: string } | null;
  /**
   * Ids of the recurring silences that apply at this time; missing when there are none. Only the leader computes them, because servers may
   * have different time zone data.
   */
  readonly recurringSilences?: readonly string[];
  readonly body: CommandBody;
}

const commands = new Map(
  tables.flatMap((table) =>
    Object.entries(table.commands).map(([kind, definition]) => [kind, { table, definition }] as const),
  ),
);

/** 1 for an unknown kind, which `decodeCommand` rejects. */
export function levelOf(kind: CommandKind): number {
  return commands.get(kind)?.definition.level ?? 1;
}

/** Returns the fields of the result that the command determines itself. */
export function applyBody(change: Change<State>, body: CommandBody): object {
  const { table, definition } = commands.get(body.kind)!;
  const result = definition.apply(change, body as never);
  if (result !== unchanged && !('error' in result)) change.markChanged(table.name);
  return result;
}

export function encodeCommand(command: Command): Uint8Array {
  return encode(command);
}

/**
 * Commands are validated before they enter the log; only kind and version are checked here. Throws PROTOCOL when a newer server
 * wrote a command that this one does not support: skipping it would make the catalogs differ.
 */
export function decodeCommand(data: Uint8Array, index: number): Command {
  const command = decode(data) as Command;
  removeMapPrototypes(command.body);
  const { kind, v } = command.body;
  if (commands.get(kind)?.definition.version !== v) {
    throw new ExpectedError(
      'PROTOCOL',
      `Raft log entry ${index} has the command "${kind}" in version ${v}, which this server does not support: a newer server wrote it. Upgrade this server and start it again. No data is lost.`,
    );
  }
  return command;
}
