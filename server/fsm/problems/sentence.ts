/** The `Output` of the `problem.*` events: one sentence that begins with the thing that has failed. */
import type { Problem } from '../../../proto/schema/rpc/problems.ts';
import { withoutMiddle } from '../../../proto/text/shorten.ts';

/** Maximum number of characters that the sentence takes from the output of a check. */
const detailLengthMax = 400;

const failingWords: Readonly<Record<string, string>> = {
  warning: 'has a warning',
  stale: 'has no new results',
  failed: 'has failed',
  missing: 'is missing',
};

const endWords: Readonly<Record<string, string>> = { '': 'was removed', left: 'was retired' };

/** Returns a sentence such as `blog: home is critical. HTTP 503` or `web-1 has recovered.` */
export function problemSentence(problem: Problem): string {
  const { status, ended } = problem;
  const words = ended ? (endWords[ended.status] ?? 'has recovered') : (failingWords[status] ?? 'is critical');
  // Only the first line: the others are long, and for a whole service they name nodes that a reader may not be allowed to see.
  const [detail = ''] = (ended ?? problem).output.trim().split('\n', 1);
  return `${nameOf(problem)} ${words}. ${withoutMiddle(detail, detailLengthMax)}`.trimEnd();
}

function nameOf({ kind, node, serviceName, check, checkName }: Problem): string {
  if (kind === 'service') return `Service ${serviceName}`;
  if (kind === 'node') return node;
  const name = checkName || check;
  return `${node || 'Servers'}: ${name.includes(serviceName) ? name : `${name} (${serviceName})`}`;
}
