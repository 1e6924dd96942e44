/** The planned maintenance that the status page announces. */
import { isExpected } from '../../../../proto/errors.ts';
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
 * Returns the running or next time of each announced maintenance, as notices of the page, or undefined if no
 * server has answered. With `withPast`, the last time that has ended within a week is among them.
 */
export async function announcedNotices(page: StatusPageConfig, { rpc }: HttpContext, withPast: boolean) {
  const entries = entriesOf(page);
  const answer = await rpc
    .call('maintenance.announced', { entries, withPast }, { timeoutMs })
    .catch((error: unknown) => {
      if (!isExpected(error)) throw error;
      // A remote agent may not call this method.
      return error.code === 'PERMISSION_DENIED' ? { announcements: [], unlisted: [] } : undefined;
    });
  const notices = answer?.announcements.map((each) => ({
    ID: announcementIdPrefix + each.id,
    Kind: 'maintenance' as const,
    Title: `Maintenance of ${joinNames(each.names)}`,
    Text: each.text,
    Start: isoTime(each.fromWallMs),
    End: isoTime(each.untilWallMs),
    Updated: isoTime(each.updatedWallMs),
  }));
  return notices && { notices, unlisted: answer?.unlisted };
}
