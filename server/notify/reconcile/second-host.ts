/** Keeps one host from delaying the failure of another host for a whole `group_interval` by keeping the incident of their group open. */
import type { Incident } from '../../fsm/tables/notify.ts';
import { hostOfAlert, hostOfProblem } from '../host-shares.ts';
import type { News } from './due.ts';
import type { MemberSummary } from './member-summary.ts';

/**
 * Limits for hosts that fail and recover in turn: in one `group_interval`, how many notifications may add failures of the same host, and
 * how many may add different hosts. The limits are separate so that one host cannot use up the notifications of the others.
 */
const sameHostMax = 2;
const differentHostsMax = 5;

/**
 * Whether `news` skips the `group_interval` of `incident`, because at most one other host is failing there, and its own host is not.
 * For critical news, only critical members count.
 */
export function isSecondHost({ members }: Incident, summary: MemberSummary, news: News): boolean {
  const isCritical = news.severity === 'critical';
  const failingHost = isCritical ? summary.criticalHost : summary.host;
  const host = hostOfProblem(news.problem);
  // If all members have recovered, the incident is about to end, and the news opens another.
  if (failingHost === true || failingHost === host || summary.recovered === members.length) return false;
  const fromClusterMs = news.atClusterMs - news.recipient.route.groupIntervalMs;
  const ownTimes = new Set<number>();
  const timeByHost = new Map<string, number>();
  for (const { alert, severity, notifiedClusterMs } of members) {
    if (notifiedClusterMs <= fromClusterMs || (isCritical && severity !== 'critical')) continue;
    const other = hostOfAlert(alert);
    if (other === host) ownTimes.add(notifiedClusterMs);
    if (other !== failingHost) timeByHost.set(other, notifiedClusterMs);
  }
  return ownTimes.size < sameHostMax && new Set(timeByHost.values()).size < differentHostsMax;
}
