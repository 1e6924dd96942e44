/** Lists checks of one node, each with its newest result and a bar of its recent history. */

import type { ComponentChildren } from 'preact';
import { networkTypes } from '../../../proto/schema/check-type-table.ts';
import type { ListedCheck } from '../../../proto/schema/lists.ts';
import { causeOf, nothingFound, outputText, readOutput } from '../../../proto/wording/check-output.ts';
import { withInstance } from '../../../proto/wording/instance-name.ts';
import { useCheckFigures, useCheckHistories } from '../data/lists.ts';
import { RecentBar } from '../history/recent-bar.tsx';
import { checkHref } from '../route.ts';
import { Checked } from './figures.tsx';
import { Output } from './output.tsx';
import { Silenced } from './silence-note.tsx';
import { Relative, Since } from './since.tsx';
import { Status } from './status.tsx';

interface Props {
  /** Between 1 and 20. */
  readonly checks: readonly ListedCheck[];
  agentsOf?(check: ListedCheck): ComponentChildren;
}

export function CheckList({ checks, agentsOf }: Props) {
  const isAway = checks[0]!.NodeState !== 'alive';
  // The problem card of a website with one check already has the details of its failure.
  const shortened = (text: string) => (agentsOf && checks.length === 1 ? text.split('\n')[0]! : text);
  const rank = ({ Figures, Output }: ListedCheck) => Number(nothingFound.test(Figures?.Output ?? Output));
  const rows = useCheckHistories(useCheckFigures(checks)).toSorted((a, b) => rank(a) - rank(b));
  const nameOf = ({ ID, Name, ServiceName, ServiceID }: ListedCheck) =>
    checks.some((other) => other.Name === Name && other.ID !== ID)
      ? withInstance(Name, ServiceName, ServiceID)
      : Name;
  return (
    <ul class="check-rows">
      {rows.map((check) => (
        <li key={check.ID}>
          {isAway ? <Status status="" label={`was ${check.Status}`} /> : <Status status={check.Status} />}
          <a class="name" href={checkHref(check.Node, check.ID)}>
            {nameOf(check)}
          </a>
          <div class="value">
            <Output text={shortened(resultText(check, checks.length > 1)) || check.Notes} lines={3} />
            <ResultAge check={check} />
            <Silenced of={check} />
            {agentsOf?.(check)}
          </div>
          <RecentBar history={check.History} />
          {!isAway && <Since ms={Date.parse(check.Since)} />}
        </li>
      ))}
    </ul>
  );
}

/**
 * Words the newest result. A passing check gets a line such as `200 OK in 54 ms`, and its URL. That of a target
 * stands below the title of the page, so it is only repeated to tell several checks apart.
 */
export function resultText(
  { Type, Address, Status: status, Output: recorded, Figures }: ListedCheck,
  isOneOfSeveral = false,
): string {
  const output = Figures?.Output ?? recorded;
  if (status !== 'passing') return outputText(output);
  const address =
    networkTypes.includes(Type) && (isOneOfSeveral || !Address) ? readOutput(output).details.slice(0, 1) : [];
  return [causeOf(output, Figures?.ResponseMs), ...address].join('\n');
}

/** Says how old the result is. Without an answer of the agent, it is that of the last change of status. */
export function ResultAge({
  check: { Figures, NodeKind, Status: status, Since: since },
}: {
  check: ListedCheck;
}) {
  if (Figures)
    return (
      <span class="since">
        <Checked figures={Figures} />
      </span>
    );
  if (NodeKind === 'job' || status === 'pending' || since === '') return null;
  return (
    <span class="since">
      from the last change of status, <Relative ms={Date.parse(since)} />
    </span>
  );
}
