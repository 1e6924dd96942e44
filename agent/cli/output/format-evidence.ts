/** The evidence of a `node.failed` event as text. */

import { formatDuration } from '../../../proto/text/duration.ts';
import { evidenceReason } from '../../../proto/text/evidence-reason.ts';
import { isRecord } from '../../../proto/type-guards.ts';
import type { FailureEvidence } from '../../gossip/detector/explain-failure.ts';
import { plainDisplay, stripControlChars } from '../terminal.ts';
import { wrap } from './width.ts';

type Probe = NonNullable<FailureEvidence['lastProbe']>;
type Evidence = FailureEvidence & { readonly lastProbe: Probe };

/** Indented lines with a newline at the end. Evidence in another format (of an older or newer agent) is shown as JSON. */
export function formatEvidence(evidence: unknown, { columns } = plainDisplay): string {
  const lines = isKnownFormat(evidence)
    ? describe(evidence)
    : (agentLines(evidence) ?? [evidenceReason(evidence) ?? JSON.stringify(evidence)]);
  return `${lines.map((line) => `  ${wrap(stripControlChars(line), columns - 4).join('\n    ')}`).join('\n')}\n`;
}

/** What each agent saw of a target; null for other evidence, and if there was no agent. */
export function agentLines(evidence: unknown): string[] | null {
  const agents = isRecord(evidence) && Array.isArray(evidence.Agents) ? evidence.Agents.filter(isRecord) : [];
  const lines = agents.map(
    ({ Node, Status, Output }) => `${Node}: ${Status}${Output ? `: ${String(Output).split('\n')[0]}` : ''}`,
  );
  return lines.length === 0 ? null : lines;
}

function isKnownFormat(evidence: unknown): evidence is Evidence {
  if (!isRecord(evidence)) return false;
  const { confirmations, lastProbe, suspicion } = evidence;
  return (
    isRecord(suspicion) &&
    Array.isArray(confirmations) &&
    isRecord(lastProbe) &&
    Array.isArray(lastProbe.helpers)
  );
}

/** What happened at one time; only the first line shows the time. */
interface Entry {
  readonly at: string;
  readonly lines: readonly string[];
}

function describe(evidence: Evidence): string[] {
  const { firstProbe, lastProbe } = evidence;
  const probes =
    firstProbe === null || firstProbe.at === lastProbe.at ? [lastProbe] : [firstProbe, lastProbe];
  const entries = [
    ...probes.map((each) => describeProbe(evidence, each)),
    describeSuspicion(evidence),
    describeFailure(evidence),
  ];
  const sorted = entries.toSorted((one, other) => Date.parse(one.at) - Date.parse(other.at));
  return [
    ...sorted.flatMap(({ at, lines: [first, ...more] }) => [`${at}  ${first}`, ...more]),
    describeHealth(evidence),
  ];
}

function describeProbe({ declaredBy }: Evidence, { at, address, timeoutMs, helpers, tcp }: Probe): Entry {
  const outcome =
    tcp === 'refused'
      ? ': no answer over UDP, connection refused over TCP.'
      : `: no answer within ${timeoutMs} ms.`;
  const lines = [`${declaredBy} probed ${address}${outcome}`];
  const results = helpers.map(({ name, result }) => `${name} (${helperResults[result] ?? result})`);
  if (results.length > 0) lines.push(`Indirect pings: ${results.join(', ')}.`);
  if (tcp !== 'not tried' && tcp !== 'refused') lines.push(`TCP ping: ${tcpResults[tcp] ?? tcp}.`);
  return { at, lines };
}

const tcpResults: Readonly<Record<string, string>> = { 'no reply': 'connected, but no reply' };

const helperResults: Readonly<Record<string, string>> = {
  timeout: 'did not reply',
  nack: 'no answer either',
  refused: 'connection refused',
};

function describeSuspicion({ suspectedBy, suspectedAt, suspicion, confirmations }: Evidence): Entry {
  const { minMs, maxMs, confirmationsRequired } = suspicion;
  const timeout = minMs === maxMs ? duration(minMs) : `${duration(minMs)} to ${duration(maxMs)}`;
  const lines = [`${suspectedBy} suspected it; suspicion timeout ${timeout}.`];
  const confirmed = confirmations.map(({ from, afterMs }) => `${from} after ${duration(afterMs)}`);
  if (confirmed.length > 0) lines.push(`Confirmed by ${confirmed.join(', ')}.`);
  else if (confirmationsRequired > 0) lines.push('No other member confirmed it.');
  return { at: suspectedAt, lines };
}

function describeFailure({ declaredBy, reason, failedAt, suspicion }: Evidence): Entry {
  const why = reason === 'refused' ? 'the process is gone' : 'it did not refute the suspicion';
  return {
    at: failedAt,
    lines: [`${declaredBy} declared it failed after ${duration(suspicion.durationMs)}: ${why}.`],
  };
}

function describeHealth({ declaredBy, healthScore, loopLagMs, members }: Evidence): string {
  const stall = loopLagMs < 1 ? 'no stall' : `longest stall ${duration(loopLagMs)}`;
  return `Health of ${declaredBy}: score ${healthScore} (0 is healthy), ${stall}; it knew ${members} members.`;
}

function duration(ms: number): string {
  return formatDuration(Math.round(ms));
}
