/** The tables `keys` and `sessions`, which depend on each other. */
import { z } from 'zod';
import type { SessionRow } from '../../proto/rpc.ts';
import type { StateHead } from '../fsm/core-state.ts';
import { count } from '../fsm/table.ts';
import type { KeyStore } from './key-store.ts';

/**
 * A wait in the time of the cluster. That time can jump ahead when another server becomes the leader, so a wait counts only within one
 * term, and a new leader starts it again.
 */
export const wait = z.object({ durationMs: z.number(), term: count, endMs: z.number() });
export type Wait = Readonly<z.infer<typeof wait>>;

type Now = Pick<StateHead, 'term' | 'elapsedMs'>;

export function startWait({ term, elapsedMs }: Now, durationMs: number): Wait {
  return { durationMs, term, endMs: elapsedMs + durationMs };
}

export function isOver({ term, endMs }: Wait, now: Now): boolean {
  return term === now.term && endMs <= now.elapsedMs;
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
