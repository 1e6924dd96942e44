/** Explains why the page may be out of date: the agent does not respond, or the servers have no leader. */
import type { ClusterStatus } from '../../api/http/ui/cluster-status-schemas.ts';
import { remoteTrouble } from '../../api/text/problems.ts';

export interface Trouble {
  readonly kind: 'agent gone' | 'no quorum' | 'no leader';
  readonly title: string;
  readonly text: string;
}

/**
 * How long the agent may be silent before the page reports it as gone. A single lost request should not raise
 * an alarm.
 */
const silentMsMax = 6_000;
/** How long a missing leader is treated as an ongoing election. An election normally takes a few seconds. */
const electionMsMax = 20_000;

export function describeTrouble({
  status,
  isLost,
  silentMs,
  leaderlessMs,
}: {
  readonly status: ClusterStatus | null;
  readonly isLost: boolean;
  /** Time since the last response of the agent. */
  readonly silentMs: number;
  /** Time for which the page has seen no leader. */
  readonly leaderlessMs: number;
}): Trouble | null {
  if (isLost && (silentMs > silentMsMax || status === null)) {
    const name = status === null ? 'This agent' : `The agent ${status.Agent}`;
    return {
      kind: 'agent gone',
      title: `${name} does not respond`,
      text: 'Everything below may have changed since.',
    };
  }
  if (status === null || status.Leader !== '') return null;
  const { Servers } = status;
  const gone = Servers.filter(({ State }) => State !== 'alive' && State !== 'suspect').length;
  const kept = 'Agents keep their results and send them later.';
  if (status.IsRemote) {
    return { kind: 'no quorum', title: remoteTrouble(status), text: status.Error || kept };
  }
  if (Servers.length === 0) {
    return { kind: 'no quorum', title: 'No server is known: nothing is recorded', text: kept };
  }
  if (Servers.length - gone <= Servers.length / 2) {
    const count =
      Servers.length === 1 ? 'The only server is gone' : `${gone} of ${Servers.length} servers are gone`;
    return { kind: 'no quorum', title: `${count}: nothing is recorded`, text: kept };
  }
  const kind = leaderlessMs > electionMsMax ? 'no quorum' : 'no leader';
  if (status.Error !== '')
    return { kind, title: `The agent ${status.Agent} reaches no server`, text: status.Error };
  const title =
    kind === 'no leader'
      ? 'The servers are electing a leader'
      : 'The servers have no leader: nothing is recorded';
  return { kind, title, text: kept };
}
