/** Lists checks of one node, each with its newest output and a status bar of its last 24 hours. */
import type { ListedCheck } from '../../../proto/schema/lists.ts';
import { outputText } from '../../../proto/text/check-output.ts';
import type { ApiCheck } from '../../api/http/consul/row-schemas.ts';
import { usePolled } from '../data/polled.ts';
import { agentNowWallMs } from '../data/status.ts';
import { useHistory } from '../history/history.tsx';
import { StatusBar } from '../history/status-bar.tsx';
import { checkHref } from '../route.ts';
import { formatAge } from '../text/time.ts';
import { Output } from './output.tsx';
import { Since } from './since.tsx';
import { Status, toneOf } from './status.tsx';

const dayMs = 86_400_000;
const outputsEveryMs = 10_000;
/** An output that is older than this is shown with its age. */
const freshMs = 60_000;

/**
 * Shows the checks. `checks` must not be empty, and should be short because each status bar costs a request.
 */
export function CheckList({ checks }: { checks: readonly ListedCheck[] }) {
  const { Node, NodeState } = checks[0]!;
  const isAway = NodeState !== 'alive';
  const newestOf = useNewestResults(checks);
  return (
    <ul class="check-rows">
      {checks.map((check) => (
        <li key={check.ID}>
          {isAway ? <Status status="" label={`was ${check.Status}`} /> : <Status status={check.Status} />}
          <a class="name" href={checkHref(Node, check.ID)}>
            {check.Name}
          </a>
          <Value check={check} newest={newestOf(check)} />
          <DayBar check={check} />
          {!isAway && <Since ms={Date.parse(check.Since)} />}
        </li>
      ))}
    </ul>
  );
}

/**
 * Polls the results of checks of one node, and returns a function that finds one. `checks` must not be empty.
 */
export function useNewestResults(checks: readonly ListedCheck[]) {
  // The catalog has only the output of the last change of status, so ask the agent that runs the checks.
  const path = `/v1/health/node/${encodeURIComponent(checks[0]!.Node)}?output=live&stale`;
  const [live] = usePolled<ApiCheck[]>(path, outputsEveryMs, checks.map(({ Since }) => Since).join());
  return ({ ID }: ListedCheck) =>
    Array.isArray(live) ? live.find(({ CheckID, OutputLive }) => OutputLive && CheckID === ID) : undefined;
}

/**
 * Shows the newest output of a check, with its age unless it is fresh. A passing check gets only one line.
 */
function Value({ check, newest }: { check: ListedCheck; newest: ApiCheck | undefined }) {
  const isGood = toneOf(check.Status) === 'good';
  const output = outputText(newest?.Output ?? check.Output);
  const ageMs = agentNowWallMs.value - Date.parse(newest?.OutputTime ?? check.Since);
  return (
    <div class={isGood ? 'value one-line' : 'value'}>
      {output !== '' && ageMs >= freshMs && (
        <span class="since">
          {newest === undefined && 'up to '}
          {formatAge(ageMs)} old:
        </span>
      )}
      <Output text={isGood ? output.split('\n', 1)[0]! : output || check.Notes} lines={3} />
    </div>
  );
}

function DayBar({ check }: { check: ListedCheck }) {
  const history = useHistory(check.Node, check.ID, `${check.Since} ${check.NodeSince}`, '24h');
  if (typeof history !== 'object') return <div class="bar small" />;
  const toWallMs = Date.parse(history.Until);
  return <StatusBar history={history} period={{ fromWallMs: toWallMs - dayMs, toWallMs }} small />;
}
