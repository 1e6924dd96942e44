/**
 * The `Evidence` of `node.failed` and `node.evidence`. It has this one shape, with all keys, whoever noticed
 * the failure: an agent, the servers, or the failed agent itself. Client agents import only the types of this
 * file, because they must not load zod.
 */
import * as z from 'zod';

const probe = z.object({
  At: z.string().describe('Time of the direct ping.'),
  Address: z.string().describe('Host and port that were pinged.'),
  TimeoutMs: z.number().describe('How long the agent waited for an answer to the direct ping.'),
  IntervalMs: z.number().describe('Duration of the whole probe.'),
  Helpers: z
    .array(
      z.object({
        Name: z.string().describe('Name of the member.'),
        Result: z
          .string()
          .describe(
            'What the member reported: `nack` if the node did not answer that member either, `refused` if the port of the node was closed, or `timeout` if the member itself did not reply.',
          ),
      }),
    )
    .describe('Members that were asked to ping the node.'),
  Tcp: z
    .string()
    .describe(
      'Result of the ping over TCP: `not tried`, `timeout`, `no reply`, `refused`, `unreachable` or `answered`.',
    ),
});
export type FailedProbe = z.infer<typeof probe>;

const gossipDetails = z.object({
  NodeId: z.string().describe('Id of the failed node.'),
  Incarnation: z.number().describe('Incarnation of the failed node in gossip.'),
  SuspectedBy: z.string().describe('The member that suspected the node first.'),
  SuspectedAt: z.string().describe('When the suspicion began.'),
  FailedAt: z.string().describe('When the agent declared the failure.'),
  Suspicion: z
    .object({
      MinMs: z.number().describe('The suspicion timeout with all required confirmations.'),
      MaxMs: z.number().describe('The suspicion timeout without any confirmation.'),
      DurationMs: z.number().describe('How long the suspicion lasted.'),
      ConfirmationsRequired: z
        .number()
        .describe('Number of confirmations that reduce the timeout to `MinMs`.'),
    })
    .describe('Limits of the suspicion timeout, and how long the suspicion lasted.'),
  Confirmations: z
    .array(
      z.object({
        From: z.string().describe('Name of the member.'),
        AfterMs: z.number().describe('Time from the start of the suspicion to the confirmation.'),
      }),
    )
    .describe('Members that confirmed the suspicion.'),
  FirstProbe: probe.nullable().describe('The first unanswered probe of the declaring agent, or null.'),
  LastProbe: probe.nullable().describe('The probe that confirmed the failure, or null.'),
  HealthScore: z
    .number()
    .describe(
      'Lifeguard health score of the agent that declared the failure. 0 is healthy. A higher score means that this agent may have been overloaded or cut off itself.',
    ),
  LoopLagMs: z
    .number()
    .describe(
      'Longest time for which the agent that declared the failure was blocked within the last minute, in milliseconds.',
    ),
  Members: z.number().describe('Number of members that the declaring agent knew.'),
});
export type GossipDetails = z.infer<typeof gossipDetails>;

/** The keys that the evidence of every failure has. */
export const gossipEvidence = z.object({
  Reason: z
    .enum(['timeout', 'refused', 'error', 'replaced', 'unknown'])
    .describe(
      '`timeout`: the agent did not answer in time. `refused`: the host answered, but the port of the agent was closed. `error`: the agent announced that it exits with an error. `replaced`: another agent took the node name. `unknown`: no details were recorded.',
    ),
  Detail: z
    .string()
    .describe(
      'If `Reason` is `error`, the error message of the agent. If `Reason` is `replaced`, the node id of the agent that took the name. Otherwise empty.',
    ),
  Address: z
    .string()
    .describe(
      "The address that was probed, or ''. For a remote host or a site, which have no address, the name of the node.",
    ),
  DeclaredBy: z.string().describe("The agent that declared the failure in gossip, or ''."),
  Witnesses: z.array(z.string()).describe('Other agents or servers that could not reach the node.'),
  Gossip: gossipDetails
    .nullable()
    .describe(
      'What the agent in `DeclaredBy` saw in gossip: its probes of the node, how long it suspected the node, and which members confirmed the suspicion. Null if these details are not known.',
    ),
});

/** Only the servers write the further keys, and only about a remote host. */
export const failureEvidence = gossipEvidence.extend({
  LastContact: z
    .string()
    .nullable()
    .optional()
    .describe(
      'Only for a remote host: when the server in `Server` last received data from the agent. Null if no running server remembers a contact.',
    ),
  Server: z
    .string()
    .optional()
    .describe("Only for a remote host: the server that had the last contact with the agent, or ''."),
  Site: z.string().optional().describe("Only for a remote host or a site: the name of the site, or ''."),
  ReachedInSite: z
    .number()
    .optional()
    .describe('Only for a remote host: the number of other hosts of its site that answered the servers.'),
  AllRemoteLost: z
    .boolean()
    .optional()
    .describe(
      'Only for a remote host or a site: true if the servers had lost all remote agents at once, so that the fault was probably at their end.',
    ),
});
export type FailureEvidence = z.infer<typeof failureEvidence>;
