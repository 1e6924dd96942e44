/** The tables `keys` and `sessions`, which depend on each other. */
import { z } from 'zod';
import type { SessionRow } from '../../../proto/rpc.ts';
import type { StateHead } from '../core-state.ts';
import { count } from '../table.ts';
import type { KeyStore } from './key-store.ts';

/**
 * A wait in the time of the cluster. That time can jump ahead when another server becomes the leader, so a wait counts only within one
 * term, and a new leader starts it again. `term` is 0 until it has started. `index` is that of the entry that caused it.
 */
export const wait = z.object({ durationMs: z.number(), index: count, term: count, endClusterMs: z.number() });
export type Wait = Readonly<z.infer<typeof wait>>;

type Now = Pick<StateHead, 'term' | 'clusterMs'>;

/** The time of an entry is that of its proposal, and clients see it only after its commit. So the leader starts this wait with a later entry. */
export function pendingWait(index: number, durationMs: number): Wait {
  return { durationMs, index, term: 0, endClusterMs: 0 };
}

export function startWait<Row extends Wait>({ term, clusterMs }: Now, wait: Row): Row {
  return { ...wait, term, endClusterMs: clusterMs + wait.durationMs };
}

export function isOver({ term, endClusterMs }: Wait, now: Now): boolean {
  return term === now.term && endClusterMs <= now.clusterMs;
}

/** A node with sessions that was shut down. `offset` is that of its `node.left`. */
export const restart = wait.extend({ nodeId: z.string(), offset: count });
export type Restart = Readonly<z.infer<typeof restart>>;

export interface KeysState {
  keys: KeyStore;
}

export interface SessionsState {
  /** By id. */
  readonly sessions: Map<string, SessionRow>;
  /** Ids by node name, in the order of `sessions`. */
  readonly sessionsOfNode: Map<string, Set<string>>;
  /** By key. Nobody can acquire it until the wait is over. */
  readonly lockDelays: Map<string, Wait>;
  /** By node name. */
  readonly restarts: Map<string, Restart>;
}

export type KvState = KeysState & SessionsState;
