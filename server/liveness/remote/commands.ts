/** Builds the Raft commands with which the leader logs that a remote host has failed or left. */

import type { RemoteRow } from '../../../proto/schema/catalog.ts';
import type { FailureEvidence } from '../../../proto/schema/failure.ts';
import { noEvidence } from '../../../proto/text/failure-sentence.ts';
import type { CommandBody } from '../../fsm/command.ts';
import { failCommand, leaveCommand } from '../commands.ts';
import { wallMsOf } from '../observation.ts';
import type { OverdueHost } from './hooks.ts';

/** `witnesses` are the servers that have replied. The absence counts from the last contact only if no later contact can be missing. */
export function silenceCommand(
  { row, contact, reachedInSite }: OverdueHost,
  witnesses: Iterable<string>,
  isLastContactKnown: boolean,
): CommandBody {
  const evidence: FailureEvidence = {
    ...noEvidence,
    Reason: 'timeout',
    Witnesses: [...witnesses].sort(),
    LastContact: contact && new Date(contact.wallMs).toISOString(),
    Server: contact?.server ?? '',
    Site: row.remote.site,
    ReachedInSite: reachedInSite,
  };
  return {
    ...failCommand(row, evidence),
    ...(contact && isLastContactKnown && { contactWallMs: contact.wallMs }),
  };
}

/** For a leave that the agent announced `agoMs` ago, or at an unknown time. A leave from before the election is logged with its time. */
export function stopCommand(
  row: RemoteRow,
  agoMs: number | null,
  leadingMs: number,
  wallMs: number,
): CommandBody {
  const command = leaveCommand(row, 'leave');
  if (agoMs === null) return { ...command, isUnconfirmed: true };
  return agoMs > leadingMs ? { ...command, observedWallMs: wallMsOf(agoMs, wallMs) } : command;
}
