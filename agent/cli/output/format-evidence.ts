/** Formats the `Evidence` of an event for the terminal. */

import { isRecord } from '../../../proto/encoding/type-guards.ts';
import type { FailedProbe, FailureEvidence, GossipDetails } from '../../../proto/schema/failure.ts';
import { durationText } from '../../../proto/time/duration.ts';
import { causeOf } from '../../../proto/wording/check-output.ts';
import { failureSentence, isFailureEvidence } from '../../../proto/wording/failure-sentence.ts';
import { plainDisplay, stripControlChars } from '../terminal.ts';
import { wrap } from './width.ts';

/**
 * Returns indented lines with a newline at the end. Evidence that is neither of a failed node nor of a target
 * is shown as JSON.
 */
export function formatEvidence(evidence: unknown, { columns } = plainDisplay): string {
  const lines = isFailureEvidence(evidence)
    ? describe(evidence)
    : (agentLines(evidence) ?? [JSON.stringify(evidence)]);
  return `${lines.map((line) => `  ${wrap(stripControlChars(line), columns - 4).join('\n    ')}`).join('\n')}\n`;
}

/**
 * Returns a line for each agent that checks a target, with what the agent saw. Null for other evidence, and
 * if there was no agent.
 */
export function agentLines(evidence: unknown): string[] | null {
  const agents = isRecord(evidence) && Array.isArray(evidence.Agents) ? evidence.Agents.filter(isRecord) : [];
  const lines = agents.map(
    ({ Node, Status, Output }) => `${Node}: ${Status}${Output ? `: ${causeOf(String(Output))}` : ''}`,
  );
  return lines.length === 0 ? null : lines;
}

/** What happened at one time. Only the first line shows the time. */
interface Entry {
  readonly at: string;
  readonly lines: readonly string[];
}

function describe(evidence: FailureEvidence): string[] {
  const { Gossip, DeclaredBy } = evidence;
  if (Gossip === null) return [failureSentence(evidence)];
  const { FirstProbe, LastProbe } = Gossip;
  const probes = FirstProbe?.At === LastProbe?.At ? [LastProbe] : [FirstProbe, LastProbe];
  const entries = [
    ...probes.flatMap((probe) => (probe === null ? [] : describeProbe(DeclaredBy, probe))),
    describeSuspicion(Gossip),
    describeFailure(evidence, Gossip),
  ];
  const sorted = entries.toSorted((one, other) => Date.parse(one.at) - Date.parse(other.at));
  return [
    ...sorted.flatMap(({ at, lines: [first, ...more] }) => [`${at}  ${first}`, ...more]),
    describeHealth(DeclaredBy, Gossip),
  ];
}

function describeProbe(agent: string, { At, Address, TimeoutMs, Helpers, Tcp }: FailedProbe): Entry {
  const outcome =
    Tcp === 'refused'
      ? ': no answer over UDP, connection refused over TCP.'
      : `: no answer within ${TimeoutMs} ms.`;
  const lines = [`${agent} probed ${Address}${outcome}`];
  const results = Helpers.map(({ Name, Result }) => `${Name} (${helperResults[Result] ?? Result})`);
  if (results.length > 0) lines.push(`Indirect pings: ${results.join(', ')}.`);
  if (Tcp !== 'not tried' && Tcp !== 'refused') lines.push(`TCP ping: ${tcpResults[Tcp] ?? Tcp}.`);
  return { at: At, lines };
}

const tcpResults: Readonly<Record<string, string>> = { 'no reply': 'connected, but no reply' };

const helperResults: Readonly<Record<string, string>> = {
  timeout: 'did not reply',
  nack: 'no answer either',
  refused: 'connection refused',
};

function describeSuspicion({ SuspectedBy, SuspectedAt, Suspicion, Confirmations }: GossipDetails): Entry {
  const { MinMs, MaxMs, ConfirmationsRequired } = Suspicion;
  const timeout = MinMs === MaxMs ? duration(MinMs) : `${duration(MinMs)} to ${duration(MaxMs)}`;
  const lines = [`${SuspectedBy} suspected it; suspicion timeout ${timeout}.`];
  const confirmed = Confirmations.map(({ From, AfterMs }) => `${From} after ${duration(AfterMs)}`);
  if (confirmed.length > 0) lines.push(`Confirmed by ${confirmed.join(', ')}.`);
  else if (ConfirmationsRequired > 0) lines.push('No other member confirmed it.');
  return { at: SuspectedAt, lines };
}

function describeFailure(
  { DeclaredBy, Reason }: FailureEvidence,
  { FailedAt, Suspicion }: GossipDetails,
): Entry {
  const why = Reason === 'refused' ? 'the process is gone' : 'it did not refute the suspicion';
  return {
    at: FailedAt,
    lines: [`${DeclaredBy} declared it failed after ${duration(Suspicion.DurationMs)}: ${why}.`],
  };
}

function describeHealth(agent: string, { HealthScore, LoopLagMs, Members }: GossipDetails): string {
  const stall = LoopLagMs < 1 ? 'no stall' : `longest stall ${duration(LoopLagMs)}`;
  return `Health of ${agent}: score ${HealthScore} (0 is healthy), ${stall}; it knew ${Members} members.`;
}

function duration(ms: number): string {
  return durationText(ms, 'exact');
}
