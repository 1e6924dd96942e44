/** Parses JSON to a tree with positions, which `JSON.parse` does not give, and often not for an error either. */
import { printParseErrorCode, visit } from 'jsonc-parser';
import type { Problems } from '../problems.ts';
import { type Place, type SourceEntry, type SourceNode, scalar } from './source-tree.ts';
import { reportDuplicate, requireFewEntries, requireWithinLimits, Unreadable } from './tree-limits.ts';

const messages: Readonly<Record<string, string>> = {
  InvalidNumberFormat: 'invalid number',
  PropertyNameExpected: 'expected a key in double quotes',
  ValueExpected: 'expected a value',
  ColonExpected: 'expected a colon',
  CommaExpected: 'expected a comma',
  CloseBraceExpected: 'expected a comma or }',
  CloseBracketExpected: 'expected a comma or ]',
  EndOfFileExpected: 'expected the end of the file',
  InvalidCommentToken: 'JSON has no comments',
  UnexpectedEndOfString: 'a string has no closing quote',
  InvalidUnicode: 'invalid Unicode escape',
  InvalidEscapeCharacter: 'invalid escape in a string',
  InvalidCharacter: 'control character in a string',
};

/** Returns null for a file without a value. For `keepSpelling`, see `parseConfigText`. */
export function parseJson(
  file: string,
  text: string,
  problems: Problems,
  keepSpelling: boolean,
): SourceNode | null {
  const top: SourceNode[] = [];
  const open: Array<SourceNode[] | Map<string, SourceEntry>> = [top];
  let [key, keyAt, count] = ['', { file, line: 1, column: 1 }, 0];
  const placeOf = (line: number, column: number): Place => ({ file, line: line + 1, column: column + 1 });
  const add = (value: SourceNode) => {
    const parent = open.at(-1)!;
    requireWithinLimits(value.at, count++, open.length - 1);
    if (Array.isArray(parent)) parent.push(value);
    else if (!parent.has(key)) parent.set(key, { keyAt, value });
    requireFewEntries(value.at, Array.isArray(parent) ? parent.length : parent.size);
  };
  const close = () => void open.pop();
  visit(
    text,
    {
      onObjectBegin(_offset, _length, line, column) {
        const entries = new Map<string, SourceEntry>();
        add({ kind: 'map', entries, at: placeOf(line, column) });
        open.push(entries);
      },
      onArrayBegin(_offset, _length, line, column) {
        const items: SourceNode[] = [];
        add({ kind: 'list', items, at: placeOf(line, column) });
        open.push(items);
      },
      onObjectEnd: close,
      onArrayEnd: close,
      onObjectProperty(name, _offset, _length, line, column, pathOf) {
        [key, keyAt] = [name, placeOf(line, column)];
        const first = (open.at(-1) as Map<string, SourceEntry>).get(key);
        if (first) reportDuplicate(first, keyAt, [...pathOf(), key], problems);
      },
      onLiteralValue(value, offset, length, line, column, pathOf) {
        const at = placeOf(line, column);
        const isInfinite = Math.abs(value) === Infinity && typeof value === 'number';
        if (isInfinite) problems.error(at, pathOf(), 'must be a finite number');
        const spelled = keepSpelling && typeof value === 'number' && text.slice(offset, offset + length);
        add(scalar(isInfinite ? null : spelled && spelled !== String(value) ? spelled : value, at));
      },
      onError(code, _offset, _length, line, column) {
        const message = messages[printParseErrorCode(code)] ?? 'unexpected character';
        throw new Unreadable(placeOf(line, column), `not valid JSON: ${message}`);
      },
    },
    // HCL 1 may be written as JSON, and then allows trailing commas.
    { disallowComments: true, allowTrailingComma: file.endsWith('.hcl'), allowEmptyContent: true },
  );
  return top[0] ?? null;
}
