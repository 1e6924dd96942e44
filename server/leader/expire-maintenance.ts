/** Ends maintenance whose time limit is over, so that a host that has not returned is reported. */
import { every, idleWhile } from '../../proto/runtime/tasks/tasks.ts';
import { dueLimits } from '../state/fsm/catalog/maintenance-limits.ts';
import type { LeaderContext } from './context.ts';
import { plannedMaintenanceCommands } from './planned-maintenance.ts';

/**
 * Delay before the first run, so that a new leader first learns of maintenance that was extended while there
 * was no leader.
 */
const firstMs = 5_000;

export function expireMaintenance(
  { clock, state, onChange, propose }: LeaderContext,
  signal: AbortSignal,
): Promise<void> {
  const isPlanned = () => [...state().silences.values()].some(({ isMaintenance }) => isMaintenance);
  const idle = idleWhile(() => state().maintenanceLimits.size === 0 && !isPlanned(), onChange);
  return every({ clock, signal, firstMs, intervalMs: 1_000, idle }, async () => {
    const nowWallMs = clock.wallMs();
    // Planned maintenance comes first, so that there is no break where two plans meet.
    await Promise.all(plannedMaintenanceCommands(state(), nowWallMs).map((command) => propose(command)));
    if (dueLimits(state(), nowWallMs).length > 0) await propose({ kind: 'maintenance.expire' });
  });
}
