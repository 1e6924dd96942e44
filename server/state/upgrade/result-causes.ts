/**
 * Before level 9, a result had only its output. These functions return the fields that it has today, and read
 * them from the sentences of release 2.0 if they are missing. Do not adapt the patterns to a new wording.
 */
import type { CheckRow } from '../../../proto/schema/catalog.ts';
import type { ResultCause, Votes } from '../../../proto/schema/result-cause.ts';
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
  if (resultCause !== undefined) return resultCause;
  if (nodeKind === 'job') return jobCauseIn(output);
  if (!isTie) return node === '' ? serviceCauseIn(output) : undefined;
  const ties = [...output.matchAll(tieLine)].map(([, check, list]) => ({
    check: check!,
    votes: votesIn(list),
  }));
  return { kind: 'tie', ties };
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
