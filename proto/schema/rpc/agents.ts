/** Requests that a server passes on to the agent of a node. */
import { z } from 'zod';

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
  /** From the finest to the coarsest resolution. */
  readonly periods: ReadonlyArray<{
    readonly stepMs: number;
    /** Start of the step in Unix milliseconds, then the lowest, the mean and the highest value. */
    readonly points: ReadonlyArray<readonly [atWallMs: number, low: number, mean: number, high: number]>;
  }>;
}

const node = z.string().min(1).max(512);
const id = z.string().max(1_024);

export const agentRpc = {
  /** A server asks a connected agent for its own token before it lets the agent answer for a node. '' if it has none. */
  'agent.token': call(noParams).returns<{ secret: string }>(),
  /** A server asks a connected agent that does not answer on its gossip port whether it runs. The agent then connects to all servers. */
  'agent.ping': call(z.object({ node })).returns<Nothing>(),
  /**
   * Latest output of checks, which only their agent has. The server that is connected to the agent asks it.
   * Unknown checks are omitted, and so is output beyond the size limit.
   */
  'agent.output': call(z.object({ node, checks: z.array(id).max(10_000) })).returns<{
    outputs: Readonly<Record<string, { readonly output: string; readonly atWallMs: number }>>;
  }>(),
  /** What a check has measured within the last day, from the agent that runs it. Otherwise as `agent.output`. */
  'agent.values': call(z.object({ node, check: id })).returns<{ values: readonly ValueSeries[] }>(),
  /**
   * The times in which the agent did not run. The leader asks for them when a node returns, and names the node id because the catalog
   * may no longer have the node. Only for servers; otherwise as `agent.output`.
   */
  'agent.runHistory': call(z.object({ node, nodeId: id })).returns<RunReport>(),
  /** Runs a check now. Rejects with BAD_REQUEST if it has no runs of its own, such as a TTL check. Otherwise as `agent.output`. */
  'agent.run': call(z.object({ node, check: id })).returns<{
    from: string;
    to: string;
    output: string;
    durationMs: number;
  }>(),
  /** Turns the maintenance mode of a node, or of a service on it, on or off. Otherwise as `agent.output`. */
  'agent.maintenance': call(
    z.object({
      node,
      /** Service id, or '' for the node. */
      service: id,
      enable: z.boolean(),
      reason: z.string().max(4_096),
    }),
  ).returns<Nothing>(),
};
