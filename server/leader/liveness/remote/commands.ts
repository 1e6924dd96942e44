/** Builds the Raft commands with which the leader logs that a remote host has failed or left. */

import type { RemoteRow } from '../../../../proto/schema/catalog.ts';
import type { FailureEvidence } from '../../../../proto/schema/failure.ts';
import { noEvidence } from '../../../../proto/wording/failure-sentence.ts';
import type { CommandBody } from '../../../state/fsm/command.ts';
import type { Estimate } from '../../../state/fsm/estimates.ts';
import { failCommand, leaveCommand } from '../commands.ts';
import { wallMsOf } from '../observation.ts';
import type { Verdict } from './links.ts';

export interface Failure extends Verdict {
  /** The last contact that a server remembers, in Unix milliseconds. */
  readonly contact: { readonly server: string; readonly wallMs: number } | null;
  /** Whether no later contact can be missing. Only then does the absence count from `contact`. */
  readonly isLastContactKnown: boolean;
  /** The limits of the time of the failure, if the servers have been down since the last contact. */
  readonly estimate?: Estimate | undefined;
}

/**
 * `witnesses` are the servers that have replied. The hosts of one link share a command, up to `hostsMax` in
 * each.
 */
export function failureCommands(
  failures: readonly Failure[],
  witnesses: Iterable<string>,
  hostsMax: number,
): CommandBody[] {
  const Witnesses = [...witnesses].sort();
  const bodyOf = ({ row, link, contact, reachedInSite, isLastContactKnown, estimate }: Failure) => {
    const evidence: FailureEvidence = {
      ...noEvidence,
      Reason: 'timeout',
      // A remote host has no address that the servers could probe.
      Address: row.name,
      Witnesses,
      LastContact: contact && new Date(contact.wallMs).toISOString(),
      Server: contact?.server ?? '',
      Site: row.remote.site,
      ReachedInSite: reachedInSite,
      ...(link === 'servers' && { AllRemoteLost: true }),
    };
    const { kind: _, ...body } = failCommand(row, evidence);
    return {
      ...body,
      ...(contact && isLastContactKnown && { contactWallMs: contact.wallMs }),
      ...(estimate && { estimate }),
    };
  };
  const commands = failures
    .filter(({ link }) => link === null)
    .map((failure): CommandBody => {
      const body = bodyOf(failure);
      if (failure.row.state === 'alive') return { kind: 'node.failed', ...body };
      return { kind: 'node.failedAlone', node: body.node, life: body.life, evidence: body.evidence };
    });
  for (const link of ['site', 'servers'] as const) {
    // The first host of a site gives the site its evidence, so the host with the newest contact comes first.
    const hosts = failures
      .filter((failure) => failure.link === link)
      .sort((a, b) => (b.contact?.wallMs ?? 0) - (a.contact?.wallMs ?? 0))
      .map(bodyOf);
    for (let at = 0; at < hosts.length; at += hostsMax)
      commands.push({ kind: 'link.failed', link, hosts: hosts.slice(at, at + hostsMax) });
  }
  return commands;
}

/**
 * For a leave that the agent announced `agoMs` ago, or at an unknown time. A leave from before the election
 * is logged with its time.
 */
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
