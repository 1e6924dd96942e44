/** Lists checks of one node, each with a status bar of its last 24 hours. */
import type { ListedCheck } from '../../../proto/schema/lists.ts';
import { useHistory } from '../history/history.tsx';
import { StatusBar } from '../history/status-bar.tsx';
import { checkHref } from '../route.ts';
import { Output } from './output.tsx';
import { Since } from './since.tsx';
import { Status, toneOf } from './status.tsx';

const dayMs = 86_400_000;

/** Shows the checks. `checks` must not be empty, and should be short because each status bar costs a request. */
export function CheckList({ checks }: { checks: readonly ListedCheck[] }) {
  const { Node, NodeState } = checks[0]!;
  const isFailed = NodeState === 'failed';
  return (
    <ul class="checks">
      {checks.map((check) => (
        <li key={check.ID} class={isFailed ? '' : toneOf(check.Status)}>
          <div class="what">
            {isFailed ? <Status status="" label={`was ${check.Status}`} /> : <Status status={check.Status} />}
            <a class="name" href={checkHref(Node, check.ID)}>
              {check.Name}
            </a>
            {!isFailed && <Since ms={Date.parse(check.Since)} />}
          </div>
          <DayBar check={check} />
          {toneOf(check.Status) !== 'good' && <Output text={check.Output || check.Notes} lines={3} />}
        </li>
      ))}
    </ul>
  );
}

function DayBar({ check }: { check: ListedCheck }) {
  const history = useHistory(check.Node, check.ID, `${check.Since} ${check.NodeSince}`, '24h');
  if (typeof history !== 'object') return <div class="bar small" />;
  const toWallMs = Date.parse(history.Until);
  return <StatusBar history={history} period={{ fromWallMs: toWallMs - dayMs, toWallMs }} small />;
}
