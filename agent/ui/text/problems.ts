/** The texts about problems that the web page, `rollcall problems` and `rollcall top` share. */
import type { ApiProblem, ApiProblemList } from '../../http/notify/problems-schemas.ts';

/** A service is not counted in addition to a problem that causes its failure. */
export function countProblems(problems: readonly ApiProblem[]): number {
  const ids = new Set(problems.map(({ ID }) => ID));
  return problems.filter(({ Causes }) => !Causes.some((id) => ids.has(id))).length;
}

function countText(count: number, noun: string): string {
  return `${count} ${noun}${count === 1 ? '' : 's'}`;
}

/** "Everything is passing" only if no node or instance is absent, either. */
export function headlineOf({ Problems, Nodes, Services }: ApiProblemList): string {
  const open = Problems.filter(({ Expected }) => !Expected);
  const count = countProblems(open);
  const services = open.filter(({ Kind }) => Kind === 'service').length;
  if (count < open.length) return `${countText(count, 'problem')}, ${countText(services, 'service')} failing`;
  if (count > 0) return countText(count, 'problem');
  if (Nodes.Expected === 0) return 'No nodes are visible';
  const isComplete =
    Nodes.Alive === Nodes.Expected && Services.every(({ Healthy, Expected }) => Healthy === Expected);
  return Problems.length === 0 && isComplete ? 'Everything is passing' : 'No open problems';
}

export function nodesText({ Nodes }: ApiProblemList): string {
  return `${Nodes.Alive} of ${countText(Nodes.Expected, 'node')} alive`;
}

/** '' if there are no such problems. */
export function expectedText({ Problems }: ApiProblemList): string {
  const count = countProblems(Problems.filter(({ Expected }) => Expected));
  return count === 0 ? '' : `${count} silenced, in maintenance, starting or stopping`;
}

/** Who was notified, or why not. */
export function notifiedText({ Notified, Withheld, AcknowledgedBy }: ApiProblem): string {
  const reason = Withheld === null || Withheld.Reason === 'acknowledged' ? '' : Withheld.Text;
  const parts =
    Notified.length > 0
      ? [`Notified ${Notified.join(', ')}`, reason]
      : [`Not notified${reason && `: ${reason}`}`];
  return [...parts, AcknowledgedBy && `acknowledged by ${AcknowledgedBy}`].filter(Boolean).join('; ');
}

const pauseTexts = {
  deregistered: 'The check was deregistered',
  left: 'The agent was shut down',
  pending: 'The check has no new result yet',
};

/** Says so if the output is not current. */
export function outputOf({ Kind, Paused, Output }: ApiProblem): string {
  if (Kind === 'service' && Paused === 'deregistered') return 'No instance is registered now.';
  return Paused === '' || Kind !== 'check'
    ? Output
    : `${pauseTexts[Paused]}.${Output && ` Last output: ${Output}`}`;
}
