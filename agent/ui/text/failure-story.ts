/** Turns the evidence of a failed node into sentences for the web page: what was tried, by whom, and when. */

import type { FailedProbe, GossipDetails } from '../../../proto/schema/failure.ts';
import { durationText } from '../../../proto/time/duration.ts';
import { isFailureEvidence } from '../../../proto/wording/failure-sentence.ts';

export interface StoryStep {
  readonly atWallMs: number;
  readonly text: string;
}

export interface FailureStory {
  /** What the failure means, in one sentence. */
  readonly summary: string;
  readonly steps: readonly StoryStep[];
  /** A reason to doubt the failure; '' if there is none. */
  readonly doubt: string;
}

/**
 * Returns null if the evidence has no details from gossip. The `Output` of the event then says all that is
 * known.
 */
export function tellFailure(node: string, evidence: unknown): FailureStory | null {
  if (!isFailureEvidence(evidence) || evidence.Gossip === null) return null;
  const { DeclaredBy, Gossip } = evidence;
  const { FirstProbe, LastProbe, Suspicion } = Gossip;
  const probes = FirstProbe?.At === LastProbe?.At ? [LastProbe] : [FirstProbe, LastProbe];
  const agreed = Gossip.Confirmations.map(({ From }) => From);
  const others =
    agreed.length > 0
      ? `${list(agreed)} could not reach it either.`
      : Suspicion.ConfirmationsRequired > 0
        ? 'No other member confirmed it.'
        : '';
  const isCrash = evidence.Reason === 'refused';
  const steps = [
    ...probes.flatMap((probe) =>
      probe === null ? [] : { atWallMs: Date.parse(probe.At), text: tellProbe(DeclaredBy, probe) },
    ),
    {
      atWallMs: Date.parse(Gossip.SuspectedAt),
      text: `${Gossip.SuspectedBy} suspected that it had failed. ${others}`.trim(),
    },
    {
      atWallMs: Date.parse(Gossip.FailedAt),
      text: isCrash
        ? `${DeclaredBy} declared it failed.`
        : `${DeclaredBy} declared it failed: in ${durationText(Suspicion.DurationMs)} it did not contradict.`,
    },
  ];
  return {
    summary: summaryOf(node, isCrash, probes),
    steps: steps.sort((a, b) => a.atWallMs - b.atWallMs),
    // An overloaded agent can miss an answer, but it gets no refusal from a running one.
    doubt: isCrash ? '' : doubtOf(DeclaredBy, Gossip),
  };
}

/** A refused connection is a response, even if the failure was declared because of a timeout. */
function summaryOf(node: string, isCrash: boolean, probes: ReadonlyArray<FailedProbe | null>): string {
  if (isCrash) return `The host of ${node} responded, but the agent on it was not running.`;
  const wasRefused = probes.some(
    (probe) => probe?.Tcp === 'refused' || probe?.Helpers.some(({ Result }) => Result === 'refused'),
  );
  return wasRefused
    ? `The agent on ${node} did not answer, and a connection to it was refused: the agent had stopped, or a firewall was in the way.`
    : `${node} did not respond to any member: the host was down, or the network to it was.`;
}

function tellProbe(agent: string, { Address, TimeoutMs, Helpers, Tcp }: FailedProbe): string {
  if (Tcp === 'refused') return `${agent} pinged ${Address}: no answer, and the connection was refused.`;
  // A member that has not replied may be down itself, and then has not tried.
  const report = (result: string, text: string) => {
    const names = Helpers.filter(({ Result }) => Result === result).map(({ Name }) => Name);
    return names.length === 0 ? '' : ` ${list(names)} tried too, ${text}.`;
  };
  const others = report('nack', 'without an answer') + report('refused', 'and the connection was refused');
  return `${agent} pinged ${Address}: no answer within ${TimeoutMs} ms.${others}`;
}

/**
 * If the agent that declared the failure was overloaded, it may have missed the answers of a healthy node.
 */
function doubtOf(agent: string, { HealthScore, LoopLagMs }: GossipDetails): string {
  if (HealthScore === 0 && LoopLagMs < 500) return '';
  const stall = LoopLagMs < 500 ? '' : ` It had stood still for ${durationText(Math.max(1_000, LoopLagMs))}.`;
  return `${agent} had trouble itself at that time, so look at it too.${stall}`;
}

function list(names: readonly string[]): string {
  if (names.length < 3) return names.join(' and ');
  return `${names.slice(0, 2).join(', ')} and ${names.length - 2} more`;
}
