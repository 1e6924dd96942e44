/** Checks with the bar of their last day. */
import type { Check, Node } from '../data/catalog.ts';
import { worstFirst } from '../data/statuses.ts';
import { useHistory } from '../history/history.tsx';
import { StatusBar } from '../history/status-bar.tsx';
import { checkHref } from '../route.ts';
import { type Timeline, withoutNodeFailures } from '../text/history.ts';
import { useMore } from './more.tsx';
import { Output } from './output.tsx';
import { Since } from './since.tsx';
import { Status, toneOf } from './status.tsx';

const dayMs = 86_400_000;
/** Each bar is a request. */
const barsMax = 20;

export function CheckList({ node, checks }: { node: Node; checks: readonly Check[] }) {
  const ofNode = useHistory(node.name, '', node.sinceMs, '24h');
  const isFailed = node.state === 'failed';
  const { shown, more } = useMore(worstFirst(checks));
  if (checks.length === 0) return <p class="quiet">No checks.</p>;
  return (
    <>
      <ul class="checks">
        {shown.map((check, at) => (
          <li key={check.id} class={isFailed ? '' : toneOf(check.status)}>
            <div class="what">
              {isFailed ? (
                <Status status="" label={`was ${check.status}`} />
              ) : (
                <Status status={check.status} />
              )}
              <a class="name" href={checkHref(check.node, check.id)}>
                {check.name}
              </a>
              {!isFailed && <Since ms={check.sinceMs} />}
            </div>
            {at < barsMax && typeof ofNode === 'object' && <DayBar check={check} ofNode={ofNode} />}
            {toneOf(check.status) !== 'good' && <Output text={check.output || check.notes} lines={3} />}
          </li>
        ))}
      </ul>
      {more}
    </>
  );
}

function DayBar({ check, ofNode }: { check: Check; ofNode: Timeline }) {
  const history = useHistory(check.node, check.id, check.sinceMs, '24h');
  if (typeof history !== 'object') return <div class="bar small" />;
  const toMs = Date.parse(history.Until);
  return (
    <StatusBar history={withoutNodeFailures(history, ofNode)} period={{ fromMs: toMs - dayMs, toMs }} small />
  );
}
