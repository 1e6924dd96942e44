/** Charts of what a check has measured: the time of its runs, and the values in its output. */

import { useState } from 'preact/hooks';
import { requestTypes } from '../../../proto/schema/check-type-table.ts';
import type { ListedCheck } from '../../../proto/schema/lists.ts';
import { withInstance } from '../../../proto/wording/instance-name.ts';
import type { ApiHistory } from '../../api/http/events/history-schemas.ts';
import type { ApiValue, CheckValues } from '../../api/http/ui/check-values-schemas.ts';
import { hasRuns } from '../data/lists.ts';
import { usePolled } from '../data/polled.ts';
import { agentNowWallMs } from '../data/status.ts';
import { chartOf, formatValue, hasRange } from '../text/chart.ts';
import { checkRanges, type Range, ranges, type Timeline } from '../text/history.ts';
import { checkHistoryPath, RangeChoice, useHistory } from './history.tsx';
import { Plot } from './plot.tsx';

const everyMs = 30_000;
const responseTime = 'Response time';

interface Props {
  readonly checks: readonly ListedCheck[];
}

/** Shows measured values in a section with its own choice of period. */
export function Values({ checks }: Props) {
  return checks.length > 0 ? <ValuesSection checks={checks} /> : null;
}

function ValuesSection({ checks }: Props) {
  const { check, choice, values, note } = useChosenCheck(checks);
  const [chosen, setRange] = useState<Range>(ranges[0]);
  const offered = checkRanges.filter((each) => values.some((value) => hasRange(value, each)));
  const range = offered.includes(chosen) ? chosen : ranges[0];
  const found = useHistory<ApiHistory>(checkHistoryPath(check.Node, check.ID), range.hours, check.Since);
  const history = isOf(check, found) ? found : undefined;
  if (values.length === 0 && !choice) return null;
  return (
    <section>
      <div class="title">
        <h2>Measured values</h2>
        {choice}
        <RangeChoice label="Period of the values" offered={offered} range={range} onChoice={setRange} />
      </div>
      {note}
      <div class="charts">
        {values.map((value) => (
          <ValueChart key={value.Name} check={check} value={value} range={range} history={history} />
        ))}
      </div>
    </section>
  );
}

/** Shows the response time of a website or device, or what its other checks measure, within its history. */
export function TargetValues({ checks, ...period }: Props & { range: Range; history: Timeline | undefined }) {
  const { check, choice, values, note } = useChosenCheck(checks);
  // The page of the check also has the duration of its runs.
  const shown = values.filter(({ Name }, at) => at === 0 || Name !== '' || requestTypes.includes(check.Type));
  return (
    <>
      {choice}
      {note}
      {shown.map((value) => (
        <ValueChart key={value.Name} check={check} value={value} {...period} />
      ))}
    </>
  );
}

/** Loads the values of one selectable check at a time, because each check costs a request to its agent. */
function useChosenCheck(checks: readonly ListedCheck[]) {
  const [chosen, setChosen] = useState('');
  const measuring = checks.filter(hasRuns);
  const keyOf = ({ Node, ID }: ListedCheck) => `${Node} ${ID}`;
  const check = measuring.find((one) => keyOf(one) === chosen) ?? measuring[0] ?? checks[0]!;
  const found = useValues(check, check.Since);
  // What a check has measured matters more than how long that took, so the duration, which has no name, comes
  // last.
  const values = isOf(check, found) ? found.Values.toSorted((a, b) => Number(!a.Name) - Number(!b.Name)) : [];
  const choice = measuring.length > 0 && checks.length > 1 && (
    <select
      aria-label="Check"
      value={keyOf(check)}
      onChange={(event) => setChosen(event.currentTarget.value)}
    >
      {measuring.map((one) => (
        <option key={keyOf(one)} value={keyOf(one)}>
          {withInstance(one.Name, one.ServiceName, one.ServiceID)} on {one.Node}
        </option>
      ))}
    </select>
  );
  const note =
    typeof found === 'string' ? (
      <p class="quiet">The values cannot be loaded: {found}</p>
    ) : (
      found?.Values.length === 0 && <p class="quiet">No values yet.</p>
    );
  return { check, choice, values, note };
}

/** After another check was chosen, the answer is that of the previous check until the next one arrives. */
function isOf<T extends { Node: string; Check: string }>(
  { Node, ID }: ListedCheck,
  answer: T | string | undefined,
): answer is T {
  return typeof answer === 'object' && answer.Node === Node && answer.Check === ID;
}

/**
 * Polls the values that a check has measured, also when `version` changes. An error is returned as a string.
 */
export function useValues({ Node, ID }: ListedCheck, version?: string): CheckValues | string | undefined {
  const path = `/v1/health/values/${encodeURIComponent(Node)}?${new URLSearchParams({ check: ID })}`;
  return usePolled<CheckValues>(path, everyMs, version)[0];
}

function titleOf({ Type }: ListedCheck, { Name }: ApiValue): string {
  if (Name === '') return requestTypes.includes(Type) ? responseTime : 'Duration of a run';
  if (Type === 'icmp') return responseTime;
  return Type === 'tls' ? 'Days left on the certificate' : Name;
}

function ValueChart({
  check,
  value,
  range,
  history,
}: {
  check: ListedCheck;
  value: ApiValue;
  range: Range;
  history: Timeline | undefined;
}) {
  const name = titleOf(check, value);
  const untilWallMs = history === undefined ? agentNowWallMs.peek() : Date.parse(history.Until);
  const chart = chartOf(value, range, untilWallMs, { history });
  const isResponse = name === responseTime;
  // A failed run has no duration in the data, so `Last` is then from before the failure.
  const isLastOld = check.Status === 'stale' || (value.Name === '' && check.Status === 'critical');
  const figures = chart.figures && {
    // The pages show the present response time elsewhere.
    ...(!isResponse && !isLastOld && { last: value.Last }),
    mean: chart.figures.mean,
    lowest: chart.figures.low,
    highest: chart.figures.high,
  };
  return (
    <figure class={isResponse ? 'response' : ''}>
      <figcaption class="measures">
        <b>{name}</b>
        {Object.entries(figures ?? {}).map(([title, figure]) => (
          <span key={title}>
            {title} <strong>{formatValue(figure, value.Unit)}</strong>
          </span>
        ))}
        {figures === null && <span>No values in this period.</span>}
        {figures !== null && !hasRange(value, range) && <span>Only the last 24 hours are available.</span>}
      </figcaption>
      <Plot
        chart={chart}
        unit={value.Unit}
        label={`${name}, ${range.name}`}
        outage={check.NodeKind === 'target' ? 'Outage' : 'Failure'}
      />
    </figure>
  );
}
