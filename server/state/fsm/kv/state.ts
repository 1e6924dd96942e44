/** The tables `keys` and `sessions`, which depend on each other. */
import * as z from 'zod';
import type { SessionRow } from '../../../../proto/rpc/rpc.ts';
import type { StateHead } from '../core-state.ts';
import { count } from '../table.ts';
import type { KeyStore } from './key-store.ts';

/**
 * A timer in cluster time, used for lock delays and agent restarts. Cluster time can jump ahead when the
 * leader changes, so the timer is valid only within one Raft term, and a new leader starts it again. `term`
 * is 0 until the timer has started. `index` is the Raft entry that created the timer.
 */
export const wait = z.object({ durationMs: z.number(), index: count, term: count, endClusterMs: z.number() });
export type Wait = Readonly<z.infer<typeof wait>>;

type Now = Pick<StateHead, 'term' | 'clusterMs'>;

/**
 * Creates a timer that has not started yet. The leader starts it with a later Raft entry. An entry carries
 * the time of its proposal, but clients see its effect only after its commit, so a timer that started with
 * the current entry would be too short.
 */
export function pendingWait(index: number, durationMs: number): Wait {
  return { durationMs, index, term: 0, endClusterMs: 0 };
}

export function startWait<Row extends Wait>({ term, clusterMs }: Now, wait: Row): Row {
  return { ...wait, term, endClusterMs: clusterMs + wait.durationMs };
}

export function isOver({ term, endClusterMs }: Wait, now: Now): boolean {
  return term === now.term && endClusterMs <= now.clusterMs;
}

/**
 * The timer that keeps a node's sessions alive after its agent was shut down, in case the agent is only
 * restarting. `offset` is the offset of the `node.left` event.
 */
export const restart = wait.extend({ nodeId: z.string(), offset: count });
export type Restart = Readonly<z.infer<typeof restart>>;

export interface KeysState {
  keys: KeyStore;
}

export interface SessionsState {
  /** The sessions, by id. */
  readonly sessions: Map<string, SessionRow>;
  /** The ids of each node's sessions by node name, in the same order as in `sessions`. */
  readonly sessionsOfNode: Map<string, Set<string>>;
  /** The lock delays, by key. Nobody can acquire a key until its delay is over. */
  readonly lockDelays: Map<string, Wait>;
  /**
   * The timers of agents that were shut down while their node had sessions, by node name. The sessions
   * survive if the agent returns in time.
   */
  readonly restarts: Map<string, Restart>;
}

export type KvState = KeysState & SessionsState;
