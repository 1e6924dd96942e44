/** Requests that a server passes on to the agent of a node. */
import * as z from 'zod';
import type { FleetCheckDefinition } from '../definitions/applied.ts';
import type { PhaseTimes } from '../http-phases.ts';
import { maintenanceMsMax } from '../limits.ts';
import type { RunReport } from './liveness.ts';
import { call, type Nothing, noParams } from './wire.ts';

/** What a check has measured over time. */
export interface ValueSeries {
  /** Name of the metric in the output of the check; '' for the time that a run took. */
  readonly name: string;
  readonly unit: string;
  /** Thresholds as in the performance data of Nagios plugins; '' if there are none. */
  readonly warning: string;
  readonly critical: string;
  /** The newest measurement. */
  readonly last: number;
  /**
   * The measurements at several time resolutions, from the finest to the coarsest. `stepMs` is the time that
   * one point covers.
   */
  readonly periods: ReadonlyArray<{
    readonly stepMs: number;
    /**
     * One point per interval of `stepMs`: the start of the interval in Unix milliseconds, then the lowest,
     * the mean and the highest value.
     */
    readonly points: ReadonlyArray<readonly [atWallMs: number, low: number, mean: number, high: number]>;
    /** The number of measurements in each point, by which a server weights several agents. */
    readonly counts?: readonly number[] | undefined;
  }>;
}

/** The newest result of a check, with the figures that the web page shows. Null means "not measured". */
export interface NewestResult {
  readonly id: string;
  /** The status of the check on this agent. For a target, the majority of the agents may differ. */
  readonly status: string;
  readonly output: string;
  readonly atWallMs: number;
  /** Null if the check does not run at a fixed interval now. */
  readonly intervalMs: number | null;
  readonly responseMs: number | null;
  readonly certificateEndWallMs: number | null;
  /** How full the memory or the fullest file system is. */
  readonly usedPercent: number | null;
  /** Only for an `http` check. */
  readonly phasesMs?: PhaseTimes | undefined;
  /** Only with `withMeasurements`, and only if the result is current. */
  readonly measurement?: Measurement | undefined;
}

/** What one run of a check has measured. */
export interface Measurement {
  readonly durationMs: number;
  readonly values: ReadonlyArray<readonly [name: string, unit: string, value: number]>;
}

/** A check that is not saved, for `agent.test`. */
export interface TestedCheck extends FleetCheckDefinition {
  /** Set for a fleet check, and missing for a check of a target. */
  readonly isOfHost?: true;
  /** Tells the targets of one call apart. */
  readonly target?: string;
}

/** The result of one run of a check that is not saved. `refused`: the agent may not or cannot run it. */
export interface TestResult {
  readonly check: string;
  readonly status: 'passing' | 'warning' | 'critical' | 'refused';
  readonly output: string;
  readonly durationMs: number;
}

/** The state of a check that the leader has asked to run again. `status` is the old one while `isRunning`. */
export interface RecheckResult {
  readonly isRunning: boolean;
  readonly status: string;
  readonly timeoutMs: number;
}

/** Maximum number of checks in one call of `agent.test`. */
export const testedChecksMax = 10;

/** Maximum number of checks in one call of `agent.output` or `agent.results`. */
export const outputChecksMax = 10_000;

/** The time in milliseconds after which maintenance ends by itself. */
export const maintenanceDuration = z.int().positive().max(maintenanceMsMax);

const node = z.string().min(1).max(512);
const id = z.string().max(1_024);

export const agentRpc = {
  /**
   * Returns the secret of the agent's own ACL token, or '' if it has none. A server calls this on a connected
   * agent, to verify the agent's rights before it forwards requests for a node to that agent.
   */
  'agent.token': call(noParams).returns<{ secret: string }>(),
  /**
   * Lets a server test whether a connected agent is still running when its gossip port does not answer. After
   * this call, the agent connects to all servers.
   */
  'agent.ping': call(z.object({ node })).returns<Nothing>(),
  /**
   * Advises an agent to replace its connection to the calling server with one to another server. The agent
   * stays if it reaches no other server that has a leader, and answers when it has moved or given up. `to` has
   * the names of the servers to try, or for a remote agent the URLs to try first if it knows them.
   */
  'agent.move': call(z.object({ to: z.array(z.string().max(2_048)).max(16).optional() })).returns<Nothing>(),
  /**
   * Returns the latest output of checks, which only their agent knows. The server that is connected to that
   * agent forwards the call. Unknown checks are omitted, and so is output beyond the size limit.
   */
  'agent.output': call(z.object({ node, checks: z.array(id).max(outputChecksMax) })).returns<{
    outputs: Readonly<Record<string, { readonly output: string; readonly atWallMs: number }>>;
  }>(),
  /**
   * Returns the newest results of the agent's own checks, and of its checks of targets, whose ids come from
   * `targetCheckId`. Outputs are cut after `outputMax` characters. Only for servers; otherwise as
   * `agent.output`.
   */
  'agent.results': call(
    z.object({
      node,
      checks: z.array(id).max(outputChecksMax),
      outputMax: z.int().nonnegative(),
      withMeasurements: z.boolean().optional(),
    }),
  ).returns<{
    results: readonly NewestResult[];
    /** The ids of the agent's checks with `once_per_site`. Missing while the agent starts. */
    siteChecks?: readonly string[] | undefined;
  }>(),
  /**
   * Returns the values that a check has measured within the last day. The call is forwarded to the check's
   * agent, like `agent.output`. For a target, the leader combines the answers of its agents, and adds the
   * response times by the hour and by the day.
   */
  'agent.values': call(z.object({ node, check: id })).returns<{ values: readonly ValueSeries[] }>(),
  /**
   * The times in which the agent did not run. The leader asks for them when a node returns, and names the
   * node id because the catalog may no longer have the node. Only for servers; otherwise as `agent.output`.
   */
  'agent.runHistory': call(z.object({ node, nodeId: id })).returns<RunReport>(),
  /**
   * Runs a check now. The call is forwarded to the check's agent, like `agent.output`. Rejects with
   * AGENT_ERROR for a check that cannot be run, such as a TTL check.
   */
  'agent.run': call(z.object({ node, check: id })).returns<{
    from: string;
    to: string;
    output: string;
    durationMs: number;
  }>(),
  /**
   * Starts a run of each check, unless an earlier call has had the same `request` for it, and answers at once.
   * The ids are those of `agent.results`. `results` has their order, with null for a check that the agent cannot
   * run. Only for servers; otherwise as `agent.output`.
   */
  'agent.recheck': call(
    z.object({ node, checks: z.array(z.object({ id, request: z.number() })).max(outputChecksMax) }),
  ).returns<{ results: ReadonlyArray<RecheckResult | null> }>(),
  /**
   * Runs checks once without storing them. `checks` is the JSON of a list of `TestedCheck`. Only for
   * servers; otherwise as `agent.output`.
   */
  'agent.test': call(z.object({ node, checks: z.string() })).returns<{ results: readonly TestResult[] }>(),
  /**
   * Turns maintenance mode on or off for a node or one of its services. The call is forwarded to the node's
   * agent, like `agent.output`.
   */
  'agent.maintenance': call(
    z.object({
      node,
      /** Service id, or '' for the node. */
      service: id,
      enable: z.boolean(),
      reason: z.string().max(4_096),
      durationMs: maintenanceDuration.optional(),
      /** The id of the caller's token, which the first server fills in. */
      accessorId: id.optional(),
    }),
  ).returns<Nothing>(),
};
