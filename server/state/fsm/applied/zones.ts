/**
 * What follows the time zone of the cluster, and what has kept a zone from an earlier release.
 *
 * A definition is stored as it is written. If it has a schedule without a zone, its row has the zone of the
 * cluster beside it, and a repeated silence has a mark. So those who read a row need no further rule. The zone
 * of the cluster may come from a server's file, so it is the leader that says when it has changed.
 */
import * as z from 'zod';
import { boundedName } from '../../../../proto/schema/bounded.ts';
import { definitionKinds } from '../../../../proto/schema/constants.ts';
import type { Change } from '../change.ts';
import { type ApplyResult, unchanged } from '../outcome.ts';
import type { SilencesState } from '../silences/table.ts';
import { commandList, defineTable } from '../table.ts';
import { wakeAgents } from './commands.ts';
import { rescheduled } from './cron-commands.ts';
import { type AppliedState, setCronRun } from './state.ts';

export interface ZonesState {
  /**
   * The times that had a zone when the upgrade was finalized; see `keptZoneKey`. Nobody knows whether a person
   * wrote that zone or a server added it, so it also stays if a file without it is applied.
   */
  keptZones: Set<string>;
}

/** Whether a time may be stored without a zone, and then follows the cluster. Call it through `ruleOf`. */
export function storesUnwrittenZones(): boolean {
  return true;
}

/** Finds a key of a route, a check or a cron job in any spelling. Returns its spelling and its value. */
export function fieldOf(entry: unknown, name: string): [key: string, value: unknown] {
  const isWanted = ([key, value]: [string, unknown]) =>
    value !== null && key.toLowerCase().replaceAll('_', '') === name;
  return Object.entries(Object(entry)).find(isWanted) ?? [name, undefined];
}

/** Returns the times of a route, a check or a cron job as one text, or '' if it has none. */
export function timeOf(entry: unknown): string {
  const values = ['cron', 'hours', 'weekdays'].map((name) => fieldOf(entry, name)[1]);
  return values.some(Boolean) ? JSON.stringify(values) : '';
}

export function writtenZoneOf(entry: unknown): string | undefined {
  return (fieldOf(entry, 'timezone')[1] || undefined) as string | undefined;
}

/** Replaces the parts of a definition that can have a schedule: the checks of a target, or else the whole. */
export function mapScheduled(definition: unknown, map: (entries: unknown[]) => unknown[]): unknown {
  const [key, checks] = fieldOf(definition, 'checks');
  return Array.isArray(checks) ? { ...Object(definition), [key]: map(checks) } : map([definition])[0];
}

/** `owner` is `routes`, `status_page`, or the kind and the name of a definition. */
export function keptZoneKey(owner: string, entry: unknown): string {
  return `${owner} ${timeOf(entry)} ${writtenZoneOf(entry)}`;
}

/** Returns the definitions and silences that follow the cluster. */
export function followersIn({ applied, silences }: Readonly<AppliedState & SilencesState>) {
  return {
    rows: definitionKinds.flatMap((kind) => [...applied[kind].values().filter((row) => row.clusterZone)]),
    silences: [...silences.values().filter(({ recurring }) => recurring?.isInClusterZone)],
  };
}

const followBody = z.object({
  timezone: boundedName,
  /** The ids of the silences that the move would start at once. They begin with their next time instead. */
  postponed: commandList(boundedName).optional(),
});

export const zonesTable = defineTable({
  name: 'zones',
  empty: (): ZonesState => ({ keptZones: new Set() }),
  records: {
    keptZone: {
      schema: z.string(),
      save: ({ keptZones }) => keptZones,
      load: ({ keptZones }, key) => keptZones.add(key),
    },
  },
  restore({ state }, saved) {
    state.keptZones = state.keptZones.union(saved.keptZones);
  },
  commands: { 'zones.follow': { level: 9, schema: followBody, apply: applyFollow } },
});

function applyFollow(
  change: Change<ZonesState & AppliedState & SilencesState>,
  { timezone, postponed = [] }: z.infer<typeof followBody>,
): ApplyResult {
  const { state, index, wallMs } = change;
  const followers = followersIn(state);
  const rows = followers.rows.filter(({ clusterZone }) => clusterZone !== timezone);
  const silences = followers.silences.filter(({ recurring }) => recurring!.timezone !== timezone);
  for (const row of rows) {
    state.applied[row.kind].set(row.name, { ...row, clusterZone: timezone, revision: index });
    state.appliedRevision = index;
    wakeAgents(change, row);
    change.markChanged('applied');
    const run = row.kind === 'cron_jobs' && state.cronRuns.get(row.name);
    // A job that has shown the zone of its host stays there.
    if (run && run.timezone === undefined) setCronRun(state, row.name, rescheduled(run, wallMs));
  }
  if (silences.length === 0) return rows.length === 0 ? unchanged : {};
  const moved = silences.map((row) => {
    const startWallMs = postponed.includes(row.id) ? Math.floor(wallMs) + 1_000 : row.startWallMs;
    return [row.id, { ...row, startWallMs, recurring: { ...row.recurring!, timezone } }] as const;
  });
  state.silences = new Map([...state.silences, ...moved]);
  change.markChanged('silences');
  return {};
}
