/**
 * How the leader knows whether the agent of a node runs. A task that asks through this interface needs no
 * gossip member for the node.
 */
import type { NodeRow } from '../../proto/schema/catalog.ts';

export interface Presence {
  /**
   * Whether the node has a rollcall agent that seems to run. The answer costs no message, and may be outdated
   * or forged.
   */
  isSeen(row: NodeRow): boolean;
  /**
   * Resolves with whether the leader may tell a person that the agent runs. The servers may ping the agent
   * for that.
   */
  isRunning(row: NodeRow): Promise<boolean>;
}

/** Returns the kind of presence that the row of a node calls for. */
export type PresenceOf = (row: NodeRow) => Presence;
