/** The first lines of `rollcall top`: leader, counts, and a banner while the data is not current. */
import type { ClusterStatus } from '../../api/http/ui/cluster-status-schemas.ts';
import { remoteTrouble } from '../../api/text/problems.ts';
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

function noLeader(status: ClusterStatus): string {
  if (status.IsRemote) return `STALE: ${remoteTrouble(status)}`;
  const { Servers } = status;
  const gone = Servers.filter(({ State }) => State !== 'alive').length;
  const reason = gone === 0 ? 'no leader' : `no leader, ${gone} of ${Servers.length} servers are gone`;
  return `STALE: ${Servers.length === 0 ? 'no server is known' : reason}: nothing is recorded`;
}

export function titleLines(data: ClusterData, display: Display, nowWallMs: number): string[] {
  const { status, problems, checks } = data;
  const isCurrent = status.value?.Leader !== '' && data.problemOf(problems, nowWallMs) === '';
  const summary = isCurrent && problems.value !== null ? summaryOf(problems.value.Counts) : 'unknown';
  const { Agent = '?', Datacenter = '?', Leader = '?', IsRemote } = status.value ?? {};
  const time = ` ${clockTime(new Date(nowWallMs).toISOString(), nowWallMs)}`;
  const width = display.columns - time.length;
  const title = stripControlChars(
    `Agent    ${Agent}${IsRemote ? ' (remote)' : ''} in ${Datacenter}, leader: ${Leader || 'none'}`,
  );
  return [
    padded(cutEnd(title, width), width) + time,
    cutEnd(`Status   ${summary}`, display.columns),
    countLine('Checks   ', checks.value?.Statuses.map(({ Status, Count }) => [Status, Count]) ?? [], display),
    countLine('Members  ', memberCounts(data), display),
  ];
}

/**
 * The state of a host in the member list, for each status of the list of nodes that does not mean `alive`.
 */
const memberStateOfStatus: Readonly<Record<string, string>> = {
  failed: 'failed',
  missing: 'left',
  shutdown: 'left',
  left: 'left',
};

/**
 * Counts the gossip members and the remote hosts by state, with the same corrections as the list of members.
 */
function memberCounts({ gossip, remote, unreachable }: ClusterData): Array<[state: string, count: number]> {
  const counts = new Map(Object.entries(gossip.value?.Counts ?? {}));
  const add = (state: string, count: number) => counts.set(state, (counts.get(state) ?? 0) + count);
  const remoteNames = new Set(remote.value?.Rows.map(({ Name }) => Name));
  for (const { Name, State } of gossip.value?.Members ?? []) {
    if (remoteNames.has(Name)) add(State, -1);
    else if (State === 'failed' && unreachable.value?.has(Name)) {
      add('failed', -1);
      add('alive', 1);
    }
  }
  for (const { Status, Count } of remote.value?.Statuses ?? [])
    add(memberStateOfStatus[Status] ?? 'alive', Count);
  return [...counts].filter(([, count]) => count > 0).sort();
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
