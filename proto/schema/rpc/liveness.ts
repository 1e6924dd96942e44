/**
 * RPC methods with which agents report the failures of other nodes that they see in gossip, and with which
 * the leader verifies these reports.
 */
import * as z from 'zod';
import { absenceReasons } from '../absence.ts';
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
  /**
   * The node's gossip state, or `unreachable` if the node is alive in gossip but does not answer direct pings
   * from the reporting agent.
   */
  state: z.enum(['alive', 'suspect', 'failed', 'leaving', 'left', 'unreachable']),
  fromAgoMs: count,
  /**
   * The name of the observing node. It is the observed node itself if that node leaves, or has announced an
   * exit because of an error.
   */
  observer: name,
  /**
   * The probes and confirmations that led to the failure. Null unless the agent named in `observer` declared
   * the failure itself.
   */
  evidence: evidence as z.ZodType<unknown>,
});
/**
 * The state of a node as one gossip member saw it. Times are given as "milliseconds ago", because the clocks
 * of hosts differ.
 */
export type Observation = Readonly<z.infer<typeof observation>>;

const downtime = z
  .object({
    fromAgoMs: count,
    untilAgoMs: count,
    /** How long the agent ran after this downtime: until the next downtime, or until now. */
    ranForMs: count,
    /**
     * How the node should be logged for the time in which its agent was not running: `left` if the agent had
     * left the cluster before, and otherwise `failed`.
     */
    state: z.enum(['failed', 'left']),
    /** Why the agent did not run; null if the agent cannot be sure. */
    reason: z.enum(absenceReasons).exclude(['unreachable']).nullable(),
    /** How the previous process was killed; null unless the service manager has told the agent. */
    kill: z
      .object({
        signal: z
          .string()
          .max(32)
          .regex(/^SIG[A-Z0-9+-]+$/),
        outOfMemory: z.boolean(),
      })
      .nullable(),
    /**
     * False if the downtime may have begun at any time after `fromAgoMs`, because the agent could not write
     * to its disk, or was idle and wrote only rarely.
     */
    isStartKnown: z.boolean(),
    /** Set if the agent was idle. The downtime began at most this long after `fromAgoMs`. */
    startWithinMs: count.optional(),
    /**
     * True if the host is known to have booted during the downtime. The agent can know that even without a
     * `reason`.
     */
    hasBooted: z.boolean().optional(),
    /**
     * With `hasBooted`: how long the kernel had run when the downtime ended. In a container, that can be
     * longer than the downtime.
     */
    uptimeMs: count.optional(),
  })
  .refine(({ fromAgoMs, untilAgoMs }) => fromAgoMs >= untilAgoMs, 'fromAgoMs must be at least untilAgoMs');
/** A time in which an agent did not run, according to that agent. Times are ages in milliseconds. */
export type Downtime = Readonly<z.infer<typeof downtime>>;

const downtimes = z.array(downtime).max(100).readonly();

export const runReport = z.object({
  /**
   * The agent ran during this many of the last milliseconds, except for `gaps`. The agent knows nothing about
   * the time before.
   */
  recordedForMs: count,
  /** Oldest first. */
  gaps: downtimes,
});
export type RunReport = Readonly<z.infer<typeof runReport>>;

export interface NodeProbe {
  /** The result of the ping. `connected` means that the agent answers only on its RPC connection. */
  readonly result: PingResult | 'connected';
  /** Name of the server that answered the probe. */
  readonly server: string;
  /** The entry of the node in the member list of the server; null if the list has no such entry. */
  readonly observation: Observation | null;
  /**
   * The time since the server last received data from the node over RPC; not set if the server does not know
   * that time.
   */
  readonly contactAgoMs?: number | undefined;
  /**
   * How long ago the enrolled agent told this server that it leaves, if it did. Null if the server has
   * restarted since.
   */
  readonly leaveAgoMs?: number | null | undefined;
  /**
   * The `life` of the node's row at that leave. It is outdated if this server has missed a return of the
   * node.
   */
  readonly leaveLife?: number | undefined;
  /** How long ago the agent started, if it has told this server. Set only in an enrolled cluster. */
  readonly startAgoMs?: number | undefined;
}

/** What one server knows about a remote agent. A field is missing if the server knows nothing about it. */
export type RemoteContact = Pick<NodeProbe, 'contactAgoMs' | 'leaveAgoMs' | 'leaveLife' | 'startAgoMs'>;

/** Maximum number of hosts in one call of `liveness.contacts`. */
export const contactsPerCall = 1_000;

export interface RemoteContacts {
  /** Name of the server that replies. */
  readonly server: string;
  /** For how long the server has run. It knows nothing about earlier contacts. */
  readonly upMs: number;
  /** In the order of the request. */
  readonly contacts: readonly RemoteContact[];
  /**
   * The names of the remote hosts that are alive in the catalog, and have told this server that they leave.
   */
  readonly leaving: readonly string[];
}

const port = z.int().min(1).max(65_535);
const portTarget = z.object({
  /**
   * Node name to put into the gossip pings, so that a different member at the same address does not answer
   * them.
   */
  name,
  /** The advertised address of the host. */
  host: z.union([z.ipv4(), z.ipv6()]),
  gossipPort: port,
  /** The host's RPC port, or null for a client agent. */
  rpcPort: port.nullable(),
});
export type PortTarget = Readonly<z.infer<typeof portTarget>>;

/**
 * Which ports of a host a server could reach. `rpc` is always true for a client agent, which has no RPC port.
 */
export interface OpenPorts {
  readonly gossipTcp: boolean;
  readonly gossipUdp: boolean;
  readonly rpc: boolean;
}

/**
 * Tests which ports of a host are reachable, which takes up to 3 s. Rejects with BUSY while too many tests
 * are running.
 */
export type PortTester = (target: PortTarget) => Promise<OpenPorts>;

export const livenessRpc = {
  /**
   * Makes the server connect to the ports of the host of `node`. `rollcall enroll` and `rollcall doctor` use
   * this, because a host cannot tell by itself whether a firewall or NAT blocks incoming connections. The
   * leader uses it to find such hosts. Rejects with BUSY while too many tests are running.
   */
  'node.testPorts': call(z.object({ node: name, target: portTarget })).returns<OpenPorts>(),
  /**
   * An agent tells the leader which nodes have failed, have left or do not answer. The leader verifies that
   * before it writes anything.
   */
  'liveness.observe': call(z.object({ observations: z.array(observation).max(100) })).returns<Nothing>(),
  /**
   * An agent reports times in which it did not run. Resolves when the event log has these absences. Rejects
   * with BUSY while the catalog does not have the node as alive.
   */
  'liveness.reportGaps': call(
    z.object({
      node: name,
      nodeId,
      gaps: downtimes,
      /**
       * What `leader.time` has returned just before. The leader rejects a report that was delayed since then
       * with BUSY.
       */
      leaderWallMs: z.number().optional(),
    }),
  ).returns<Nothing>(),
  /**
   * An enrolled client agent tells its server that it leaves. This needs no leader: the server keeps the fact
   * for the next leader.
   */
  'liveness.confirmLeave': call(z.object({ node: name, nodeId })).returns<Nothing>(),
  /** An agent is about to stop, and may start again at once. Its instances stay in DNS for a short time. */
  'liveness.restart': call(z.object({ node: name, nodeId })).returns<Nothing>(),
  /**
   * The leader asks a server to ping a node. Rejects with BUSY while too many pings are waiting for an
   * answer.
   */
  'liveness.probe': call(
    z.object({
      node: name,
      nodeId,
      /** The gossip address according to the catalog. The port is 0 if the leader does not know the port. */
      ping: z.object({ host: z.string().max(512), port: count.max(65_535) }),
      /**
       * Set for an enrolled agent, about which the server's member list proves nothing. `address`: ping
       * exactly `ping`. `connection`: only call the agent, because another agent with its name answers at
       * that address.
       */
      only: z.enum(['address', 'connection']).optional(),
    }),
  ).returns<NodeProbe>(),
  /**
   * The leader asks a server when it last heard some remote agents. The server replies at once, from memory.
   */
  'liveness.contacts': call(
    z.object({
      hosts: z
        .array(
          z.object({
            node: name,
            nodeId,
            /** Makes the server ping the agent, whose answer then shows in the reply to a later call. */
            ping: z.boolean(),
            /**
             * Makes the server forget a leave of the agent that is at least this old, because the agent has
             * run since.
             */
            forgetLeaveAgoMs: count.optional(),
          }),
        )
        .max(contactsPerCall),
    }),
  ).returns<RemoteContacts>(),
};
