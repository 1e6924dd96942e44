/** Finds what moves when an `apply` gives the cluster another time zone. */
import { definitionKindNames } from '../../../proto/schema/constants.ts';
import type { RouteConfig } from '../../../proto/schema/notify/config.ts';
import type { ZoneMove } from '../../../proto/schema/rpc/zone-move.ts';
import { silenceMatchText } from '../../../proto/wording/silence-match.ts';
import { followersIn } from '../../state/fsm/applied/zones.ts';
import type { State } from '../../state/fsm/state.ts';
import type { Plan } from './plan.ts';

const namesMax = 100;

/** `routes` and `page`, the JSON of the status page, are those after the `apply`. */
export function findMoved(
  state: Readonly<State>,
  { changed, removed }: Plan,
  routes: readonly RouteConfig[],
  page: string,
): Omit<ZoneMove, 'from'> {
  const { rows, silences } = followersIn(state);
  const leaving = new Set([...removed, ...changed.map((each) => !each.clusterZone && each.before)]);
  const names = [
    ...routes.flatMap(({ hours, receivers }, at) =>
      hours?.isInClusterZone ? `the hours of notify.routes[${at}], to ${receivers.join(', ')}` : [],
    ),
    ...(page !== '' && JSON.parse(page).timezone === undefined
      ? ['the days and notices of the status page']
      : []),
    ...silences.map(
      ({ id, isMaintenance, match, recurring }) =>
        `${isMaintenance ? 'maintenance' : 'silence'} ${id} of ${silenceMatchText(match)}, at "${recurring!.cron}"`,
    ),
    ...rows
      .filter(
        (row) => !leaving.has(row) && !(row.kind === 'cron_jobs' && state.cronRuns.get(row.name)?.timezone),
      )
      .map(({ kind, name }) => `${definitionKindNames[kind]} ${name}`),
  ];
  return { count: names.length, names: names.slice(0, namesMax) };
}
