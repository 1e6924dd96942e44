/** Finds running agents with the same node id. */
import { z } from 'zod';

import { call } from './wire.ts';

const text = z.string().max(512);
const nodeIdClaim = z.object({
  nodeId: z.string().min(1).max(128),
  /** Name and advertised address of the agent, for log messages. */
  node: text,
  address: text,
  /** Random id of the process. The same node id with another instance is another process. */
  instance: text,
  /** How long the process has been running, in milliseconds. */
  runningMs: z.number().nonnegative(),
  /** When it was made: Unix milliseconds on the clock of the agent. */
  atWallMs: z.number(),
});
/** Sent by an agent that starts, to find another running agent with the same node id. */
export type NodeIdClaim = Readonly<z.infer<typeof nodeIdClaim>>;

/** The agent that keeps the node id, for log messages. */
export interface NodeIdHolder {
  readonly node: string;
  readonly address: string;
}

export const nodeClaimRpc = {
  /**
   * Sent by an agent that starts. The server forwards it to all verified agents with that node id, and
   * to the other servers. Returns the process that keeps the node id, so that the
   * new agent must take another one; null if the new agent may keep it.
   */
  'node.claim': call(
    z.object({
      claim: nodeIdClaim,
      /** The claim came with a token for the node. Counts only when a server says it. */
      isVerified: z.boolean(),
    }),
  ).returns<{
    holder: NodeIdHolder | null;
  }>(),
};
