/** Charts of what a check has measured: the time of its runs, and the values in its output. */

import type { ComponentChildren } from 'preact';
import { useState } from 'preact/hooks';
import type { ListedCheck } from '../../../proto/schema/lists.ts';
import { requestTypes } from '../../../proto/schema/network-checks.ts';
import type { ApiValue, CheckValues } from '../../api/http/ui/check-values-schemas.ts';
import { hasRuns } from '../data/lists.ts';
import { usePolled } from '../data/polled.ts';
import { type Chart, drawChart, formatValue, height, width } from '../text/chart.ts';
import { formatTime } from '../text/time.ts';

const everyMs = 30_000;

/**
 * Shows the measured values of one selectable check at a time, because each check costs a request to its
 * agent.
 */
export function Values({ checks }: { checks: readonly ListedCheck[] }) {
  const [chosen, setChosen] = useState('');
  const measuring = checks.filter(hasRuns);
  const keyOf = ({ Node, ID }: ListedCheck) => `${Node} ${ID}`;
  const check = measuring.find((one) => keyOf(one) === chosen) ?? measuring[0] ?? checks[0];
  if (check === undefined) return null;
  const choice = measuring.length > 0 && checks.length > 1 && (
    <select
      aria-label="Check"
      value={keyOf(check)}
      onChange={(event) => setChosen(event.currentTarget.value)}
    >
      {measuring.map((one) => (
        <option key={keyOf(one)} value={keyOf(one)}>
          {one.Name} on {one.Node}
        </option>
      ))}
    </select>
  );
  return <Charts check={check} choice={choice} />;
}

/**
 * Polls the values that a check has measured, also when `version` changes. An error is returned as a string.
 */
export function useValues({ Node, ID }: ListedCheck, version?: string): CheckValues | string | undefined {
  const path = `/v1/health/values/${encodeURIComponent(Node)}?${new URLSearchParams({ check: ID })}`;
  return usePolled<CheckValues>(path, everyMs, version)[0];
}

function Charts({ check, choice }: { check: ListedCheck; choice: ComponentChildren }) {
  const [isLong, setLong] = useState(false);
  const found = useValues(check);
  // What a check has measured matters more than how long that took, so the duration, which has no name, comes
  // last.
  const values =
    typeof found === 'object' ? found.Values.toSorted((a, b) => Number(!a.Name) - Number(!b.Name)) : [];
  if (values.length === 0 && !choice) return null;
  return (
    <section>
      <div class="title">
        <h2>Measured values</h2>
        {choice}
        <fieldset class="choice">
          <legend class="hidden-text">Period of the values</legend>
          <button type="button" aria-pressed={!isLong} onClick={() => setLong(false)}>
            2 hours
          </button>
          <button type="button" aria-pressed={isLong} onClick={() => setLong(true)}>
            24 hours
          </button>
        </fieldset>
      </div>
      {typeof found === 'string' && <p class="quiet">The values cannot be loaded: {found}</p>}
      {typeof found === 'object' && values.length === 0 && <p class="quiet">No values yet.</p>}
      <div class="charts">
        {values.map((value) => (
          <ValueChart key={value.Name} name={titleOf(check, value)} value={value} period={isLong ? 1 : 0} />
        ))}
      </div>
    </section>
  );
}

function titleOf({ Type }: ListedCheck, { Name }: ApiValue): string {
  if (Name === '') return requestTypes.includes(Type) ? 'Response time' : 'Duration of a run';
  if (Type === 'icmp') return 'Response time';
  return Type === 'tls' ? 'Days left on the certificate' : Name;
}

function ValueChart({ name, value, period }: { name: string; value: ApiValue; period: number }) {
  const { StepSeconds = 60, Points = [] } = value.Periods[period] ?? {};
  const chart = drawChart(value, Points, StepSeconds);
  if (chart === null) return null;
  const format = (number: number) => formatValue(number, value.Unit);
  const highest = Math.max(...Points.map(([, , , high]) => high));
  return (
    <figure>
      <figcaption>
        {name} <strong>{format(value.Last)}</strong> <span class="quiet">highest {format(highest)}</span>
      </figcaption>
      <Plot
        chart={chart}
        unit={value.Unit}
        label={`${name}: last ${format(value.Last)}, highest ${format(highest)}`}
      />
    </figure>
  );
}

/** Draws a chart with its thresholds, period and scale. `label` is for screen readers. */
export function Plot({ chart, unit, label }: { chart: Chart; unit: string; label: string }) {
  const format = (number: number) => formatValue(number, unit);
  return (
    <>
      <svg
        viewBox={`0 0 ${width} ${height}`}
        preserveAspectRatio="none"
        class="chart"
        role="img"
        aria-label={label}
      >
        <path class="area" d={chart.area} />
        <path class="line" d={chart.line} />
        {chart.limits.map(({ tone, y, value: limit }) => (
          <line key={`${tone} ${limit}`} class={tone} x1="0" x2={width} y1={y} y2={y}>
            <title>{`${tone === 'bad' ? 'critical' : 'warning'} threshold: ${format(limit)}`}</title>
          </line>
        ))}
      </svg>
      <div class="ends">
        <span>{formatTime(chart.fromWallMs, chart.toWallMs)}</span>
        <span>0 to {format(chart.top)}</span>
        <span>{formatTime(chart.toWallMs, chart.toWallMs)}</span>
      </div>
    </>
  );
}
