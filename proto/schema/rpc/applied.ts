/**
 * RPC methods for the definitions that `rollcall apply` stores, for the check results of targets (nodes
 * without an agent, which other agents check), and for the reports of cron jobs.
 */

import * as z from 'zod';
import { appliedRoutes } from '../../rpc/forwarded-routes.ts';
import { sentCheckCause } from '../check-cause.ts';
import { type appliedKinds, checkStatuses, definitionKinds, reportedLengthMax } from '../constants.ts';
import type { DefinitionKind, FleetCheckDefinition } from '../definitions/applied.ts';
import type { DefinitionProblem } from '../definitions/problem.ts';
import { reportedTimes } from '../limits.ts';
import type { Notice } from '../status-page.ts';
import type { TestResult } from './agents.ts';
import { rpcOfRoutes } from './forwarded.ts';
import { call, type Nothing, noParams, stream } from './wire.ts';
import type { ZoneMove } from './zone-move.ts';

/**
 * Maximum number of definitions of each kind that the servers store. For `targets`, the limit applies to the
 * total number of checks of all targets.
 */
export const appliedDefinitionsMax: Readonly<Record<DefinitionKind, number>> = {
  fleet_checks: 500,
  targets: 20_000,
  cron_jobs: 10_000,
};

const count = z.number().int().nonnegative();
const name = z.string().min(1).max(512);
const agent = { node: name, nodeId: z.string().max(64) };

/** The node name of the agent that submits definitions. A new target with a loopback address stays there. */
export const through = name.optional();

/** The JSON of one definition, as its author wrote it. */
export const definitionSource = z.object({ kind: z.enum(definitionKinds), source: z.string() });
export type DefinitionSource = z.infer<typeof definitionSource>;

/**
 * A change of status that an agent has seen: how long ago the check got its present status, and how long ago a
 * run last found the status before it.
 */
export const targetChange = z.object({ agoMs: count, formerAgoMs: count });
export type TargetChange = z.infer<typeof targetChange>;

/**
 * The result that one agent reports for one check of a target (a node without an agent, checked by several
 * agents).
 */
const targetResult = z.object({
  target: name,
  check: z.string().max(1_024),
  /**
   * The version of the target's definition with which the agent ran the check; see `AssignedTarget.revision`.
   */
  revision: count,
  /**
   * The status after the agent has applied the check's thresholds, or `refused` if the agent may not or
   * cannot run the check, for example because its host has no `ping` program.
   */
  status: z.enum([...checkStatuses, 'refused']),
  /**
   * With `refused`: the status that counts if no other agent can run the check either. Set for a plugin's
   * UNKNOWN.
   */
  fallbackStatus: z.enum(checkStatuses).optional(),
  /**
   * False while the status is based only on the check's first result. It becomes true once enough equal
   * results in a row have reached the check's threshold, or the status has changed again.
   */
  isConfirmed: z.boolean(),
  /** Set while the check has been critical since its first result on this agent. */
  isFailingSinceStart: z.boolean().optional(),
  /** With `critical`: whether the target has answered in the run of `output`. */
  hasAnswered: z.boolean().optional(),
  /** With `critical`: see `CheckResult.isPrediction`. */
  isPrediction: z.boolean().optional(),
  /** Output of the most recent failed run, or of the run that made the check passing. */
  output: z.string().max(reportedLengthMax),
  /** The cause of the run of `output`. Missing with `discard_check_output`, and from an older agent. */
  resultCause: sentCheckCause,
  /** Missing if the status is that of the agent's first result, and from an older agent. */
  change: targetChange.optional(),
});
export type TargetResult = z.infer<typeof targetResult>;

/** The target, the id of the check, the age of the run, and its response time, both in milliseconds. */
const timedRun = z.tuple([
  name,
  z.string().max(1_024),
  count.max(reportedTimes.ageMsMax),
  z
    .number()
    .min(0)
    .max(2 ** 32),
]);

export interface AssignedTarget {
  readonly name: string;
  /** Version of the target's definition: the Raft index of the `rollcall apply` that last changed it. */
  readonly revision: number;
  readonly checks: readonly FleetCheckDefinition[];
}

/**
 * The checks from `rollcall apply` that one agent has to run: fleet checks for its own host, and the checks
 * of the targets (nodes without an agent) that are assigned to it.
 */
export interface AgentWork {
  readonly checks: readonly FleetCheckDefinition[];
  readonly targets: readonly AssignedTarget[];
}

/** The open problems whose receivers an `apply` changes: their number, and the first 100. */
export interface Rerouted {
  readonly count: number;
  readonly problems: ReadonlyArray<{
    readonly node: string;
    readonly service: string;
    readonly check: string;
    readonly before: readonly string[];
    readonly after: readonly string[];
  }>;
}

export interface AppliedChange {
  readonly kind: (typeof appliedKinds)[number];
  readonly name: string;
  /**
   * The JSON of the definition before and after the change. `before` is null for an added definition, and
   * `after` for a removed one.
   */
  readonly before: string | null;
  readonly after: string | null;
  /** Set if the definition belonged to the web page before the change. */
  readonly wasFromPage?: boolean;
  /** Set if `apply --for-page` stores the definition for the web page. */
  readonly isForPage?: boolean;
  /** Set if `--prune` removes the definition, and the servers keep what is needed to undo that. */
  readonly isRestorable?: boolean;
  /** What a pruned definition gets back. `silences` includes planned maintenance. */
  readonly restored?: {
    readonly url: boolean;
    readonly hiddenValues: boolean;
    readonly silences: number;
    readonly maintenance: boolean;
  };
  /** Set if `rollcall remove` erases a definition that was already pruned. `before` is then empty. */
  readonly wasPruned?: boolean;
  /**
   * The hosts that run a fleet check before or after the change, and those of them that run it only
   * afterwards (`gaining`) or only before (`losing`). Null for other kinds of definitions.
   */
  readonly hosts: (HostList & { readonly gaining: HostList; readonly losing: HostList }) | null;
}

/** A number of hosts, and the first few of their names. */
export interface HostList {
  readonly count: number;
  readonly names: readonly string[];
}

/**
 * What one agent last reported for a check of a target (a node without an agent). The status is `pending` if
 * the agent has not reported a result, and `failed` or `left` if the leader has no result because the agent
 * is gone.
 */
export interface AgentView extends Pick<TargetResult, 'output' | 'resultCause'> {
  readonly node: string;
  readonly status: TargetResult['status'] | 'failed' | 'left';
}

/** The hosts that gave the same answer in a test. `untested`: the host has not run the check. */
export interface TestAnswer {
  readonly status: TestResult['status'] | 'untested';
  /** With `untested`, the reason. '' for `passing`. */
  readonly output: string;
  /** False for `passing`. */
  readonly inMaintenance: boolean;
  count: number;
  /** The first 100. */
  readonly names: string[];
}

/** The hidden values of one definition that a reviewer has written out, and that a dry run did not compare. */
export interface Uncompared {
  readonly kind: AppliedChange['kind'];
  readonly name: string;
  readonly keys: readonly string[];
}

export const appliedRpc = {
  ...rpcOfRoutes(appliedRoutes),
  /**
   * Stores all definitions atomically. Rejects with BAD_REQUEST if a definition is invalid, and with
   * INDEX_CHANGED if another call changed the definitions in the meantime. The returned `offset` is the
   * offset of the resulting event, or 0 if nothing was written.
   */
  'fleet.put': call(
    z.object({
      definitions: z.array(definitionSource),
      /** The JSON of `notify`, if the files have that key. */
      notify: z.string().optional(),
      /** The JSON of `status_page`. Without it, even `prune` keeps the applied page. */
      statusPage: z.string().optional(),
      /**
       * Set if the files have no list of definitions, not even an empty list. `prune` then affects only
       * `notify` and `statusPage`.
       */
      isOnlyNotify: z.boolean().optional(),
      /** Gives the definitions to the web page. */
      isForPage: z.boolean().optional(),
      through,
      prune: z.boolean(),
      dryRun: z.boolean(),
      /** Whether a dry run rejects a change that needs `prune`, in place of warning. */
      isStrict: z.boolean().optional(),
      by: z.string().max(256),
    }),
  ).returns<{
    changes: readonly AppliedChange[];
    unchanged: number;
    /** Missing if there are none. */
    uncompared?: readonly Uncompared[];
    warnings: readonly string[];
    rerouted: Rerouted;
    /** The time zone of the cluster afterwards. */
    timezone?: string;
    zoneMove?: ZoneMove;
    offset: number;
  }>(),
  /**
   * Returns all stored definitions, sorted by name. `notify` is JSON without secrets, or '' if none is
   * applied. `statusPage` is JSON, and is missing if none is applied.
   */
  'fleet.list': call(z.object({ withSecrets: z.boolean().optional() })).returns<{
    definitions: readonly DefinitionSource[];
    notify: string;
    statusPage?: string;
    /** Set if the token may read only targets and cron jobs. */
    isPartial?: boolean;
  }>(),
  /**
   * Returns the JSON of the applied `status_page` without its logo, or '', and the posted notices to the agent of
   * `node`. An agent that shows logos sends the `logoId` that it has, or '', and gets `logo` if that has changed.
   */
  'fleet.statusPage': call(z.object({ node: name, logoId: z.string().max(64).optional() })).returns<{
    source: string;
    logoId?: string;
    logo?: string;
    notices?: readonly Notice[];
    /** The time zone of the cluster. */
    timezone?: string;
  }>(),
  /**
   * Removes definitions by name, also pruned ones, and answers like `fleet.put`. An unknown name only causes a
   * warning.
   */
  'fleet.remove': call(
    z.object({
      kind: z.enum(definitionKinds),
      names: z.array(z.string().max(1_024)).min(1).max(100),
      dryRun: z.boolean(),
      by: z.string().max(256),
    }),
  ).returns<{ changes: readonly AppliedChange[]; warnings: readonly string[]; offset: number }>(),
  /**
   * Tells an agent when to call `fleet.work` again. The stream sends an index immediately, and another
   * whenever the checks and targets assigned to this agent may have changed.
   */
  'fleet.indexes': stream(z.object(agent)).yields<{ index: number }>(),
  /**
   * Returns the checks from `rollcall apply` that an agent has to run. The agent sends the `digest` of the
   * checks that it already has, and `work` is null if they have not changed. The agent also sends its own
   * node metadata in `meta`, because the metadata may not be in the catalog yet.
   */
  'fleet.work': call(
    z.object({ ...agent, meta: z.record(z.string(), z.string()), digest: z.string().max(64) }),
  ).returns<{ index: number; digest: string; work: AgentWork | null }>(),
  /**
   * Reports an agent's results for the targets (nodes without an agent) that it checks. A report also tells
   * the leader that the agent is still checking them. Unless `isComplete` is set, the report contains only
   * the changes since the previous report, which has the same `runId` and the previous `sequence`. If the
   * leader missed the previous report, it asks for a complete one with `wantsAll`. The returned `index` is
   * the same as in `fleet.indexes`.
   */
  'targets.report': call(
    z.object({
      ...agent,
      runId: z.string().max(64),
      sequence: count,
      /** How long ago the agent has started. */
      uptimeMs: count,
      isComplete: z.boolean(),
      /** Set if the results did not fit into one request, and the next request continues this report. */
      hasMore: z.boolean().optional(),
      results: z.array(targetResult).max(appliedDefinitionsMax.targets),
      /**
       * The response times of successful runs. They are numbered within `runId`, beginning here with `first`,
       * so that the leader can ignore those that it already has.
       */
      times: z.object({ first: count, runs: z.array(timedRun).max(reportedTimes.countMax) }).optional(),
    }),
  ).returns<{ wantsAll: boolean; index: number }>(),
  /** Runs the checks of a target once on the agent `node`, unless it has `errors`. Stores nothing. */
  'targets.test': call(z.object({ source: z.string().max(1024 * 1024), through })).returns<{
    errors: readonly DefinitionProblem[];
    node: string;
    results: readonly TestResult[];
  }>(),
  /**
   * Runs the new and changed checks of `definitions` once on the hosts that would run them. The parameters are
   * those of `fleet.put`. A check that no host would run has no answers. Stores nothing. It is a stream
   * with one item, so that the test stops when the caller goes away.
   */
  'fleet.test': stream(
    z.object({
      definitions: z.array(definitionSource),
      isForPage: z.boolean(),
      through,
      prune: z.boolean(),
      by: z.string().max(256),
    }),
  ).yields<{
    checks: ReadonlyArray<{
      readonly kind: 'fleet_checks' | 'targets';
      readonly name: string;
      readonly check: string;
      readonly answers: readonly TestAnswer[];
    }>;
  }>(),
  /** Returns pairs of each cron job's name and the secret in its report URL. */
  'cron.secrets': call(noParams).returns<{ secrets: ReadonlyArray<readonly [string, string]> }>(),
  /**
   * Records a report of the cron job with this secret. A numeric `signal` is the job's exit code. Rejects
   * with NOT_FOUND for an unknown secret, and with PERMISSION_DENIED if the job takes only `POST` and
   * `isPost` is false.
   */
  'cron.ping': call(
    z.object({
      secret: z.string().max(64),
      /**
       * The name of the job. If `secret` is '', the name selects the job, and the caller needs
       * `cron_job:write` or `operator:write`. Otherwise the report is refused with BAD_REQUEST if the secret
       * belongs to another job.
       */
      job: z.string().max(128).optional(),
      signal: z.union([z.enum(['start', 'success', 'fail', 'log']), z.number().int().min(0).max(255)]),
      body: z.string().max(reportedLengthMax),
      /**
       * The run id from the query parameter `rid`, or ''. A job sends it so that overlapping runs can be told
       * apart.
       */
      runId: z.string().max(64),
      isPost: z.boolean(),
      /** The time zone of the job's host, which `rollcall cron-jobs run` reports. */
      timezone: z.string().max(64).optional(),
      /**
       * A random id of the agent's process, and the number of the report in that process. Together they
       * identify the report, so that it can be sent again without being applied twice.
       */
      sender: z.string().max(16),
      sequence: count,
      /**
       * Time since the agent received the report. The agent sends an age instead of a timestamp, so that a
       * wrong clock on the agent does no harm.
       */
      ageMs: count,
      /**
       * True if the agent had to store the report and is sending it late, because no leader answered at
       * first. Also true if the job has reached the agent late; `ageMs` then includes that delay.
       */
      isDelayed: z.boolean(),
      /**
       * The node name of the agent, if it is a remote agent. A late job is not notified while that host is
       * failed.
       */
      remoteHost: z.string().max(256).optional(),
    }),
  ).returns<Nothing>(),
};
