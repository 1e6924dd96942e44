/**
 * Keeps sites in maintenance during their closing hours, which are silences with `isMaintenance`. The state
 * machine cannot do that by itself, because the time zone data may differ between servers.
 */
import { isSite } from '../../proto/schema/catalog.ts';
import { nodeMaintenance } from '../../proto/schema/constants.ts';
import { matchesGlob } from '../../proto/text/glob.ts';
import { maintenanceEndWallMs } from '../state/fsm/catalog/maintenance-limits.ts';
import type { CommandBody } from '../state/fsm/command.ts';
import { isClosed } from '../state/fsm/fleet/commands.ts';
import { activeUntil } from '../state/fsm/silences/match.ts';
import type { State } from '../state/fsm/state.ts';

/** Returns the commands that begin, move or end the maintenance of sites at `nowWallMs`. */
export function closingCommands(state: Readonly<State>, nowWallMs: number): CommandBody[] {
  const { catalog, silences, maintenanceLimits } = state;
  const active = [...silences.values()]
    .flatMap((silence) => {
      const untilWallMs = silence.isMaintenance ? activeUntil(silence, nowWallMs) : null;
      return untilWallMs === null ? [] : { ...silence, untilWallMs };
    })
    .sort((a, b) => b.untilWallMs - a.untilWallMs);
  return catalog.lookups.nodeSite.counts().flatMap(([site]) => {
    if (!isSite(catalog.node(site))) return [];
    const { untilWallMs = 0, reason = '' } =
      active.find(({ match }) => matchesGlob(match.labels.site ?? '', site)) ?? {};
    const endWallMs =
      catalog.check(site, nodeMaintenance) === undefined
        ? 0
        : (maintenanceEndWallMs(maintenanceLimits.get(site), nodeMaintenance) ?? Infinity);
    // Maintenance that an operator has started is only ever extended.
    const isDue = isClosed(state, site) ? Math.abs(untilWallMs - endWallMs) >= 1 : untilWallMs > endWallMs;
    return isDue ? ({ kind: 'site.closed', v: 1, site, reason, untilWallMs } as const) : [];
  });
}
