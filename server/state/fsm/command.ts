/**
 * The commands in the Raft log. A server that does not know the kind of a command stops with an error instead
 * of guessing. The leader writes the wall clock time and the cluster time into each command, because the state
 * machine must not read a clock.
 */

import { type CodecLimit, CompactCodec, decode } from '../../../proto/encoding/codec.ts';
import { ExpectedError } from '../../../proto/errors.ts';
import { commandLevels } from '../../../proto/version.ts';
import { bodyAtLevel, type StoredBody, todaysBody } from '../upgrade/commands.ts';
import { type PackedRegister, packRegister, unpackRegister } from './catalog/register-encoding.ts';
import type { Change, CommandAuthor } from './change.ts';
import { commandShapes } from './command-shapes.ts';
import { ruleOf } from './former-rules.ts';
import { type PackedBatch, packBatch, unpackBatch } from './notify/encoding.ts';
import { type CommandError, type CommandResult, unchanged } from './outcome.ts';
import { removeMapPrototypes } from './plain-data.ts';
import { type Commands, type State, tables } from './state.ts';
import type { CommandTime } from './table.ts';

export type CommandKind = keyof Commands;

/** The body of one kind of command. */
export type Body<Kind extends CommandKind> = Kind extends unknown
  ? { kind: Kind } & Parameters<Commands[Kind]['apply']>[1]
  : never;

export type CommandBody = Body<CommandKind>;

/** The result of one kind of command that was not rejected. */
export type CommandResultOf<Kind extends CommandKind> = CommandResult &
  Exclude<ReturnType<Commands[Kind]['apply']>, { error: CommandError }>;

export interface Command {
  /**
   * The servers' wall clock in Unix milliseconds (`server/raft/consensus/wall-clock.ts`). May decrease from
   * one command to the next.
   */
  readonly wallMs: number;
  /** Elapsed time of the cluster in milliseconds, for all deadlines (`server/state/fsm/cluster-clock.ts`). */
  readonly clusterMs: number;
  /**
   * Number of steps of the wall clock that the leader had applied. The command is rejected if another step
   * comes before it in the log, because its times are then wrong. Omitted by repairs, which run without a
   * leader.
   */
  readonly clockSteps?: number;
  /**
   * Set if `wallMs` comes from the clocks of hosts that have booted since the last leader ran
   * (`unconfirmed-stop.ts`).
   */
  readonly isAfterBoot?: boolean;
  /**
   * The API client and Idempotency-Key of an HTTP write, or null. The command's result is stored under them
   * for a limited time.
   */
  readonly idempotencyKey: { readonly client: string; readonly key: string } | null;
  /**
   * Ids of the recurring silences that are active at the time of this command; omitted if there are none. The
   * leader computes them for all servers, because servers may have different time zone data.
   */
  readonly recurringSilences?: readonly string[];
  /** Who has asked for this command. Its events name that author; see `Change.emit`. */
  readonly author?: CommandAuthor;
  readonly body: CommandBody;
}

const commands = new Map(
  tables.flatMap((table) =>
    Object.entries(table.commands).map(([kind, definition]) => [kind, { table, definition }] as const),
  ),
);

/**
 * Returns the command level (the version of the set of Raft commands) that the cluster must have reached to
 * use this kind of command.
 */
export function levelOf(kind: CommandKind): number {
  return commands.get(kind)?.definition.level ?? commandLevels.previous;
}

/**
 * Returns the error with which the command would be rejected now, or null; see `CommandDefinition.refusal`.
 */
export function refusalOf(state: Readonly<State>, body: CommandBody, now: CommandTime): CommandError | null {
  return commands.get(body.kind)!.definition.refusal?.(state as never, body as never, now)?.error ?? null;
}

/** Applies a command to its table, and returns the result fields that are specific to that command. */
export function applyBody(change: Change<State>, body: CommandBody): object {
  const { table, definition } = commands.get(body.kind)!;
  const result = ruleOf(change.state, definition.apply)(change, body as never);
  if (result !== unchanged && !('error' in result)) change.markChanged(table.name);
  return result;
}

const compactCodec = new CompactCodec(commandShapes);
/** A compact entry is a list that holds the command, so that its first byte tells it from a plain map. */
const listOfOne = 0x91;

/** Encodes a command for the Raft log of a cluster at this command level. Throws TOO_LARGE above the limit. */
export function encodeCommand(
  command: Command,
  level = commandLevels.supported,
  limit?: CodecLimit,
): Uint8Array {
  return compactCodec.encode([{ ...command, body: bodyAtLevel(level, packedBody(command.body)) }], limit);
}

function packedBody(body: CommandBody): StoredBody {
  if (body.kind === 'catalog.register') return packRegister(body);
  return body.kind === 'notify.store' ? { ...body, ...packBatch(body) } : body;
}

/**
 * Decodes a command without checking whether this server supports it. Throws PROTOCOL for bytes that are not
 * a value.
 */
export function readCommand(data: Uint8Array): Command {
  const decoded = data[0] === listOfOne ? (compactCodec.decode(data) as [unknown])[0] : decode(data);
  const command = decoded as { body: StoredBody };
  command.body = todaysBody(command.body);
  if (Array.isArray(command.body)) command.body = unpackRegister(command.body as unknown as PackedRegister);
  const { body } = command as Command;
  if (body.kind === 'notify.store') Object.assign(body, unpackBatch(body as unknown as PackedBatch));
  return command as Command;
}

/**
 * Decodes a command from the Raft log. Only its kind is checked, because commands are validated
 * before they enter the log. Throws VERSION_TOO_OLD if a newer server wrote a command that this server does
 * not support, since skipping it would make the servers' catalogs diverge.
 */
export function decodeCommand(data: Uint8Array, index: number): Command {
  const command = readCommand(data);
  removeMapPrototypes(command.body);
  const { kind } = command.body;
  if (!commands.has(kind)) {
    throw new ExpectedError(
      'VERSION_TOO_OLD',
      `Raft log entry ${index} has the command "${kind}", which this server does not support: a newer server wrote it. Upgrade this server and start it again. No data is lost.`,
    );
  }
  return command;
}
