/** The evidence of a failed node in sentences that a tired person understands: what was tried, by whom, and when. */
import { formatAge } from './time.ts';

/** The parts of a `node.failed` event's `Evidence` that the story uses; see `agent/gossip/detector/explain-failure.ts`. */
interface Evidence {
  readonly node: string;
  readonly declaredBy: string;
  readonly suspectedBy: string;
  readonly reason: string;
  readonly suspectedAt: string;
  readonly failedAt: string;
  readonly suspicion: { readonly durationMs: number; readonly confirmationsRequired: number };
  readonly confirmations: ReadonlyArray<{ readonly from: string }>;
  readonly firstProbe: Probe | null;
  readonly lastProbe: Probe;
  readonly healthScore: number;
  readonly loopLagMs: number;
}

interface Probe {
  readonly at: string;
  readonly address: string;
  readonly timeoutMs: number;
  readonly helpers: ReadonlyArray<{ readonly name: string; readonly result: string }>;
  readonly tcp: string;
}

export interface StoryStep {
  readonly atWallMs: number;
  readonly text: string;
}

export interface FailureStory {
  /** What it means, in one sentence. */
  readonly summary: string;
  readonly steps: readonly StoryStep[];
  /** A reason to doubt the failure; '' if there is none. */
  readonly doubt: string;
}

/** Null for evidence that another version of rollcall has written. */
export function tellFailure(value: unknown): FailureStory | null {
  if (!isEvidence(value)) return null;
  const { firstProbe, lastProbe, declaredBy, suspectedBy, confirmations, suspicion } = value;
  const isSame = firstProbe === null || firstProbe.at === lastProbe.at;
  const probes = isSame ? [lastProbe] : [firstProbe, lastProbe];
  const agreed = confirmations.map(({ from }) => from);
  const others =
    agreed.length > 0
      ? `${list(agreed)} could not reach it either.`
      : suspicion.confirmationsRequired > 0
        ? 'No other member confirmed it.'
        : '';
  const steps = [
    ...probes.map((probe) => ({ atWallMs: Date.parse(probe.at), text: tellProbe(declaredBy, probe) })),
    {
      atWallMs: Date.parse(value.suspectedAt),
      text: `${suspectedBy} suspected that it had failed. ${others}`.trim(),
    },
    {
      atWallMs: Date.parse(value.failedAt),
      text: `${declaredBy} declared it failed: in ${formatAge(suspicion.durationMs)} it did not contradict.`,
    },
  ];
  const isCrash = value.reason === 'refused';
  if (isCrash) steps[steps.length - 1]!.text = `${declaredBy} declared it failed.`;
  return {
    summary: isCrash
      ? `The host of ${value.node} responds, but the agent on it is not running.`
      : `${value.node} did not respond to any member: the host is down, or the network to it is.`,
    steps: steps.sort((a, b) => a.atWallMs - b.atWallMs),
    doubt: doubtOf(value),
  };
}

function isEvidence(value: unknown): value is Evidence {
  if (typeof value !== 'object' || value === null) return false;
  const { lastProbe, suspicion, confirmations } = value as Partial<Evidence>;
  return Array.isArray(lastProbe?.helpers) && typeof suspicion === 'object' && Array.isArray(confirmations);
}

function tellProbe(by: string, { address, timeoutMs, helpers, tcp }: Probe): string {
  if (tcp === 'refused') return `${by} pinged ${address}: no answer, and the connection was refused.`;
  const asked =
    helpers.length === 0 ? '' : ` ${list(helpers.map(({ name }) => name))} tried too, without an answer.`;
  return `${by} pinged ${address}: no answer within ${timeoutMs} ms.${asked}`;
}

/** An overloaded agent may be the one with the trouble. */
function doubtOf({ declaredBy, healthScore, loopLagMs }: Evidence): string {
  if (healthScore === 0 && loopLagMs < 500) return '';
  const stall = loopLagMs < 500 ? '' : ` It had stood still for ${formatAge(Math.max(1_000, loopLagMs))}.`;
  return `${declaredBy} had trouble itself at that time, so look at it too.${stall}`;
}

function list(names: readonly string[]): string {
  if (names.length < 3) return names.join(' and ');
  return `${names.slice(0, 2).join(', ')} and ${names.length - 2} more`;
}
