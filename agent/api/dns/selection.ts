/** The order of instances in answers. */
import { createHash } from 'node:crypto';
import type { Random } from '../../../proto/runtime/host.ts';
import type { Instance } from './catalog-reader.ts';
import type { Read } from './result-cache.ts';

const ordered = new WeakMap<readonly Instance[], { seed: string; result: readonly Instance[] }>();

/**
 * Sorts instances by rendezvous hashing, with the agent's node name as `seed`. If only some instances fit
 * into an answer, each agent then picks the same instances every time, while different agents pick different
 * instances. With a random choice, HAProxy would replace its servers every second. A new instance displaces
 * at most one other.
 */
export function stableOrder({ items }: Read<Instance>, seed: string): readonly Instance[] {
  const known = ordered.get(items);
  if (known?.seed === seed) return known.result;
  const hashed = items.map((instance) => ({
    instance,
    hash: createHash('sha1').update(`${seed}\n${instance.node}\n${instance.id}`).digest('base64'),
  }));
  hashed.sort((a, b) => (a.hash < b.hash ? -1 : 1));
  const result = hashed.map(({ instance }) => instance);
  ordered.set(items, { seed, result });
  return result;
}

export function shuffled<Item>(items: readonly Item[], random: Random): Item[] {
  const result = [...items];
  for (let last = result.length - 1; last > 0; last--) {
    const other = Math.floor(random.unit() * (last + 1));
    [result[last], result[other]] = [result[other]!, result[last]!];
  }
  return result;
}
