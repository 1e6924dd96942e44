/**
 * Turns a valid request into a nearly valid or hostile one. It knows nothing about the meaning of any field.
 */
import { hasDepthAtMost } from '../../../server/state/fsm/plain-data.ts';
import type { SeededRandom } from '../../sim/machine/random.ts';

type Container = Record<string, unknown>;

const oddKeys = ['__proto__', 'constructor', 'toString', 'valueOf', 'hasOwnProperty', 'length', 'other', ''];
const oddTexts = [
  ...oddKeys,
  ' ',
  '*',
  '/',
  '..',
  '\0',
  '\n',
  '\ufeff',
  'é😀',
  '0',
  'consul',
  'serfHealth',
  '_node_maintenance',
];
const oddNumbers = [
  0,
  -1,
  7,
  0.5,
  2 ** 31,
  8.7e15,
  2 ** 53 - 1,
  1e300,
  -1e300,
  Number.NaN,
  Number.POSITIVE_INFINITY,
];
const lengths = [65, 257, 512, 513, 1_025, 9_000, 70_000];

function nested(depth: number): unknown {
  let value: unknown = 1;
  for (let level = 0; level < depth; level++) value = [value];
  return value;
}

function oddValue(random: SeededRandom): unknown {
  return random.pick<() => unknown>([
    () => random.pick(oddTexts),
    () => random.pick(oddNumbers),
    () => random.pick([null, true, false, [], {}]),
    () => ({ [random.pick(oddKeys)]: random.pick([1, 'a', null]) }),
    () => nested(random.pick([20, 1_350, 1_700, 2_200, 3_000])),
  ])();
}

/** Mostly keeps the type, because such a value passes more of the validation. */
function replacement(random: SeededRandom, value: unknown): unknown {
  if (random.chance(0.4)) return oddValue(random);
  if (typeof value === 'number') return random.pick(oddNumbers);
  if (typeof value === 'boolean') return !value;
  if (typeof value === 'string')
    return random.chance(0.8) ? random.pick(oddTexts) : 'x'.repeat(random.pick(lengths));
  // Copies of a deeply nested value would add up to hundreds of megabytes, which no connection accepts.
  if (Array.isArray(value) && value.length > 0 && hasDepthAtMost(value, 30))
    return Array(random.pick([0, 2, 300])).fill(value[0]);
  return isContainer(value) ? { ...value, [random.pick(oddKeys)]: oddValue(random) } : oddValue(random);
}

function isContainer(value: unknown): value is Container {
  return typeof value === 'object' && value !== null && !(value instanceof Uint8Array);
}

function placesIn(value: unknown, depth = 0): Array<[Container, string]> {
  if (!isContainer(value) || depth > 8) return [];
  return Object.keys(value)
    .slice(0, 24)
    .flatMap((key): Array<[Container, string]> => [[value, key], ...placesIn(value[key], depth + 1)]);
}

/** Replaces, removes or renames one field, in place. */
export function mutate(random: SeededRandom, request: object): void {
  const places = placesIn(request);
  if (places.length === 0) return;
  const [parent, key] = random.pick(places);
  const value = parent[key];
  if (Array.isArray(parent) || random.chance(0.75)) {
    parent[key] = replacement(random, value);
    return;
  }
  delete parent[key];
  // An assignment would not create the key `__proto__`.
  const property = { value, enumerable: true, writable: true, configurable: true };
  if (random.chance(0.7)) Object.defineProperty(parent, random.pick(oddKeys), property);
}
