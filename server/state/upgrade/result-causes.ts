/**
 * Before level 9, a result had only its output. These functions return the fields that it has today, and read
 * them from the sentences of release 2.0 if they are missing. They are also missing from the results
 * of older agents, and of programs that report through Consul's API. Do not adapt the patterns to a new wording.
 */
import type { CheckRow } from '../../../proto/schema/catalog.ts';
import type { CheckCause } from '../../../proto/schema/check-cause.ts';
import type { ResultCause, Tie, Votes } from '../../../proto/schema/result-cause.ts';
import { causeLength, readOutput } from '../../../proto/wording/check-output.ts';
import { jobCauseIn, serviceCauseIn } from '../../../proto/wording/event-output.ts';
import type { NodeFacts } from '../../../proto/wording/problem-title.ts';

const tieLine = /^The agents disagree about the check (.*?), so it keeps its status: (.*)\.$/gm;
const withoutMajority =
  /^(?:The agents disagree .*?, so it keeps its status: |The status is unknown: .*? \()(.*?)\)?\.$/m;
const agentsLine = /(?:^|\n)\d+ of \d+ agents?: (.*)$/;
const statuses: Readonly<Record<string, string>> = {
  'no result yet': 'pending',
  'has failed': 'failed',
  'has left': 'left',
};

export function resultCauseOf(
  { node, output, resultCause }: Pick<CheckRow, 'node' | 'output' | 'resultCause'>,
  { nodeKind, isTie }: NodeFacts,
): ResultCause | undefined {
  if (resultCause !== undefined && resultCause.kind !== 'tie') return resultCause;
  if (nodeKind === 'job') return jobCauseIn(output);
  if (!isTie && resultCause === undefined) return node === '' ? serviceCauseIn(output) : checkCauseIn(output);
  const ties: Tie[] =
    resultCause?.ties ??
    [...output.matchAll(tieLine)].map(([, check, list]) => ({ check: check!, votes: votesIn(list) }));
  // The agents of a target may be older than the servers.
  return { kind: 'tie', ties: ties.map((tie) => ({ ...tie, cause: tie.cause ?? checkCauseIn(output) })) };
}

/** Returns a cause that means the same for a title as the one that an agent gives today. */
function checkCauseIn(output: string): CheckCause {
  const { cause, meansDown } = readOutput(output);
  if (causeLength(output) > 0) {
    if (meansDown) return { kind: 'wrong-answer' };
    return { kind: output.startsWith('TLS ') ? 'certificate' : 'poor-answer' };
  }
  if (meansDown) return { kind: 'not-listening' };
  const state = /^Unit \S+: (\w+) \(/.exec(cause)?.[1];
  if (state !== undefined) return { kind: state === 'failed' ? 'unit-failed' : 'unit-problem' };
  return { kind: /^(?:TLS |(?:fork\/)?exec\b)/.test(output) ? 'not-started' : 'other' };
}

/** Returns the votes that the output of a target's check lists. */
export function votesOf({ status, output, votes }: CheckRow): Votes {
  return (
    votes ??
    votesIn((status === 'pending' || status === 'stale' ? withoutMajority : agentsLine).exec(output)?.[1])
  );
}

/** Reads a list such as `web-1 critical, web-2 no result yet`. */
function votesIn(list = ''): Votes {
  return [...list.matchAll(/(.+?) (no result yet|has failed|has left|[a-z]+)(?:, |$)/g)].map(
    ([, node, text]) => ({ node: node!, status: statuses[text!] ?? text! }),
  );
}
