/**
 * The state of the table `applied`, which holds what `rollcall apply` has stored: fleet checks, targets
 * (hosts or URLs without an agent) and cron jobs. Also contains the functions that keep the table's lookup
 * maps consistent.
 */

import * as z from 'zod';
import { boundedCheckId, boundedName } from '../../../../proto/schema/bounded.ts';
import type { DefinitionKind } from '../../../../proto/schema/definitions/applied.ts';
import { definitionSource } from '../../../../proto/schema/rpc/applied.ts';
import type { AppliedPage } from '../../../../proto/schema/status-page-settings.ts';
import { commandList, count } from '../table.ts';

/** No text in a selector is longer than the source of its definition may be. */
const selectorText = z.string().max(8 * 1024 * 1024);
const patterns = commandList(selectorText);
/** The hosts that a fleet check selects, as the leader has parsed them. */
export const appliedSelector = z.object({
  node: patterns,
  meta: commandList(z.tuple([selectorText, patterns]).readonly()),
});

/**
 * For each check of a target: its id, and how many milliseconds it can take to notice a failure and a
 * recovery.
 */
export const detectionTimes = commandList(
  z.object({ check: boundedCheckId, failureMs: count, recoveryMs: count }),
);

const lastChange = z.object({ by: z.string(), atWallMs: z.number() });

/** Says that the receiver of this name in `appliedNotify` belongs to the web page. */
export const pageReceiver = z.object({ name: z.string(), revision: count, changed: lastChange });
export type PageReceiver = Readonly<z.infer<typeof pageReceiver>>;

export const editorMarks = z.object({
  /** Set if an editor has chosen what the checks request. Agents then run them with an editor's limits. */
  isRestricted: z.literal(true).exactOptional(),
  /** The id of the editor's token or login that created the definition, until an operator changes it. */
  creator: z.string().max(64).exactOptional(),
});
export type EditorMarks = z.infer<typeof editorMarks>;

/**
 * A stored definition. `revision` is the Raft index of the command that wrote it. Only fleet checks have
 * `select`, and only targets `detection`.
 */
export const appliedRow = definitionSource.extend({
  name: z.string(),
  revision: count,
  select: appliedSelector.exactOptional(),
  detection: detectionTimes.exactOptional(),
  /** Set if the definition has a schedule without a zone: the zone of the cluster. See `zones.ts`. */
  clusterZone: boundedName.exactOptional(),
  /** Set if the definition belongs to the web page. Otherwise it belongs to a file. */
  isFromPage: z.literal(true).exactOptional(),
  ...editorMarks.shape,
  /** Set by an upgrade that recognizes more secrets, until the definition changes. See `isExempt`. */
  predatesSecrecy: z.literal(true).exactOptional(),
  /** Missing if nobody knows the author. */
  changed: lastChange.exactOptional(),
});
export type AppliedRow = Readonly<z.infer<typeof appliedRow>>;

/**
 * Identifies a report of a cron job. `sender` is the agent process that received the report, and `sequence`
 * is the number of the report in that process.
 */
const reportId = { sender: z.string(), sequence: count };

/** A run that has reported its start but not yet its end. */
const startedRun = z.object({
  ...reportId,
  /** The `rid` in the URL of the report, or ''. */
  runId: z.string(),
  atWallMs: z.number(),
  /** True once the run has used up its grace time and has made the job critical. */
  isLate: z.boolean(),
});
export type StartedRun = Readonly<z.infer<typeof startedRun>>;

/** A run that has ended, or a deadline that the job has missed. */
const pastRun = z.object({
  atWallMs: z.number(),
  result: z.enum(['succeeded', 'failed', 'late']),
  /** The time from the report of its start to the report of its end. Null if the job reported no start. */
  durationMs: z.number().nullable(),
  /** The exit code that a failed run reported, or null. */
  exitCode: z.number().nullable(),
});
export type PastRun = Readonly<z.infer<typeof pastRun>>;

/**
 * The time zone by which a job really runs. It holds while the job's definition has no zone, or the zone
 * `insteadOf`. That is '' if the definition had none when the job reported.
 */
export const reportedZone = z.object({ name: boundedName, insteadOf: boundedName });

/** The state of one cron job. Times are Unix milliseconds. */
export const cronRun = z.object({
  name: z.string(),
  /**
   * The secret part of the URL to which the job reports. It must be shown only to tokens with
   * `operator:write`, and to the `creator` of the job.
   */
  secret: z.string(),
  /** When the job was defined, or was resumed after a pause. */
  createdWallMs: z.number(),
  /**
   * When the schedule or the grace time of the job was last changed. Runs that the new schedule has before
   * this time are not expected.
   */
  changedWallMs: z.number(),
  /**
   * The scheduled time of the first run that the job has not reported. The job is late when the grace time
   * after it has passed. Null until the leader has computed it; the state machine cannot, because servers may
   * have different time zone data.
   */
  expectedWallMs: z.number().nullable(),
  /**
   * How far the servers' clock was stepped since the job last followed it; omitted for 0. A job with a `cron`
   * schedule may still run by the time from before the step, and `expectedWallMs` is its next run by that
   * time.
   */
  clockShiftMs: z.number().optional(),
  timezone: reportedZone.optional(),
  started: z.array(startedRun).readonly(),
  /** The last 10 runs, oldest first. The event log has only the runs that changed the status of the job. */
  past: z.array(pastRun).readonly(),
  /** The newest report of the end of a run, or null if there was none. */
  lastEnd: z.object({ ...reportId, atWallMs: z.number() }).nullable(),
  /**
   * The job's most recent reports, by which a report that is sent twice is recognized. `endedRunId` is null
   * for the report of a start.
   */
  recent: z.array(z.object({ ...reportId, endedRunId: z.string().nullable() })).readonly(),
  /**
   * Set while an agent is delivering reports of this job that it had stored: the time at which the last such
   * report arrived. The job is not marked as late shortly after this time. Null if the last report arrived
   * without delay.
   */
  catchingUpWallMs: z.number().nullable(),
  /** The remote host through which the newest report came. Omitted if it came another way. */
  remoteHost: z.string().optional(),
  /** Set while no run is expected. The job is then also in maintenance mode. */
  isPaused: z.literal(true).exactOptional(),
});
export type CronRun = Readonly<z.infer<typeof cronRun>>;

export interface AppliedState {
  /** The stored definitions, by kind and then by name. */
  readonly applied: Record<DefinitionKind, Map<string, AppliedRow>>;
  /** The JSON of the applied `notify` block, or ''. It has secrets, and must never be shown. */
  appliedNotify: string;
  /** By name, and the heartbeat as `notify heartbeat`. The rest of `appliedNotify` belongs to files. */
  pageReceivers: Map<string, PageReceiver>;
  /** The JSON of the applied `status_page` block, or ''. */
  appliedStatusPage: string;
  /** The keys of that block that belong to the web page. The others belong to files. */
  statusKeysOfPage: readonly string[];
  /** Raft index of the last change of `applied` or of an applied block; 0 if there was none. */
  appliedRevision: number;
  /**
   * For each target (a host or URL without an agent), the names of the agents that check it. `agentTargets`
   * is the reverse map. Neither map contains empty entries.
   */
  readonly targetAgents: Map<string, readonly string[]>;
  readonly agentTargets: Map<string, Set<string>>;
  /** The state of each cron job, by job name. `cronSecrets` maps a job's secret to its name. */
  readonly cronRuns: Map<string, CronRun>;
  readonly cronSecrets: Map<string, string>;
}

/** Returns a new copy of the applied `status_page`. */
export function storedPage({ appliedStatusPage }: Pick<AppliedState, 'appliedStatusPage'>): AppliedPage {
  return JSON.parse(appliedStatusPage || '{}');
}

/** The id of the only check of a cron job. */
export const cronCheckId = 'run';

/**
 * Returns the two keys in `Indexes` on which an agent's blocking query waits for changes to the checks that
 * the servers assign to it. The first key covers the fleet checks of all agents. The second covers the
 * targets (hosts or URLs without an agent) that this agent checks.
 */
export function workTopics(node: string): readonly [ofAll: string, own: string] {
  return ['fleet checks', `targets of ${node}`];
}

export function setAgents(state: AppliedState, target: string, agents: readonly string[]): void {
  const { targetAgents, agentTargets } = state;
  for (const node of targetAgents.get(target) ?? []) {
    const targets = agentTargets.get(node)!;
    targets.delete(target);
    if (targets.size === 0) agentTargets.delete(node);
  }
  if (agents.length === 0) targetAgents.delete(target);
  else targetAgents.set(target, agents);
  for (const node of agents) agentTargets.getOrInsertComputed(node, () => new Set()).add(target);
}

/** Stores the state of a cron job, or removes it if `run` is null. */
export function setCronRun({ cronRuns, cronSecrets }: AppliedState, name: string, run: CronRun | null): void {
  cronSecrets.delete(cronRuns.get(name)?.secret ?? '');
  if (run === null) cronRuns.delete(name);
  else {
    cronRuns.set(name, run);
    cronSecrets.set(run.secret, name);
  }
}
