/** Keeps the leader from deciding about a write while an earlier write of the same thing is not yet applied. */
import type { MethodRequest } from '../method.ts';

const lastWrites = new WeakMap<object, Map<string, Promise<unknown>>>();

/** Runs `write` after all earlier writes with this key have ended. */
export async function oneAtATime<T>(
  { consensus }: MethodRequest,
  key: string,
  write: () => Promise<T>,
): Promise<T> {
  const writes = lastWrites.getOrInsertComputed(consensus, () => new Map());
  const own = writes.get(key)?.then(write, write) ?? write();
  writes.set(key, own);
  try {
    return await own;
  } finally {
    if (writes.get(key) === own) writes.delete(key);
  }
}
