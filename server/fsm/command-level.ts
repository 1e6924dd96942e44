/** The command level that all servers of the cluster have agreed on; see `proto/version.ts`. */
import { ExpectedError } from '../../proto/errors.ts';
import type { CommandBody, CommandKind } from '../../proto/schema/command.ts';
import { commandLevels } from '../../proto/version.ts';
import type { Body, Change } from './change.ts';
import type { ApplyResult } from './outcome.ts';

export function levelOf(kind: CommandKind): number {
  return commandLevels.needed[kind];
}

/** Replaces a command with its successor if all servers support that. */
export function upgradeCommand(body: CommandBody, level: number): CommandBody {
  const kind = 'acl.token.store';
  return body.kind === 'acl.token.put' && level >= levelOf(kind) ? { ...body, kind } : body;
}

/** Throws PROTOCOL when the cluster uses a higher level than this server supports. `where` names the source in the error. */
export function checkLevel(level: number, where: string): void {
  const { supported } = commandLevels;
  if (level <= supported) return;
  throw new ExpectedError(
    'PROTOCOL',
    `${where} needs command level ${level}, but this server supports only ${supported}: upgrade it and start it again. No data is lost.`,
  );
}

export function applyLevelRaise({ state, index }: Change, { level }: Body<'level.raise'>): ApplyResult {
  checkLevel(level, `Raft log entry ${index}`);
  state.level = Math.max(state.level, level);
  return {};
}
