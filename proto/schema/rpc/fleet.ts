/** Definitions that `rollcall apply` stores, the results of the agents that check targets, and the reports of cron jobs. */
import { z } from 'zod';
import { checkStatuses, fleetKinds, reportedLengthMax } from '../constants.ts';
import type { FleetCheckDefinition, FleetKind } from '../definitions/fleet.ts';
import { call, type Nothing, noParams, stream } from './wire.ts';

/** The most that the servers store. For `targets` it is the number of their checks. */
export const fleetDefinitionsMax: Readonly<Record<FleetKind, number>> = {
  fleet_checks: 500,
  targets: 20_000,
  cron_jobs: 10_000,
};

const count = z.number().int().nonnegative();
const name = z.string().min(1).max(512);
const agent = { node: name, nodeId: z.string().max(64) };

/** The JSON of one definition, as its author wrote it. */
export const fleetSource = z.object({ kind: z.enum(fleetKinds), source: z.string() });
export type FleetSource = z.infer<typeof fleetSource>;

/** What one agent sees of one check of a target. */
const targetResult = z.object({
  target: name,
  check: z.string().max(1_024),
  /** Of the definition that the agent runs; see `AssignedTarget`. */
  revision: count,
  /** After the thresholds of the check. `refused`: the agent does not run it. */
  status: z.enum([...checkStatuses, 'refused']),
  /** False while the status comes from a first result, which has not reached the thresholds yet. */
  isConfirmed: z.boolean(),
  /** Of the newest failure, or of the run that made it passing. */
  output: z.string().max(reportedLengthMax),
});
export type TargetResult = z.infer<typeof targetResult>;

export interface AssignedTarget {
  readonly name: string;
  /** Raft index of the `apply` that last changed the target. */
  readonly revision: number;
  readonly checks: readonly FleetCheckDefinition[];
}

/** What one agent has to run. */
export interface AgentWork {
  readonly checks: readonly FleetCheckDefinition[];
  readonly targets: readonly AssignedTarget[];
}

export interface FleetChange {
  readonly kind: FleetKind;
  readonly name: string;
  /** The JSON of the definition; null if it is added or removed. */
  readonly before: string | null;
  readonly after: string | null;
  /** For a fleet check: the hosts that have it before or after. Their number, and the first names. */
  readonly hosts: { readonly count: number; readonly names: readonly string[] } | null;
}

/** What one agent sees. The status is that of a `TargetResult`; without one it is `pending`. */
export type AgentView = Pick<TargetResult, 'status' | 'output'> & { readonly node: string };

export interface TargetStatus {
  readonly name: string;
  readonly checks: ReadonlyArray<{
    readonly id: string;
    readonly status: string;
    readonly agents: readonly AgentView[];
  }>;
}

export interface CronJobStatus {
  readonly name: string;
  readonly status: string;
  readonly output: string;
  /** Unix milliseconds. The job is late without a success until `dueWallMs`. */
  readonly dueWallMs: number | null;
  readonly reportedWallMs: number | null;
}

export const fleetRpc = {
  /**
   * Stores all definitions or none. Rejects with BAD_REQUEST for an invalid one, and with INDEX_CHANGED if another call changed the
   * definitions meanwhile. `offset` is that of its event; 0 if nothing was written.
   */
  'fleet.put': call(
    z.object({
      definitions: z.array(fleetSource),
      prune: z.boolean(),
      dryRun: z.boolean(),
      by: z.string().max(256),
    }),
  ).returns<{
    changes: readonly FleetChange[];
    unchanged: number;
    warnings: readonly string[];
    offset: number;
  }>(),
  /** Sorted by name. */
  'fleet.list': call(noParams).returns<{ definitions: readonly FleetSource[] }>(),
  /** Yields at once, and whenever the work of this agent may have changed. */
  'fleet.indexes': stream(z.object(agent)).yields<{ index: number }>(),
  /** `work` is null if it has this digest. `meta` is that of the agent, which may not be in the catalog yet. */
  'fleet.work': call(
    z.object({ ...agent, meta: z.record(z.string(), z.string()), digest: z.string().max(64) }),
  ).returns<{ index: number; digest: string; work: AgentWork | null }>(),
  /**
   * The results of an agent, also as a sign that it still checks. Unless `isComplete`, they are the changes since the previous `sequence`
   * of this `runId`; if the leader lacks that one, it answers `wantsAll`. `index` is as in `fleet.indexes`.
   */
  'targets.report': call(
    z.object({
      ...agent,
      runId: z.string().max(64),
      sequence: count,
      isComplete: z.boolean(),
      results: z.array(targetResult).max(fleetDefinitionsMax.targets),
    }),
  ).returns<{ wantsAll: boolean; index: number }>(),
  /** The targets that the token may read, sorted by name; all of them if `name` is ''. */
  'targets.list': call(z.object({ name: z.string() })).returns<{ targets: readonly TargetStatus[] }>(),
  'cron.list': call(noParams).returns<{ jobs: readonly CronJobStatus[] }>(),
  /** The secret of each job, by its name. */
  'cron.secrets': call(noParams).returns<{ secrets: ReadonlyArray<readonly [string, string]> }>(),
  /** `signal`: an exit code is its number. Rejects with NOT_FOUND for an unknown secret. */
  'cron.ping': call(
    z.object({
      secret: z.string().max(64),
      signal: z.union([z.enum(['start', 'success', 'fail', 'log']), z.number().int().min(0).max(255)]),
      body: z.string().max(reportedLengthMax),
    }),
  ).returns<Nothing>(),
};
