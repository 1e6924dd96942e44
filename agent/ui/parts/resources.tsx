/** The disks, memory and load of a running host, as its checks of these types have measured them. */
import type { ListedCheck } from '../../../proto/schema/lists.ts';
import { useCheckFigures, useList } from '../data/lists.ts';
import { agentNowWallMs } from '../data/status.ts';
import { Plot } from '../history/plot.tsx';
import { useValues } from '../history/values.tsx';
import { checkHref } from '../route.ts';
import { chartOf } from '../text/chart.ts';
import { ranges } from '../text/history.ts';
import { type Reading, readingsOf, resourceTitles, resourceTypes, shownCheck } from '../text/resources.ts';
import { Status } from './status.tsx';

const fileSystemsMax = 5;

export function Resources({ host }: { host: string }) {
  // The limit leaves room for the 100 failing file systems that one check may report.
  const checks = useList('checks', { node: host, type: resourceTypes, output: 0, limit: 200 })?.Rows ?? [];
  return checks.length > 0 ? <Panels checks={checks} /> : null;
}

function Panels({ checks }: { checks: readonly ListedCheck[] }) {
  const panels = resourceTypes.flatMap((type) => {
    const ofType = checks.filter(({ Type }) => Type === type);
    return ofType.length === 0 ? [] : [{ check: shownCheck(ofType), worst: ofType[0]! }];
  });
  // A file system can fail without being full, so the text is that of the failure.
  const quoted = useCheckFigures(
    panels.map(({ check, worst }) => (worst.Status === 'passing' ? check : worst)),
  );
  return (
    <section class="resources" aria-label="Disks, memory and load">
      {panels.map(({ check, worst }, at) => (
        <Panel
          key={check.ID}
          check={check}
          status={worst.Status}
          output={quoted[at]!.Figures?.Output ?? ''}
        />
      ))}
    </section>
  );
}

function Panel({ check, status, output }: { check: ListedCheck; status: string; output: string }) {
  const found = useValues(check, output);
  // The last values of a stale check can be hours old.
  const readings = typeof found === 'object' && check.Status !== 'stale' ? readingsOf(found.Values) : [];
  const [highest] = readings;
  const title = resourceTitles[check.Type]!;
  return (
    <figure>
      <figcaption class="title">
        <h2>
          <Status status={status} short /> <a href={checkHref(check.Node, check.ID)}>{title}</a>
        </h2>
        {highest && <strong class={highest.tone === 'good' ? '' : highest.tone}>{textOf(highest)}</strong>}
      </figcaption>
      <p class="quiet">
        {typeof found === 'string'
          ? `The values cannot be loaded: ${found}`
          : output.replace(`${title}: `, '')}
      </p>
      {readings.length > 1 ? (
        <Shares readings={readings} />
      ) : (
        highest && <Trend title={title} value={highest.value} />
      )}
    </figure>
  );
}

/** Rounds as the outputs of the checks do, so that the figure of a panel agrees with its text. */
function textOf({ amount, value: { Unit } }: Reading): string {
  return Unit === '%' ? `${amount.toFixed(1)} %` : amount.toFixed(2);
}

function Shares({ readings }: { readings: readonly Reading[] }) {
  return (
    <ul class="shares">
      {readings.slice(0, fileSystemsMax).map((reading) => (
        <li key={reading.label}>
          <span>{reading.label}</span>
          <div class="bar small">
            <svg aria-hidden="true">
              <rect class={reading.tone} width={`${reading.amount}%`} height="100%" />
            </svg>
          </div>
          <span>{textOf(reading)}</span>
        </li>
      ))}
    </ul>
  );
}

function Trend({ title, value }: { title: string; value: Reading['value'] }) {
  const chart = chartOf(value, ranges[0], agentNowWallMs.peek(), { topMin: value.Unit === '%' ? 100 : 1 });
  return <Plot chart={chart} unit={value.Unit} label={`${title}, ${ranges[0].name}`} />;
}
