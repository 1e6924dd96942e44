/**
 * Says in one sentence why a host was gone, and for how long. The state machine writes the sentence into the
 * `Output` of the event of the return. From there it reaches `rollcall why`, the lists of events, the web
 * page and the notification of the recovery.
 */
import type { AbsenceReason } from '../schema/absence.ts';
import type { AbsenceEvidence } from '../schema/event-fields.ts';
import { about } from '../schema/event-time.ts';
import { durationText } from '../time/duration.ts';

/**
 * A notification about several hosts shows 100 characters for each host, so a whole sentence must not be
 * longer.
 */
const causes: Readonly<Record<AbsenceReason, string>> = {
  host_crashed: 'the host lost power or crashed, and has booted again',
  host_rebooted: 'the agent was stopped in order, and the host has rebooted',
  agent_killed: 'the agent crashed or was killed; the host did not reboot',
  agent_restarted: 'the agent was stopped and started again; the host did not reboot',
  paused: 'the agent was paused, for example by SIGSTOP or a frozen container',
  // The clocks of a paused virtual machine stand still too, so its agent cannot notice the pause.
  unreachable: 'the agent kept running; the network failed, or the virtual machine was paused',
};

/**
 * For example: `Gone for 12 min: the host lost power or crashed, and has booted again.` Returns '' if the
 * reason is not known.
 */
export function absenceSentence(
  evidence: AbsenceEvidence | null | undefined,
  { precision, isEstimated = false }: { readonly precision?: 'cut'; readonly isEstimated?: boolean } = {},
): string {
  const cause = causeOf(evidence ?? {});
  if (cause === '') return '';
  const AbsentMs = evidence?.AbsentMs;
  if (AbsentMs === undefined) return `Was gone: ${cause}.`;
  return `Gone for ${about(isEstimated)}${durationText(AbsentMs, precision)}: ${cause}.`;
}

function causeOf(evidence: AbsenceEvidence): string {
  const { Absence, Rebooted } = evidence;
  if (Absence === undefined)
    return Rebooted ? 'the agent crashed or was killed, and the host has rebooted since' : '';
  return (Absence === 'agent_killed' && killText(evidence)) || causes[Absence];
}

/** Returns '' if the service manager has not said how the process ended. */
function killText({ Signal, OutOfMemory }: AbsenceEvidence): string {
  if (OutOfMemory) return 'the agent was killed because memory ran out';
  return Signal === undefined ? '' : `the agent was killed by the signal ${Signal}`;
}
