/** The order of instances in answers. */
import { createHash } from 'node:crypto';
import type { Random } from '../../proto/host.ts';
import type { Instance } from './catalog-reader.ts';
import type { Read } from './result-cache.ts';

const ordered = new WeakMap<readonly Instance[], { seed: string; result: readonly Instance[] }>();

/**
 * Rendezvous hashing: if only a part fits into an answer, each agent selects the same instances every time, and different agents select
 * different ones. HAProxy would otherwise replace its servers every second. A new instance replaces at most one.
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
