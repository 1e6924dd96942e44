/** Translates Gatus conditions on `[BODY]` to the `assert` keys of an HTTP check. */
import {
  type Condition,
  holdsFor,
  isEquality,
  numberOf,
  patternOf,
  Untranslatable,
  valuesOf,
} from './condition.ts';

type Scalar = string | number | boolean;
type TextKey = 'body' | 'body_not' | 'body_equals' | 'body_not_equals' | 'body_pattern';

interface Expectation {
  one_of?: Scalar[];
  none_of?: Scalar[];
  pattern?: string;
  exists?: boolean;
  min?: number;
  below?: number;
}

/** Collects the conditions of one endpoint. */
export class BodyAssertions {
  readonly #texts = new Map<TextKey, string[]>();
  readonly #json = new Map<string, Expectation>();

  /** Adds one condition. Throws `Untranslatable` if no assertion can express it. */
  add(condition: Condition): void {
    if (condition.path === '') {
      this.#addText(...ofWholeBody(condition));
      return;
    }
    const isLength = condition.wrapper === 'len';
    if (!isLength && condition.path.endsWith('.length')) {
      throw new Untranslatable('for Gatus "length" is only a key; a check would also take it as a size');
    }
    const path = jsonPathOf(condition.path) + (isLength ? '.length' : '');
    this.#json.set(path, merged(this.#json.get(path) ?? {}, ofValue(condition)));
  }

  get isEmpty(): boolean {
    return this.#texts.size + this.#json.size === 0;
  }

  keys(): Record<string, unknown> {
    const texts = [...this.#texts].map(([key, values]) => [key, values.length === 1 ? values[0] : values]);
    const json = [...this.#json].map(([path, expectation]) => {
      const isOneValue = Object.keys(expectation).length === 1 && expectation.one_of?.length === 1;
      return [path, isOneValue ? expectation.one_of![0] : expectation];
    });
    return { ...Object.fromEntries(texts), ...(json.length > 0 && { json: Object.fromEntries(json) }) };
  }

  #addText(key: TextKey, values: readonly string[]): void {
    const before = this.#texts.get(key) ?? [];
    if (key === 'body_equals' && before.length > 0) throw new Untranslatable(secondOfItsKind);
    this.#texts.set(key, [...before, ...values]);
  }
}

const secondOfItsKind = 'there is another condition of this kind for the same value';

function ofWholeBody(condition: Condition): [TextKey, readonly string[]] {
  const { wrapper, operator } = condition;
  if (wrapper === 'has') return [isRequired(condition) ? 'body_not_equals' : 'body_equals', ['']];
  if (wrapper === 'len') {
    // In Gatus, `len([BODY])` is the number of items if the body is a JSON list, and the number of bytes
    // otherwise. No rollcall assertion covers both cases.
    throw new Untranslatable(
      'for a JSON list, assert "$.length" in json; for a text, body_equals or body_not_equals',
    );
  }
  if (!isEquality(condition)) throw new Untranslatable('if the body is a number, assert "$" in json');
  const pattern = patternOf(condition);
  if (pattern === null) return [operator === '==' ? 'body_equals' : 'body_not_equals', valuesOf(condition)];
  const contained = /^\*([^*]+)\*$/.exec(pattern)?.[1];
  if (operator === '==') return contained === undefined ? ['body_pattern', [pattern]] : ['body', [contained]];
  if (contained !== undefined) return ['body_not', [contained]];
  throw new Untranslatable('only a pattern of the form *TEXT* can be forbidden');
}

function isRequired(condition: Condition): boolean {
  const isTrue = holdsFor(condition, 'true');
  if (isTrue === holdsFor(condition, 'false')) throw new Untranslatable('has() is either true or false');
  return isTrue;
}

function ofValue(condition: Condition): Expectation {
  const { wrapper, operator } = condition;
  if (wrapper === 'has') return { exists: isRequired(condition) };
  if (!isEquality(condition)) {
    if (!/^\d+$/.test(condition.operand))
      throw new Untranslatable('Gatus compares only whole numbers as written');
    // Gatus drops the decimals of the value before it compares, so `> 5` means at least 6.
    const bound = numberOf(condition) + (operator === '>' || operator === '<=' ? 1 : 0);
    return operator.startsWith('>') ? { min: bound } : { below: bound };
  }
  const pattern = patternOf(condition);
  if (pattern !== null) {
    if (operator === '==') return { pattern };
    throw new Untranslatable('a pattern for a JSON value cannot be forbidden');
  }
  const values = valuesOf(condition).flatMap((text) => {
    const forms = jsonFormsOf(text);
    return wrapper === 'len' ? forms.slice(0, 1) : forms;
  });
  return operator === '==' ? { one_of: values } : { none_of: values };
}

/**
 * Returns the JSON values that Gatus would treat as equal to `text`. Gatus compares as text, so `1` matches
 * both the number and the string.
 */
function jsonFormsOf(text: string): Scalar[] {
  if (text === 'null' || /^[[{]/.test(text)) {
    throw new Untranslatable('null, lists and maps cannot be compared; assert "exists" or ".length" in json');
  }
  if (text === 'true' || text === 'false') return [text === 'true', text];
  return /^-?\d/.test(text) && String(Number(text)) === text ? [Number(text), text] : [text];
}

function merged(before: Expectation, added: Expectation): Expectation {
  const both = { ...before, ...added };
  if (before.none_of && added.none_of) both.none_of = [...before.none_of, ...added.none_of];
  else if (Object.keys(added).some((key) => key in before)) throw new Untranslatable(secondOfItsKind);
  return both;
}

/** Converts a Gatus path to a JSON path: `.data[0].a b` becomes `$.data[0]["a b"]`. */
function jsonPathOf(path: string): string {
  const steps = path.replace(/^\./, '').split('.');
  const translated = steps.map((step) => {
    const [, key = '', indexes = ''] = /^([^[\]"]*)((?:\[\d+\])*)$/.exec(step) ?? [];
    if (key + indexes === '') throw new Untranslatable('its path is not of keys and indexes');
    if (key === '') return indexes;
    return (/^[\p{L}\p{N}_-]+$/u.test(key) ? `.${key}` : `["${key}"]`) + indexes;
  });
  return `$${translated.join('')}`;
}
