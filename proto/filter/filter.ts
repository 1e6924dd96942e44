/**
 * Parses Consul's filter language: `Status == critical and (Node matches "^web-" or "prod" in ServiceTags)`.
 * The caller lists the fields that a filter may use, so that a misspelt name causes an error with its column
 * instead of an empty result.
 *
 *     or  →  and ("or" and)*        not binds tighter than and, and tighter than or
 *     and →  not ("and" not)*
 *     not →  "not" not | "(" or ")" | selector operator value | value [not] in selector
 */
import type { Condition, Filter } from './conditions.ts';
import { compileCondition } from './conditions.ts';
import type { Fields, Operator } from './fields.ts';
import { findField } from './fields.ts';
import { RegexEffort } from './regex.ts';
import { refuse, type Token, TokenReader } from './tokens.ts';

export type { Filter } from './conditions.ts';
export type { Field, Fields } from './fields.ts';

/**
 * A compiled filter together with its syntax tree. A server inspects the tree to see which of the catalog's
 * lookup indexes can narrow the search.
 */
export type Expression = { readonly matches: Filter } & (
  | { readonly kind: 'and' | 'or'; readonly parts: readonly Expression[] }
  | { readonly kind: 'not'; readonly parts: readonly [Expression] }
  | { readonly kind: 'condition'; readonly condition: Condition }
);

/** Returns all conditions of an expression, each with the name of its field. */
export function conditionsIn(expression: Expression): Array<{ field: string; part: Expression }> {
  return expression.kind === 'condition'
    ? [{ field: expression.condition.field.path.join('.'), part: expression }]
    : expression.parts.flatMap(conditionsIn);
}

/** Maximum nesting of groups and `not`. */
const depthMax = 100;
const expressionLengthMax = 4_096;

/**
 * Compiles an expression for rows with these fields. An empty expression selects all rows. Throws BAD_REQUEST
 * with the column (starting at 1) of a syntax error. The filter throws BAD_REQUEST for a row with texts that
 * are too long for its regular expressions.
 */
export function compileFilter(expression: string, fields: Fields): Filter {
  return parseFilter(expression, fields).matches;
}

/**
 * Compiles an expression like `compileFilter`, and also returns its syntax tree. By default each row has its
 * own limit for regular expressions. With `shared`, all rows count together until the caller resets it.
 */
export function parseFilter(expression: string, fields: Fields, shared?: RegexEffort): Expression {
  if (expression.length > expressionLengthMax) {
    refuse(
      1,
      `a filter may have ${expressionLengthMax} characters, this one has ${expression.length}`,
      expression,
    );
  }
  const reader = new TokenReader(expression);
  if (reader.atEnd()) return { kind: 'and', parts: [], matches: () => true };
  const effort = shared ?? new RegexEffort();
  const filter = new Parser(reader, fields, effort).either(0);
  if (!reader.atEnd()) reader.fail(`expected "and", "or" or the end, not "${reader.peek().text}"`);
  const matches: Filter = (row) => {
    if (shared === undefined) effort.reset();
    return filter.matches(row);
  };
  return { ...filter, matches };
}

const operators: ReadonlyArray<readonly [words: readonly string[], operator: Operator, isNegated?: true]> = [
  [['=='], '=='],
  [['!='], '==', true],
  [['is', 'empty'], 'is empty'],
  [['is', 'not', 'empty'], 'is empty', true],
  [['contains'], 'in'],
  [['not', 'contains'], 'in', true],
  [['matches'], 'matches'],
  [['not', 'matches'], 'matches', true],
];

class Parser {
  readonly #reader: TokenReader;
  readonly #fields: Fields;
  /** The limit on size and matching work that all regular expressions of the filter share. */
  readonly #effort: RegexEffort;

  constructor(reader: TokenReader, fields: Fields, effort: RegexEffort) {
    this.#reader = reader;
    this.#fields = fields;
    this.#effort = effort;
  }

  either(depth: number): Expression {
    const parts = [this.#both(depth)];
    while (this.#reader.takeAll('or')) parts.push(this.#both(depth));
    if (parts.length === 1) return parts[0]!;
    return { kind: 'or', parts, matches: (row) => parts.some((part) => part.matches(row)) };
  }

  #both(depth: number): Expression {
    const parts = [this.#negated(depth)];
    while (this.#reader.takeAll('and')) parts.push(this.#negated(depth));
    if (parts.length === 1) return parts[0]!;
    return { kind: 'and', parts, matches: (row) => parts.every((part) => part.matches(row)) };
  }

  #negated(depth: number): Expression {
    if (depth > depthMax) this.#reader.fail('the filter is nested too deeply');
    if (this.#reader.takeAll('not')) {
      const inner = this.#negated(depth + 1);
      return { kind: 'not', parts: [inner], matches: (row) => !inner.matches(row) };
    }
    if (this.#reader.takeAll('(')) {
      const inner = this.either(depth + 1);
      if (!this.#reader.takeAll(')')) this.#reader.fail('a bracket is not closed');
      return inner;
    }
    return this.#comparison();
  }

  /** Parses a comparison: `selector operator value`, or `value [not] in selector`. */
  #comparison(): Expression {
    const reader = this.#reader;
    const subject = reader.take('a selector or a value');
    const isNegated = reader.takeAll('not', 'in');
    if (isNegated || reader.takeAll('in')) {
      if (subject.kind === 'sign') reader.failAt(subject, `"${subject.text}" is not a value`);
      return this.#condition(reader.take('a selector'), 'in', isNegated, subject);
    }
    const found = operators.find(([words]) => reader.takeAll(...words));
    if (found !== undefined) return this.#condition(subject, found[1], found[2] ?? false, null);
    return reader.fail(
      'expected an operator: ==, !=, in, not in, contains, not contains, matches, not matches, is empty, is not empty',
    );
  }

  #condition(selector: Token, operator: Operator, isNegated: boolean, given: Token | null): Expression {
    const reader = this.#reader;
    if (selector.kind !== 'word') return reader.failAt(selector, `"${selector.text}" is not a selector`);
    const found = findField(this.#fields, selector.path);
    if ('unknown' in found)
      return reader.failAt(selector, `Selector "${selector.text}" is not valid${found.unknown}`);
    const value = operator === 'is empty' ? null : (given ?? reader.take('a value'));
    if (value?.kind === 'sign') reader.failAt(value, `"${value.text}" is not a value`);
    const condition: Condition = { field: found, operator, isNegated, value: value?.text ?? '' };
    const compiled = compileCondition(condition, this.#effort);
    if (typeof compiled === 'string') return reader.failAt(value ?? selector, compiled);
    return { kind: 'condition', condition, matches: compiled };
  }
}

/**
 * Returns false only if no event with these possible values can match. A field that is not listed can have
 * any value, and a part under `not` is assumed to match.
 */
export function canMatch(
  expression: Expression,
  event: Readonly<Record<string, readonly string[]>>,
): boolean {
  if (expression.kind === 'not') return true;
  if (expression.kind === 'condition') {
    const name = expression.condition.field.path.join('.');
    return event[name]?.some((value) => expression.matches({ [name]: value })) ?? true;
  }
  const canPartMatch = (part: Expression) => canMatch(part, event);
  return expression.kind === 'and'
    ? expression.parts.every(canPartMatch)
    : expression.parts.some(canPartMatch);
}
