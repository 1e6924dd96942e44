/**
 * Compiles a single comparison of a filter, according to its operator and field type. If the field's path
 * goes through a list, the comparison is true when any element matches.
 */

import { isRecord } from '../encoding/type-guards.ts';
import { isExpected } from '../errors.ts';
import type { FoundField, Operator } from './fields.ts';
import { valuesAt } from './fields.ts';
import { compileRegex, type RegexEffort } from './regex.ts';

export type Filter = (row: unknown) => boolean;

export interface Condition {
  readonly field: FoundField;
  readonly operator: Operator;
  /** True for `!=`, `not in`, `not matches` and `is not empty`. */
  readonly isNegated: boolean;
  readonly value: string;
}

type Test = (value: unknown) => boolean;

/** Returns a function that tests the condition on a row, or an error message if the condition is invalid. */
export function compileCondition(condition: Condition, effort: RegexEffort): Filter | string {
  const { field, operator, isNegated } = condition;
  const test = compileTest(field, operator, condition.value, effort);
  if (typeof test === 'string') return test;
  if (!isNegated) return (row) => valuesAt(row, field.path).some(test);
  // Negate the test of each value. A missing value fails every test, so `!=` and `not matches` are true for a
  // missing value.
  return (row) => valuesAt(row, field.path).some((value) => !test(value));
}

function compileTest(
  field: FoundField,
  operator: Operator,
  value: string,
  effort: RegexEffort,
): Test | string {
  const { kind } = field;
  const isText = kind === 'string';
  const isMany = kind === 'strings' || kind === 'map' || kind === 'list';
  const wrong = `"${operator}" cannot be asked of "${field.path.join('.')}"`;
  switch (operator) {
    case '==':
      if (kind === 'number') return numberTest(value);
      if (kind === 'bool') return boolTest(value);
      return isText ? (it) => (field.isMapValue ? it : (it ?? '')) === value : wrong;
    case 'in':
      if (isText) return (it) => typeof it === 'string' && it.includes(value);
      if (kind === 'strings') return (it) => Array.isArray(it) && it.includes(value);
      return kind === 'map' ? (it) => isRecord(it) && Object.hasOwn(it, value) : wrong;
    case 'matches':
      return isText ? regexTest(value, effort) : wrong;
    default:
      return isMany ? isEmpty : wrong;
  }
}

function numberTest(text: string): Test | string {
  if (!/^-?\d+(\.\d+)?$/.test(text)) return `"${text}" is not a number`;
  const wanted = Number(text);
  return (it) => it === wanted;
}

function boolTest(text: string): Test | string {
  if (text !== 'true' && text !== 'false') return `"${text}" is neither true nor false`;
  return (it) => it === (text === 'true');
}

function regexTest(pattern: string, effort: RegexEffort): Test | string {
  try {
    const regex = compileRegex(pattern, effort);
    return (it) => typeof it === 'string' && regex.test(it);
  } catch (error) {
    if (isExpected(error)) return error.message;
    throw error;
  }
}

function isEmpty(value: unknown): boolean {
  if (Array.isArray(value)) return value.length === 0;
  return !isRecord(value) || Object.keys(value).length === 0;
}
