/**
 * Shows the last recorded failures while the list of problems is unavailable. That list needs a leader,
 * whereas any server can return its catalog.
 */

import { outputText } from '../../../proto/wording/check-output.ts';
import { withInstance } from '../../../proto/wording/instance-name.ts';
import { useList } from '../data/lists.ts';
import { checkHref, nodeHref } from '../route.ts';
import { Output } from './output.tsx';
import { usePager } from './pager.tsx';
import { Status, toneOf } from './status.tsx';

const pageRows = 50;

export function LastFailures() {
  const nodePager = usePager(pageRows);
  const checkPager = usePager(pageRows);
  const nodes = useList('nodes', { status: ['failed', 'missing'], ...nodePager.page });
  const checks = useList('checks', { status: ['critical', 'stale', 'warning'], ...checkPager.page });
  if (!nodes?.Matching && !checks?.Matching) return null;
  return (
    <section>
      <h2>Last recorded failures</h2>
      <Failures
        failures={nodes?.Rows.map((node) => ({
          status: node.Status,
          name: node.Name,
          link: nodeHref(node.Name),
        }))}
      />
      {nodePager.buttons(nodes?.Matching)}
      <Failures
        failures={checks?.Rows.map((check) => ({
          status: check.Status,
          name: `${check.NodeTitle ?? check.Node}: ${withInstance(check.Name, check.ServiceName, check.ServiceID)}`,
          link: checkHref(check.Node, check.ID),
          output: outputText(check.Output),
        }))}
      />
      {checkPager.buttons(checks?.Matching)}
    </section>
  );
}

interface Failure {
  readonly status: string;
  readonly name: string;
  readonly link: string;
  readonly output?: string;
}

function Failures({ failures = [] }: { failures: readonly Failure[] | undefined }) {
  if (failures.length === 0) return null;
  return (
    <ol class="problems">
      {failures.map(({ status, name, link, output = '' }) => (
        <li key={link} class={toneOf(status)}>
          <div class="what">
            <Status status={status} label={`was ${status}`} />
            <a class="name" href={link}>
              {name}
            </a>
          </div>
          <Output text={output} lines={3} />
        </li>
      ))}
    </ol>
  );
}
