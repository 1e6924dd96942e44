/**
 * Parses the conditions of Gatus, such as `len([BODY].items) > 1`, and evaluates them for a known value as
 * Gatus does.
 */

import { matchesStars } from '../../../proto/parse/glob.ts';
import { parseDuration } from '../../../proto/time/duration.ts';

/** Thrown for a part of a Gatus configuration that rollcall cannot express. The message says why. */
export class Untranslatable extends Error {
  /**
   * True if the whole endpoint must be left out, because a check without the untranslatable part would be
   * critical for a healthy service.
   */
  readonly isEssential: boolean;

  constructor(message: string, { isEssential = false } = {}) {
    super(message);
    this.isEssential = isEssential;
  }
}

/**
 * The comparison operators, in the order in which Gatus searches for them. Each maps to the operator to use
 * when the two sides are swapped.
 */
const operators = { '==': '==', '!=': '!=', '<=': '>=', '>=': '<=', '>': '<', '<': '>' } as const;
type Operator = keyof typeof operators;

export interface Condition {
  /** The placeholder's name in upper case and without brackets, such as `STATUS`. */
  readonly placeholder: string;
  /** What follows `[BODY]`, such as `.items[0].id`; '' if nothing does. */
  readonly path: string;
  readonly wrapper: 'len' | 'has' | null;
  readonly operator: Operator;
  readonly operand: string;
}

const subject = /^(?:(len|has)\()?\[([A-Za-z_]+)\]([.[].*?)?(\))?$/;

/**
 * Parses a condition that compares one placeholder with one value. Throws `Untranslatable` for anything else.
 */
export function parseCondition(text: string): Condition {
  const operator = (Object.keys(operators) as Operator[]).find((each) => text.includes(` ${each} `));
  const sides = operator === undefined ? [] : text.split(` ${operator} `).map((side) => side.trim());
  const subjects = sides.filter((side) => subject.test(side));
  if (operator === undefined || sides.length !== 2 || subjects.length !== 1) {
    throw new Untranslatable('it does not compare one placeholder with one value');
  }
  const [, wrapper = null, placeholder = '', path = '', close] = subject.exec(subjects[0]!)!;
  if ((wrapper === null) !== (close === undefined)) throw new Untranslatable('a parenthesis is missing');
  const isSwapped = subjects[0] !== sides[0];
  return {
    placeholder: placeholder.toUpperCase(),
    path,
    wrapper: wrapper as Condition['wrapper'],
    operator: isSwapped ? operators[operator] : operator,
    operand: sides[isSwapped ? 0 : 1]!,
  };
}

export function isEquality({ operator }: Condition): boolean {
  return operator === '==' || operator === '!=';
}

/** Returns the values listed in an `any(…)` operand, or else the operand as a single value. */
export function valuesOf({ operand }: Condition): string[] {
  const list = /^any\((.*)\)$/s.exec(operand)?.[1];
  return list === undefined ? [operand] : list.split(',').map((value) => value.trim());
}

/**
 * Returns the pattern inside a `pat(…)` operand, or null for other operands. Throws `Untranslatable` if the
 * pattern uses a wildcard other than `*`.
 */
export function patternOf({ operand }: Condition): string | null {
  const pattern = /^pat\((.*)\)$/s.exec(operand)?.[1];
  if (pattern === undefined) return null;
  return pattern.replace(/\\.?|[?[]/gs, (special) => {
    if (special.length === 2 && special !== '\\*') return special[1]!;
    throw new Untranslatable(`patterns have only *, not ${special}`);
  });
}

/**
 * Parses the operand as a whole number, or as a duration that it converts to milliseconds. Throws
 * `Untranslatable` for anything else.
 */
export function numberOf({ operand }: Condition): number {
  if (/^(?:0|[1-9]\d{0,14})$/.test(operand)) return Number(operand);
  const duration = parseDuration(operand);
  // Gatus reads durations as Go does, without days, so `10d` does not mean ten days there.
  if (duration.ok && duration.ms >= 0 && !operand.includes('d')) return Math.trunc(duration.ms);
  throw new Untranslatable(`"${operand}" is neither a whole number from 0 nor a duration such as 48h`);
}

/** Whether the condition is true if its placeholder has this value. Throws `Untranslatable`. */
export function holdsFor(condition: Condition, value: string | number): boolean {
  const { operator, operand } = condition;
  if (operand.includes('${')) throw new Untranslatable('its value is a variable');
  if (isEquality(condition)) {
    const pattern = patternOf(condition);
    const isEqual =
      pattern === null ? valuesOf(condition).includes(String(value)) : matchesStars(pattern, String(value));
    return isEqual === (operator === '==');
  }
  const difference = (Number(value) || 0) - numberOf(condition);
  return difference === 0 ? operator.endsWith('=') : operator.startsWith(difference < 0 ? '<' : '>');
}
