/** The state of all published services in one sentence. */
import type { StatusPage } from '../../../proto/schema/status-page.ts';
import { stateOf } from '../../../proto/status-page/notice-state.ts';

/** A pause is stored as maintenance, but for a visitor it only means that nobody reports on this entry. */
export function shownStatus({
  Status,
  Unmonitored,
}: StatusPage['Groups'][number]['Services'][number]): string {
  return Unmonitored ? 'unmonitored' : Status;
}

export function headlineOf({ Stale, Time, Groups, Incidents }: StatusPage): { tone: string; text: string } {
  const statuses = new Set(Groups.flatMap(({ Services }) => Services.map(shownStatus)));
  if (Stale) return { tone: 'warn', text: 'The current status is unknown' };
  if (statuses.has('critical'))
    return { tone: 'bad', text: `${statuses.size === 1 ? 'All' : 'Some'} services are down` };
  if (statuses.has('degraded')) return { tone: 'warn', text: 'Some services are degraded' };
  const ongoing = Incidents.filter((notice) => stateOf(notice, Date.parse(Time)) === 'Ongoing');
  const kinds = new Set(ongoing.map(({ Kind = 'incident' }) => Kind));
  if (kinds.has('incident')) return { tone: 'warn', text: 'An incident is ongoing' };
  if (statuses.has('maintenance') || kinds.has('maintenance'))
    return { tone: 'warn', text: 'Maintenance is in progress' };
  if (statuses.has('')) return { tone: 'warn', text: 'The status of some services is unknown' };
  if (statuses.has('unmonitored') && statuses.size === 1)
    return { tone: 'quiet', text: 'No incidents are reported' };
  return { tone: 'good', text: 'All services are operational' };
}
