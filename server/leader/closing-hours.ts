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
  const sites = catalog.lookups.nodeSite
    .counts()
    .flatMap(([site]) => (isSite(catalog.node(site)) ? site : []));
  const closed = new Map<string, { untilWallMs: number; reason: string }>();
  for (const silence of silences.values()) {
    const untilWallMs = silence.isMaintenance ? activeUntil(silence, nowWallMs) : null;
    if (untilWallMs === null) continue;
    const pattern = silence.match.labels.site?.toLowerCase() ?? '';
    // Each shop may have its own hours, so only a wildcard is compared with all sites.
    const named = /[*?]/.test(pattern)
      ? sites.filter((each) => matchesGlob(pattern, each))
      : catalog.lookups.nodeName.nodes(pattern).keys();
    for (const site of named)
      if (untilWallMs > (closed.get(site)?.untilWallMs ?? 0))
        closed.set(site, { untilWallMs, reason: silence.reason });
  }
  return sites.flatMap((site) => {
    const { untilWallMs = 0, reason = '' } = closed.get(site) ?? {};
    const endWallMs =
      catalog.check(site, nodeMaintenance) === undefined
        ? 0
        : (maintenanceEndWallMs(maintenanceLimits.get(site), nodeMaintenance) ?? Infinity);
    // Maintenance that an operator has started is only ever extended.
    const isDue = isClosed(state, site) ? Math.abs(untilWallMs - endWallMs) >= 1 : untilWallMs > endWallMs;
    return isDue ? ({ kind: 'site.closed', v: 1, site, reason, untilWallMs } as const) : [];
  });
}
