/** The single figures of websites, hosts and checks. Each renders nothing if its figure is unknown. */

import type { CheckFigures, NodeFigures, RecentHistory } from '../../../proto/schema/lists.ts';
import { durationText } from '../../../proto/time/duration.ts';
import { agentNowWallMs } from '../data/status.ts';
import { formatFull, formatShare } from '../text/time.ts';
import { Relative } from './since.tsx';
import { toneOf } from './status.tsx';

/** A certificate is highlighted in its last week, because an `http` check of a host does not warn about it. */
const expiresSoonMs = 7 * 86_400_000;

export function uptimeText(history: RecentHistory | null | undefined): string | null {
  return history?.Uptime == null ? null : formatShare(history.Uptime);
}

export function responseText(ms: number | null | undefined): string | null {
  if (ms == null) return null;
  return ms < 1 ? '< 1 ms' : `${Math.round(ms).toLocaleString('en')} ms`;
}

export function Certificate({ end }: { end: string | undefined }) {
  if (!end) return null;
  const leftMs = Date.parse(end) - agentNowWallMs.value;
  const tone = leftMs <= 0 ? 'marked bad' : leftMs < expiresSoonMs ? 'marked warn' : '';
  return (
    <time class={tone} dateTime={end} title={`Valid until ${formatFull(Date.parse(end))}`}>
      {leftMs <= 0 ? 'expired' : `${durationText(leftMs)} left`}
    </time>
  );
}

export function Usage({ usage }: { usage: NodeFigures['Disk'] | undefined }) {
  if (!usage) return null;
  return (
    <span class="usage">
      <span>{Math.floor(usage.Percent)} %</span>
      <svg aria-hidden="true">
        <rect class={toneOf(usage.Status)} width={`${usage.Percent}%`} height="100%" />
      </svg>
    </span>
  );
}

/** Shows a text such as `checked 5 s ago, every 20 s`. */
export function Checked({ figures: { Time, IntervalSeconds } }: { figures: CheckFigures }) {
  return (
    <>
      checked <Relative ms={Date.parse(Time)} />
      {IntervalSeconds !== null && `, every ${durationText(IntervalSeconds * 1_000, 'exact')}`}
    </>
  );
}

/** The figures at the top of the page of a website or device. */
export function KeyFigures({ figures: { ResponseMs, History, CertificateEnd } }: { figures: NodeFigures }) {
  const shown = Object.entries({
    'Response time': responseText(ResponseMs),
    'Uptime, 30 days': uptimeText(History),
    Certificate: CertificateEnd && <Certificate end={CertificateEnd} />,
  }).filter(([, figure]) => figure);
  return (
    <dl class="key-figures">
      {shown.map(([title, figure]) => (
        <div key={title}>
          <dt>{title}</dt>
          <dd>{figure}</dd>
        </div>
      ))}
    </dl>
  );
}
