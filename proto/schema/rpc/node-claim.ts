/** Finds running agents with the same node id. */
import * as z from 'zod';

import { call } from './wire.ts';

const text = z.string().max(512);
const nodeIdClaim = z.object({
  nodeId: z.string().min(1).max(128),
  /** Name and advertised address of the agent, for log messages. */
  node: text,
  address: text,
  /**
   * Random ID of the agent's process. Two claims with the same node ID but different instances come from
   * different processes.
   */
  instance: text,
  /** How long the process has been running, in milliseconds. */
  runningMs: z.number().nonnegative(),
  /** When the claim was made, in Unix milliseconds on the agent's clock. */
  atWallMs: z.number(),
});
/** Sent by an agent that starts, to find another running agent with the same node id. */
export type NodeIdClaim = Readonly<z.infer<typeof nodeIdClaim>>;

/** The running agent that keeps a node ID that two agents have claimed. Used for log messages. */
export interface NodeIdHolder {
  readonly node: string;
  readonly address: string;
  /** True if that agent has only the name of the claiming agent, so that a new node id would not help. */
  readonly hasOtherId?: boolean;
}

export const nodeClaimRpc = {
  /**
   * Lets a starting agent check whether another running agent has its node ID. The server forwards the claim
   * to all verified agents with that ID, and to the other servers. Returns the process that keeps the ID, in
   * which case the new agent must take another ID. Returns null if the new agent may keep it.
   */
  'node.claim': call(
    z.object({
      claim: nodeIdClaim,
      /**
       * Whether the claim came with an ACL token for the node. The receiver trusts this flag only if a server
       * has forwarded the claim.
       */
      isVerified: z.boolean(),
    }),
  ).returns<{
    holder: NodeIdHolder | null;
  }>(),
};
