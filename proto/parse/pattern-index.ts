/**
 * Finds the few rules, such as silences or routes, that can match a subject, without trying each. A rule is
 * listed under the text before the first wildcard of one of its conditions.
 */
import { splitPatterns } from './glob.ts';

/** A condition of a rule: the `patterns` must select the subject's values, as in `matchesPatterns`. */
export interface Selector<Subject> {
  /** Selectors with the same field must have the same `valuesOf`. */
  readonly field: string;
  readonly patterns: readonly string[];
  valuesOf(subject: Subject): readonly string[];
}

interface Field<Subject> extends Pick<Selector<Subject>, 'valuesOf'> {
  /** The positions of the rules, by the beginning of their patterns. */
  readonly byStart: Map<string, number[]>;
  readonly lengths: Set<number>;
}

/** Returns a function that gives the rules that may match a subject, in their order. The caller must test them. */
export function indexRules<Rule, Subject>(
  rules: readonly Rule[],
  selectorsOf: (rule: Rule) => ReadonlyArray<Selector<Subject>>,
): (subject: Subject) => Rule[] {
  const uses = new Map<string, number>();
  const choices = rules.map((rule) =>
    selectorsOf(rule).flatMap(({ field, patterns, valuesOf }) => {
      const starts = splitPatterns(patterns).included.map((each) => each.toLowerCase().split(/[*?]/, 1)[0]!);
      if (starts.length === 0 || starts.includes('')) return [];
      const key = `${field} ${starts}`;
      uses.set(key, (uses.get(key) ?? 0) + 1);
      return { key, field, starts, valuesOf };
    }),
  );
  const unlisted: number[] = [];
  const fields = new Map<string, Field<Subject>>();
  for (const [position, choice] of choices.entries()) {
    const [rarest] = choice.sort((a, b) => uses.get(a.key)! - uses.get(b.key)!);
    if (rarest === undefined) unlisted.push(position);
    for (const start of rarest?.starts ?? []) {
      const { field, valuesOf } = rarest!;
      if (!fields.has(field)) fields.set(field, { valuesOf, byStart: new Map(), lengths: new Set() });
      const { byStart, lengths } = fields.get(field)!;
      if (!byStart.get(start)?.push(position)) byStart.set(start, [position]);
      lengths.add(start.length);
    }
  }
  return (subject) => {
    const found = [...unlisted];
    for (const { valuesOf, byStart, lengths } of fields.values())
      for (const value of valuesOf(subject)) {
        const given = value.toLowerCase();
        for (const length of lengths)
          if (length <= given.length) found.push(...(byStart.get(given.slice(0, length)) ?? []));
      }
    found.sort((a, b) => a - b);
    return found.filter((position, at) => position !== found[at - 1]).map((position) => rules[position]!);
  };
}
