/** The fields of the table `applied`, and the functions that keep its lookups in step. */

import { z } from 'zod';
import type { NodeRow } from '../../../proto/schema/catalog.ts';
import type { FleetKind } from '../../../proto/schema/definitions/fleet.ts';
import { fleetSource } from '../../../proto/schema/rpc/fleet.ts';
import type { Catalog } from '../../catalog/catalog.ts';
import { count } from '../table.ts';

/** `revision`: Raft index of the command that wrote it. */
export const fleetRow = fleetSource.extend({ name: z.string(), revision: count });
export type FleetRow = Readonly<z.infer<typeof fleetRow>>;

/** Times are Unix milliseconds. */
export const cronRun = z.object({
  name: z.string(),
  /** Part of its URL. Must not be shown without `operator:write`. */
  secret: z.string(),
  /** The job is late without a success until then. Null until the leader has computed it: servers may have different time zone data. */
  dueWallMs: z.number().nullable(),
  /** Of a run that has reported its start, but not its end. */
  startedWallMs: z.number().nullable(),
  /** When a run last reported its end. */
  reportedWallMs: z.number().nullable(),
});
export type CronRun = Readonly<z.infer<typeof cronRun>>;

export interface FleetState {
  /** By kind and name. */
  readonly fleet: Record<FleetKind, Map<string, FleetRow>>;
  /** Raft index of the last change of `fleet`; 0 if there was none. */
  fleetRevision: number;
  /** Node names by target, and the reverse. Neither has empty entries. */
  readonly targetAgents: Map<string, readonly string[]>;
  readonly agentTargets: Map<string, Set<string>>;
  /** By the name of the job, and that name by its secret. */
  readonly cronRuns: Map<string, CronRun>;
  readonly cronSecrets: Map<string, string>;
}

/** Whether this node of another catalog is a target or cron job, and the same kind of node in `catalog`. */
export function isFleetNodeIn(catalog: Catalog, row: NodeRow | undefined): boolean {
  return row?.appliedAs !== undefined && catalog.node(row.name)?.appliedAs === row.appliedAs;
}

/** The id of the only check of a cron job. */
export const cronCheckId = 'run';

/** The topics in `Indexes` that change with what this agent has to run. */
export function workTopics(node: string): readonly [ofAll: string, own: string] {
  return ['fleet checks', `targets of ${node}`];
}

export function setAgents(state: FleetState, target: string, agents: readonly string[]): void {
  const { targetAgents, agentTargets } = state;
  for (const node of targetAgents.get(target) ?? []) {
    const targets = agentTargets.get(node)!;
    targets.delete(target);
    if (targets.size === 0) agentTargets.delete(node);
  }
  if (agents.length === 0) targetAgents.delete(target);
  else targetAgents.set(target, agents);
  for (const node of agents)
    agentTargets.set(node, (agentTargets.get(node) ?? new Set<string>()).add(target));
}

/** Null removes the job. */
export function setCronRun({ cronRuns, cronSecrets }: FleetState, name: string, run: CronRun | null): void {
  cronSecrets.delete(cronRuns.get(name)?.secret ?? '');
  if (run === null) cronRuns.delete(name);
  else {
    cronRuns.set(name, run);
    cronSecrets.set(run.secret, name);
  }
}
