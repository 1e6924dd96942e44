/** The texts about problems that the web page, `rollcall problems` and `rollcall top` share. */

import type { ApiProblem } from '../../../proto/schema/api/problem.ts';
import type { ListedNode, ProblemCounts } from '../../../proto/schema/lists.ts';
import type { NodeKind } from '../../../proto/schema/node-kind.ts';
import { isFailedRun, outputText } from '../../../proto/wording/check-output.ts';
import { plainFailure } from '../../../proto/wording/failure-sentence.ts';
import { kindTitles } from './report.ts';

/**
 * Formats a whole number such as `5,000`. The first call of `toLocaleString` would take a tenth of a
 * command's time.
 */
function withCommas(count: number): string {
  return String(count).replace(/\B(?=(\d{3})+$)/g, ',');
}

/** Returns a text such as `1 host` or `5,000 hosts`. */
export function countText(count: number, noun: string): string {
  return `${withCommas(count)} ${noun}${count === 1 ? '' : 's'}`;
}

/** Returns a text such as `1 host` or `4 websites and devices`. */
export function kindCount(count: number, kind: NodeKind): string {
  if (kind === 'target' && count !== 1) return `${withCommas(count)} websites and devices`;
  return countText(count, kindTitles[kind].toLowerCase());
}

/**
 * Returns the one-line summary of the cluster's problems. It says "Everything is passing" only if there are
 * no problems and also no absent nodes or unhealthy instances.
 */
export function headlineOf({
  Open,
  Expected,
  ExpectedReasons,
  UnhealthyInstances,
  Nodes,
}: ProblemCounts): string {
  if (Open > 0) return countText(Open, 'problem');
  if (ExpectedReasons?.start_period) return 'No open problems yet';
  if (Nodes.Expected === 0) return 'No hosts are visible';
  const isComplete = Nodes.Alive === Nodes.Expected && UnhealthyInstances === 0;
  return Expected === 0 && isComplete ? 'Everything is passing' : 'No open problems';
}

export function nodesText({ Nodes }: ProblemCounts): string {
  return `${withCommas(Nodes.Alive)} of ${countText(Nodes.Expected, 'host')} alive`;
}

const expectedTexts = new Map([
  ['silence', 'silenced'],
  ['maintenance', 'in maintenance'],
  ['start_period', 'failing during the start period'],
  ['parent', 'held back by a dependency'],
]);

/** Counts the problems that need no action: `1 silenced, 2 in maintenance`. Returns '' if there are none. */
export function expectedText({ Expected, ExpectedReasons = {} }: ProblemCounts): string {
  const parts: string[] = [];
  let others = Expected;
  for (const [reason, text] of expectedTexts) {
    const count = ExpectedReasons[reason] ?? 0;
    if (count > 0) parts.push(`${withCommas(count)} ${text}`);
    others -= count;
  }
  if (others > 0) parts.push(`${withCommas(others)} not counted yet`);
  return parts.join(', ');
}

const pauseTexts = {
  deregistered: 'The check was deregistered',
  left: 'No result since the agent last stopped',
  pending: 'The check has no new result yet',
};

/** Returns the output to show for a problem. If the check has no current result, the text says why. */
export function outputOf({ Kind, Node, Paused, Output, Passing }: ApiProblem): string {
  if (Passing) return 'It passes now, and stays in this list until it has been steady for 5 minutes.';
  if (Kind === 'service' && Paused === 'deregistered') return 'No instance is registered now.';
  const text = outputText(Kind === 'node' ? plainFailure(Node, Output) : Output);
  return Paused === '' || Kind !== 'check'
    ? text
    : `${pauseTexts[Paused]}.${text && ` Last output: ${text}`}`;
}

/**
 * Like `outputOf`, without the cause if the title of the problem already has it. Lists have room for few
 * lines, so only the last two lines of a cron job's log remain.
 */
export function outputBelowTitle(problem: ApiProblem): string {
  const lines = outputOf(problem).split('\n');
  if (isFailedRun(lines[0]!)) lines.splice(1, lines.length - 3);
  return lines.slice(problem.Title?.endsWith(`: ${lines[0]}`) ? 1 : 0).join('\n');
}

/** What the commands say if the leader has no receivers, and the next step. */
export const noReceiver = {
  text: 'Nobody is notified: there is no receiver.',
  advice:
    'Add one on the web page, under Notifications. Or write one into notify.yaml, such as `notify: {receivers: [{name: ops, type: slack, url: "URL"}]}`, and run `rollcall apply notify.yaml`.',
};

/** Says why a remote agent knows no leader. `Error` is why no server responds, or ''. */
export function remoteTrouble({ Error: error }: { readonly Error: string }): string {
  return error === ''
    ? 'The servers have no leader: nothing is recorded'
    : 'This remote agent reaches no server: its changes are recorded later';
}

/**
 * Keeps a summary such as "Everything is passing" on a remote host from being taken for that of the cluster.
 */
export const remoteViewNote =
  'This is a remote host, whose own token reads only this host. Run the command on a server to see the whole cluster.';

/**
 * Whether the servers have a node's agent as alive. A node without an agent is always alive, but has no
 * `Since`.
 */
export function isLiveAgent({ State, Since }: ListedNode): boolean {
  return State === 'alive' && Since !== '';
}
