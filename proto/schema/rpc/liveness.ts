/** What members observe about each other, and how the leader verifies it. */
import { z } from 'zod';
import { evidence } from '../evidence.ts';
import type { PingResult } from '../member-report.ts';
import { call, type Nothing } from './wire.ts';

const count = z.int().nonnegative();
const name = z.string().min(1).max(512);
const nodeId = z.string().max(512);

const observation = z.object({
  node: name,
  nodeId,
  incarnation: count,
  /** A state of gossip, or `unreachable`: alive in gossip, but it does not answer the observer directly. */
  state: z.enum(['alive', 'suspect', 'failed', 'leaving', 'left', 'unreachable']),
  fromAgoMs: count,
  /** When the node returned. Null while the state lasts. */
  untilAgoMs: count.nullable(),
  /** Node name. The node itself, if it has announced that it exits because of an error, or reports its own absence. */
  observer: name,
  /** Null unless the observer itself declared the failure. */
  evidence: evidence as z.ZodType<unknown>,
});
/** The state of a node as one member saw it. Times are ages, because the clocks of hosts differ. */
export type Observation = Readonly<z.infer<typeof observation>>;

/** A time in which a server ran and had a leader. */
export interface LeaderPeriod {
  readonly fromAgoMs: number;
  readonly untilAgoMs: number;
}

export interface NodeProbe {
  /** `connected`: the agent answers only on its RPC connection. Null if no ping was requested. */
  readonly result: PingResult | 'connected' | null;
  /** Name of the server. */
  readonly server: string;
  /** From the member list of the server; null if it does not have the node. */
  readonly observation: Observation | null;
  readonly leaderPeriods: readonly LeaderPeriod[];
}

const port = z.int().min(1).max(65_535);
const portTarget = z.object({
  /** The name in the gossip pings, so that another member at the same address does not answer them. */
  name,
  /** The advertised address of the host. */
  host: z.union([z.ipv4(), z.ipv6()]),
  gossipPort: port,
  /** Null for a client agent. */
  rpcPort: port.nullable(),
});
export type PortTarget = Readonly<z.infer<typeof portTarget>>;

/** Which ports of a host answer a server. `rpc` is true for a client agent, which has no such port. */
export interface OpenPorts {
  readonly gossipTcp: boolean;
  readonly gossipUdp: boolean;
  readonly rpc: boolean;
}

/** Takes up to 3 s. Rejects with BUSY while too many tests run. */
export type PortTester = (target: PortTarget) => Promise<OpenPorts>;

export const livenessRpc = {
  /**
   * For `rollcall enroll` and `rollcall doctor` on the host of `node`: the server connects to the ports of that host. A host cannot
   * find out by itself whether a firewall or NAT keeps others out. Rejects with BUSY while too many tests run.
   */
  'node.testPorts': call(z.object({ node: name, target: portTarget })).returns<OpenPorts>(),
  /** Resolves when the leader has the observations, and has written the past absences that the event log lacked. */
  'liveness.observe': call(z.object({ observations: z.array(observation).max(100) })).returns<Nothing>(),
  /** The leader asks a server what it knows about a node. Rejects with BUSY while too many gossip pings are waiting for an answer. */
  'liveness.probe': call(
    z.object({
      node: name,
      nodeId,
      /** Gossip address according to the catalog; port 0 if the leader does not know it. Null: send no ping. */
      ping: z.object({ host: z.string().max(512), port: count.max(65_535) }).nullable(),
    }),
  ).returns<NodeProbe>(),
};
