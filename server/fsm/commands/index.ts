/**
 * All command kinds with the version that this server supports and the function that applies them. A new kind needs a schema in
 * `proto/schema/command.ts`, a function in this folder and a line in this table.
 */
import { decode, encode } from '../../../proto/codec.ts';
import { ExpectedError } from '../../../proto/errors.ts';
import type { Command, CommandBody, CommandKind } from '../../../proto/schema/command.ts';
import type { Body, Change } from '../change.ts';
import { applyLevelRaise } from '../command-level.ts';
import type { ApplyResult } from '../outcome.ts';
import { applyNodeAbsence } from './absences.ts';
import { applyAcknowledge, applyLinkKey } from './acknowledgements.ts';
import {
  applyBootstrap,
  applyPolicyDelete,
  applyPolicyPut,
  applyTokenDelete,
  applyTokenPut,
  applyTokenStore,
} from './acl.ts';
import { applyDeregister } from './catalog-deregister.ts';
import { applyRegister } from './catalog-register.ts';
import { applySync } from './full-sync.ts';
import {
  applyNodeAlive,
  applyNodeEvidence,
  applyNodeFailed,
  applyNodeLeft,
  applyNodeReap,
} from './gossip-status.ts';
import { applyJournal } from './journal.ts';
import { applyNotifySave } from './notify.ts';
import { applyOutageBegin, applyOutageEnd } from './outages.ts';
import { applyRestoreBegin, applyRestoreFinish, applyRestorePiece } from './restore.ts';
import {
  applyAutopilotConfig,
  applyCursorPut,
  applyCursorRemove,
  applyLeaderElected,
  applySkip,
  applyTrim,
} from './server-commands.ts';
import { applyBan } from './servers.ts';
import { applySilencePut, applySilenceRemove } from './silences.ts';

interface Applier<K extends CommandKind> {
  readonly version: Body<K>['v'];
  readonly apply: (change: Change, body: Body<K>) => ApplyResult;
}

const appliers: { readonly [K in CommandKind]: Applier<K> } = {
  'node.alive': { version: 1, apply: applyNodeAlive },
  'node.failed': { version: 1, apply: applyNodeFailed },
  'node.left': { version: 1, apply: applyNodeLeft },
  'node.reap': { version: 1, apply: applyNodeReap },
  'node.evidence': { version: 1, apply: applyNodeEvidence },
  'node.absence': { version: 1, apply: applyNodeAbsence },
  journal: { version: 1, apply: applyJournal },
  sync: { version: 1, apply: applySync },
  'catalog.register': { version: 1, apply: applyRegister },
  'catalog.deregister': { version: 1, apply: applyDeregister },
  'leader.elected': { version: 1, apply: applyLeaderElected },
  'events.trim': { version: 1, apply: applyTrim },
  'server.ban': { version: 1, apply: applyBan },
  'autopilot.configure': { version: 1, apply: applyAutopilotConfig },
  'level.raise': { version: 1, apply: applyLevelRaise },
  'events.skip': { version: 1, apply: applySkip },
  'cursor.put': { version: 1, apply: applyCursorPut },
  'cursor.remove': { version: 1, apply: applyCursorRemove },
  'notify.save': { version: 1, apply: applyNotifySave },
  'restore.begin': { version: 1, apply: applyRestoreBegin },
  'restore.piece': { version: 1, apply: applyRestorePiece },
  'restore.finish': { version: 1, apply: applyRestoreFinish },
  'silence.put': { version: 1, apply: applySilencePut },
  'silence.remove': { version: 1, apply: applySilenceRemove },
  'notify.acknowledge': { version: 1, apply: applyAcknowledge },
  'outage.begin': { version: 1, apply: applyOutageBegin },
  'outage.end': { version: 1, apply: applyOutageEnd },
  'notify.linkKey': { version: 1, apply: applyLinkKey },
  'acl.token.put': { version: 1, apply: applyTokenPut },
  'acl.token.store': { version: 1, apply: applyTokenStore },
  'acl.token.delete': { version: 1, apply: applyTokenDelete },
  'acl.policy.put': { version: 1, apply: applyPolicyPut },
  'acl.policy.delete': { version: 1, apply: applyPolicyDelete },
  'acl.bootstrap': { version: 1, apply: applyBootstrap },
};

export function applyBody(change: Change, body: CommandBody): ApplyResult {
  const applier = appliers[body.kind] as Applier<CommandKind>;
  return applier.apply(change, body);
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
  const { kind, v } = command.body;
  if (!Object.hasOwn(appliers, kind) || appliers[kind].version !== v) {
    throw new ExpectedError(
      'PROTOCOL',
      `Raft log entry ${index} has the command "${kind}" in version ${v}, which this server does not support: a newer server wrote it. Upgrade this server and start it again. No data is lost.`,
    );
  }
  return command;
}
