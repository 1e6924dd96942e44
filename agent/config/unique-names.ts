/** Chooses valid, unique names for what is converted from Gatus and Uptime Kuma, whose names are free text. */

/**
 * Maximum length of a generated name. It leaves room to append a number within the 128 characters of a node
 * name.
 */
const charsMax = 120;

interface Named {
  readonly name: string;
  readonly group?: string;
}

/**
 * Returns a unique name for each endpoint, in the same order. Duplicate names are prefixed with their group,
 * and get a number at the end if they are still equal.
 */
export function uniqueNames(endpoints: readonly Named[]): string[] {
  const counts = new Map<string, number>();
  for (const { name } of endpoints) counts.set(slugOf(name), (counts.get(slugOf(name)) ?? 0) + 1);
  const taken = new Set<string>();
  const nextNumbers = new Map<string, number>();
  return endpoints.map(({ name, group = '' }) => {
    const base = slugOf(counts.get(slugOf(name)) === 1 ? name : `${group} ${name}`) || 'endpoint';
    let unique = base;
    while (taken.has(unique)) {
      const number = nextNumbers.get(base) ?? 2;
      nextNumbers.set(base, number + 1);
      unique = `${base}-${number}`;
    }
    taken.add(unique);
    return unique;
  });
}

/** Converts free text to a node name. For example, `Café (EU)` becomes `cafe-eu`, and `Сайт` becomes ''. */
export function slugOf(text: string): string {
  const plain = text.normalize('NFKD').replace(/\p{M}/gu, '').toLowerCase();
  const words = plain.match(/[a-z0-9]+(?:[._][a-z0-9]+)*/g) ?? [];
  return words.join('-').slice(0, charsMax);
}
