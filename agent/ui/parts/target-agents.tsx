/**
 * Shows the result that each checking agent gets for a target (a node without an agent, which other agents
 * check). An agent that disagrees with the majority causes no event, so the disagreement is visible only
 * here.
 */
import type { ApiTarget } from '../../../proto/schema/api/fleet.ts';
import { causeOf } from '../../../proto/text/check-output.ts';
import { usePolled } from '../data/polled.ts';
import { nodeHref } from '../route.ts';
import { Status } from './status.tsx';
import { Table } from './table.tsx';

const everyMs = 5_000;

/**
 * Shows the result of each agent that checks the node `target`. It shows one check, or all checks of that
 * node if `check` is not given. The results are read again when `version` changes.
 */
export function TargetAgents({
  target,
  check,
  version,
}: {
  target: string;
  check?: string;
  version?: string;
}) {
  const [found] = usePolled<ApiTarget>(`/v1/targets/${encodeURIComponent(target)}`, everyMs, version);
  if (found === undefined) return null;
  const checks =
    typeof found === 'string' ? [] : found.Checks.filter(({ CheckID }) => (check ?? CheckID) === CheckID);
  const rows = checks.flatMap(({ CheckID, Agents }) => Agents.map((agent) => ({ ...agent, CheckID })));
  if (typeof found !== 'string' && checks.length === 0) return null;
  const isNew = checks.every((each) => each.Status === 'pending');
  return (
    <section>
      <h2>Checked by</h2>
      {typeof found === 'string' && <p class="quiet">The agents cannot be loaded: {found}</p>}
      {typeof found !== 'string' && rows.length === 0 && (
        <p>{isNew ? 'No agent has been chosen yet.' : 'No agent checks this website or device.'}</p>
      )}
      {rows.length > 0 && (
        <Table
          rows={rows}
          keyOf={({ CheckID, Node }) => `${CheckID} ${Node}`}
          columns={{
            Status: (row) => <Status status={row.Status} />,
            Agent: ({ Node }) => <a href={nodeHref(Node)}>{Node}</a>,
            Check: ({ CheckID }) => CheckID,
            Output: ({ Output }) => causeOf(Output).slice(0, 200),
          }}
        />
      )}
    </section>
  );
}
