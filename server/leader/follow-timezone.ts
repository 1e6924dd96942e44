/** Moves the stored schedules that name no time zone when the cluster gets another one. */
import { every, idleWhile } from '../../proto/runtime/tasks/tasks.ts';
import { followersIn } from '../state/fsm/applied/zones.ts';
import type { State } from '../state/fsm/state.ts';
import type { LeaderContext } from './context.ts';
import { beginsUnasked } from './silence-start.ts';

const intervalMs = 2_000;

/** Returns the zones that the followers of the cluster have now. */
export function followedZones(state: Readonly<State>): Set<string> {
  const { rows, silences } = followersIn(state);
  return new Set([...rows.map((row) => row.clusterZone!), ...silences.map((row) => row.recurring!.timezone)]);
}

/** Returns the command that moves the followers to `timezone`. No silence begins just because of that move. */
export function followCommand(state: Readonly<State>, timezone: string, nowWallMs: number) {
  const postponed = followersIn(state)
    .silences.filter((row) =>
      beginsUnasked(row, { ...row, recurring: { ...row.recurring!, timezone } }, nowWallMs),
    )
    .map(({ id }) => id);
  return { kind: 'zones.follow', timezone, postponed } as const;
}

/** A request that changes the zone moves them itself. But it also changes by a reload of a server's files, a new leader, or a restore. */
export function followTimezone(leader: LeaderContext, signal: AbortSignal): Promise<void> {
  const { clock, logger, notify, state, onChange, propose } = leader;
  let known: { revision: number; silences: unknown; zones: ReadonlySet<string> } | undefined;
  const zones = () => {
    const { appliedRevision: revision, silences } = state();
    if (known?.revision !== revision || known.silences !== silences)
      known = { revision, silences, zones: followedZones(state()) };
    return known.zones;
  };
  const idle = idleWhile(() => zones().size === 0, onChange);
  return every({ clock, signal, intervalMs, idle }, async () => {
    const timezone = notify.timezone();
    if (zones().isSubsetOf(new Set([timezone]))) return;
    await propose(followCommand(state(), timezone, clock.wallMs()));
    logger.info(`the schedules without a time zone now follow that of the cluster, ${timezone}`);
  });
}
