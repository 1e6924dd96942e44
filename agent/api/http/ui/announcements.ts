/** The planned maintenance that the status page announces. */
import { isExpected } from '../../../../proto/errors.ts';
import type { Announcement } from '../../../../proto/schema/rpc/maintenance.ts';
import type { Notice } from '../../../../proto/schema/status-page.ts';
import { isoTime } from '../../../../proto/time/iso-time.ts';
import { joinNames } from '../../../../proto/wording/join-names.ts';
import { type StatusPageConfig, withAppliedPage } from '../../../config/status-page-config.ts';
import type { HttpContext } from '../context.ts';
import type { RouteContext } from '../route.ts';
import { announcementIdPrefix } from './feed-entries.ts';

const timeoutMs = 3_000;

const entriesOf = ({ groups }: StatusPageConfig) => groups.flatMap(({ services }) => services);

/** Returns the published names of the entries that maintenance of `node` affects, on the page of this agent. */
export async function entriesAffectedBy(
  node: string,
  { rpc, agentRpc, config }: RouteContext,
): Promise<string[]> {
  const { source } = await agentRpc.call('fleet.statusPage', { node: config().nodeName });
  const entries = entriesOf(withAppliedPage(config().statusPage, JSON.parse(source || '{}')));
  return [...(await rpc.call('maintenance.affected', { node, entries })).names];
}

/**
 * Returns the running or next time of each announced maintenance, or undefined if no server has answered. With
 * `withPast`, the last time that has ended within a week is among them.
 */
export function readAnnouncements(page: StatusPageConfig, { rpc }: HttpContext, withPast: boolean) {
  return rpc
    .call('maintenance.announced', { entries: entriesOf(page), withPast }, { timeoutMs })
    .catch((error: unknown) => {
      if (!isExpected(error)) throw error;
      // A remote agent may not call this method.
      return error.code === 'PERMISSION_DENIED' ? { announcements: [], unlisted: [] } : undefined;
    });
}

/** Leaves out of saved announcements what has ended, and the entries that the page no longer has. */
export function stillAnnounced(
  saved: readonly Announcement[],
  page: StatusPageConfig,
  nowWallMs: number,
): Announcement[] {
  const published = new Set(entriesOf(page).map(({ name }) => name));
  return saved
    .map((each) => ({ ...each, names: each.names.filter((name) => published.has(name)) }))
    .filter(({ names, untilWallMs }) => names.length > 0 && untilWallMs > nowWallMs);
}

export function noticeOf(announcement: Announcement): Notice {
  const { id, names, text, fromWallMs, untilWallMs, updatedWallMs } = announcement;
  return {
    ID: announcementIdPrefix + id,
    Kind: 'maintenance',
    Title: `Maintenance of ${joinNames(names)}`,
    Text: text,
    Start: isoTime(fromWallMs),
    End: isoTime(untilWallMs),
    Updated: isoTime(updatedWallMs),
  };
}
