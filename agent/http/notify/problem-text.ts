/** The texts about problems that the web page, `rollcall problems` and `rollcall top` share. */
import type { ApiProblem, ApiProblemList } from './problems-schemas.ts';

/** "Everything is passing" only if no node or instance is absent, either. */
export function headlineOf({ Problems, Nodes, Services }: ApiProblemList): string {
  const open = Problems.filter(({ Expected }) => !Expected).length;
  if (open > 0) return `${open} ${open === 1 ? 'problem' : 'problems'}`;
  if (Nodes.Expected === 0) return 'No nodes are visible';
  const isComplete =
    Nodes.Alive === Nodes.Expected && Services.every(({ Healthy, Expected }) => Healthy === Expected);
  return Problems.length === 0 && isComplete ? 'Everything is passing' : 'No open problems';
}

export function nodesText({ Nodes }: ApiProblemList): string {
  return `${Nodes.Alive} of ${Nodes.Expected} ${Nodes.Expected === 1 ? 'node' : 'nodes'} alive`;
}

/** '' if there are no such problems. */
export function expectedText({ Problems }: ApiProblemList): string {
  const count = Problems.filter(({ Expected }) => Expected).length;
  return count === 0 ? '' : `${count} silenced, in maintenance or starting`;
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
  return Paused === '' || Kind !== 'check'
    ? Output
    : `${pauseTexts[Paused]}.${Output && ` Last output: ${Output}`}`;
}
