/** The first lines of `rollcall top`: leader, counts, and a banner while the data is not current. */
import type { ClusterStatus } from '../../http/ui/cluster-status-schemas.ts';
import { summaryOf } from '../commands/problems.ts';
import { clockTime, staleSince } from '../output/age.ts';
import { paint, paintStatus } from '../output/colors.ts';
import { cutEnd, padded, wrap } from '../output/width.ts';
import { type Display, stripControlChars } from '../terminal.ts';
import type { ClusterData, Source } from './cluster-data.ts';

/** Returns the reasons why the screen may be out of date. The list is empty while the data is current. */
export function warningsOf(data: ClusterData, shown: Source<unknown>, nowWallMs: number): string[] {
  const { status, checks, gossip } = data;
  const warnings =
    status.value?.Leader === '' && data.problemOf(status, nowWallMs) === '' ? [noLeader(status.value)] : [];
  const late = [shown, checks, gossip, status].find((source) => data.problemOf(source, nowWallMs) !== '');
  if (late === undefined) return warnings;
  const age = late.value === null ? 'NO DATA' : staleSince(late.readAtWallMs, nowWallMs);
  return [...warnings, `${age}: ${data.problemOf(late, nowWallMs)}`];
}

function noLeader({ Servers }: ClusterStatus): string {
  const gone = Servers.filter(({ State }) => State !== 'alive').length;
  const reason = gone === 0 ? 'no leader' : `no leader, ${gone} of ${Servers.length} servers are gone`;
  return `STALE: ${Servers.length === 0 ? 'no server is known' : reason}: nothing is recorded`;
}

export function titleLines(data: ClusterData, display: Display, nowWallMs: number): string[] {
  const { status, problems, checks, gossip } = data;
  const isCurrent = status.value?.Leader !== '' && data.problemOf(problems, nowWallMs) === '';
  const summary = isCurrent && problems.value !== null ? summaryOf(problems.value.Counts) : 'unknown';
  const { Agent = '?', Datacenter = '?', Leader = '?' } = status.value ?? {};
  const time = ` ${clockTime(new Date(nowWallMs).toISOString(), nowWallMs)}`;
  const width = display.columns - time.length;
  const title = stripControlChars(`Agent    ${Agent} in ${Datacenter}, leader: ${Leader || 'none'}`);
  return [
    padded(cutEnd(title, width), width) + time,
    cutEnd(`Status   ${summary}`, display.columns),
    countLine('Checks   ', checks.value?.Statuses.map(({ Status, Count }) => [Status, Count]) ?? [], display),
    countLine('Members  ', Object.entries(gossip.value?.Counts ?? {}).sort(), display),
  ];
}

function countLine(
  label: string,
  counts: ReadonlyArray<readonly [state: string, count: number]>,
  { columns, colors }: Display,
): string {
  const text = counts.map(([state, count]) => `${count} ${state}`).join(', ');
  const line = cutEnd(label + stripControlChars(text || '-'), columns);
  return colors ? line.replaceAll(/\d+ (\w+)/g, (part, state) => paintStatus(state, part)) : line;
}

export function bannerLines(warnings: readonly string[], { columns, colors }: Display): string[] {
  return warnings
    .flatMap((text) => wrap(stripControlChars(text), columns).slice(0, 3))
    .map((line) =>
      paint(colors ? ['bgRed', 'whiteBright', 'bold'] : 'inverse', padded(cutEnd(line, columns), columns)),
    );
}
