/**
 * Shows the result that each checking agent gets for a target (a node without an agent, which other agents
 * check). An agent that disagrees with the majority causes no event, so the disagreement is visible only
 * here.
 */
import type { ApiTarget } from '../../../proto/schema/api/applied.ts';
import type { ListedCheck } from '../../../proto/schema/lists.ts';
import { causeOf } from '../../../proto/wording/check-output.ts';
import { usePolled } from '../data/polled.ts';
import { nodeHref } from '../route.ts';
import { CheckList } from './check-list.tsx';
import { Status } from './status.tsx';

/** Returns a function that shows the agents of one check. */
function useAgents(target: string) {
  const [found] = usePolled<ApiTarget>(`/v1/targets/${encodeURIComponent(target)}`);
  return ({ ID, Figures, Output }: ListedCheck) => {
    if (typeof found === 'string') return <p class="agents quiet">The agents cannot be loaded: {found}</p>;
    const check = found?.Checks.find(({ CheckID }) => CheckID === ID);
    if (check === undefined) return null;
    if (check.Agents.length === 0)
      return (
        <p class="agents">
          {check.Status === 'pending'
            ? 'No agent has been chosen yet.'
            : 'No agent checks this website or device.'}
        </p>
      );
    const shownCause = causeOf(Figures?.Output ?? Output);
    return (
      <p class="agents">
        <span class="quiet">Checked by</span>
        {check.Agents.map(({ Node, Status: status, Output: own }) => {
          const agrees = status === check.Status && (status === 'passing' || causeOf(own) === shownCause);
          return (
            <span key={Node}>
              <Status status={status} short />
              <a href={nodeHref(Node)}>{Node}</a> {!agrees && (causeOf(own).slice(0, 200) || status)}
            </span>
          );
        })}
      </p>
    );
  };
}

export function TargetAgents({ check }: { check: ListedCheck }) {
  return useAgents(check.Node)(check);
}

export function TargetChecks({ checks }: { checks: readonly ListedCheck[] }) {
  return <CheckList checks={checks} agentsOf={useAgents(checks[0]!.Node)} />;
}
