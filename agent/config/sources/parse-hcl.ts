/**
 * Parses HCL 1, the syntax of Consul's configuration files. No library fits: HCL 2 parsers treat heredocs,
 * repeated blocks and `key = value` objects differently, and the JavaScript build of Consul's parser reports
 * no positions. Grammar: https://github.com/hashicorp/hcl/tree/hcl1
 */
import { LineCounter } from 'yaml';
import type { Problems } from '../problems.ts';
import {
  list,
  map,
  type Path,
  type Place,
  type SourceEntry,
  type SourceNode,
  type SourceObject,
  scalar,
} from './source-tree.ts';
import { requireFewEntries, requireWithinLimits, Unreadable } from './tree-limits.ts';

/**
 * Keys whose value is always a list. A block under such a key becomes a list item, even if it is the only
 * block.
 */
const listKeys: ReadonlySet<string> = new Set(['checks', 'services', 'watches']);

/** Parses an HCL file. Throws `Unreadable` at the first syntax error. */
export function parseHcl(file: string, source: string, problems: Problems): SourceObject {
  const text = source.replaceAll('\r\n', '\n');
  const lines = new LineCounter();
  for (let start = 0; start !== -1; start = text.indexOf('\n', start) + 1 || -1) lines.addNewLine(start);
  const placeAt = (position: number): Place => {
    const { line, col } = lines.linePos(position);
    return { file, line, column: col };
  };
  return new HclParser(text, placeAt, problems).file();
}

const patterns = {
  skipped: /[ \t\n]+|(?:#|\/\/)[^\n]*|\/\*[\s\S]*?\*\//y,
  name: /[\p{L}_][\p{L}\p{Nd}_.-]*/uy,
  /** A number, `true` or `false`. */
  word: /[\p{L}\p{Nd}_.+-]+/uy,
  heredoc: /<<(-?)([\p{L}\p{Nd}_]+)\n/uy,
} as const;

class HclParser {
  readonly #text: string;
  readonly #placeAt: (position: number) => Place;
  readonly #problems: Problems;
  #position = 0;
  #values = 0;

  constructor(text: string, placeAt: (position: number) => Place, problems: Problems) {
    this.#text = text;
    this.#placeAt = placeAt;
    this.#problems = problems;
  }

  file(): SourceObject {
    return map(this.#entries('', []), this.#placeAt(0));
  }

  /** Parses entries up to `end`, which is `}`, or '' for the end of the file. */
  #entries(end: '}' | '', path: Path): Map<string, SourceEntry> {
    const entries = new Map<string, SourceEntry>();
    while (this.#next() !== end) {
      const keyAt = this.#placeAt(this.#position);
      const key = this.#key(end);
      const inner = [...path, key];
      this.#add(entries, inner, { keyAt, value: this.#entryValue(inner) });
      requireFewEntries(keyAt, entries.size);
      if (this.#next() === ',') this.#position++;
    }
    this.#position += end.length;
    return entries;
  }

  #key(end: string): string {
    if (this.#next() === '"') return this.#string();
    const name = this.#match('name')?.[0];
    if (name === undefined) this.#fail(end === '' ? 'expected a key' : 'expected a key or }');
    return name;
  }

  /**
   * Parses what follows a key: `= value`, `{ … }`, or `"label" { … }`. The last form becomes a map with the
   * label as its key.
   */
  #entryValue(path: Path): SourceNode {
    const next = this.#next();
    if (next === '=') {
      this.#position++;
      return this.#value(path);
    }
    if (next === '{') return this.#value(path);
    if (next !== '"' && !/[\p{L}_]/u.test(next)) this.#fail('expected = or { after the key');
    const keyAt = this.#placeAt(this.#position);
    const label = this.#key('');
    if (this.#next() === '=') this.#fail('expected { after the label of a block');
    return map([[label, { keyAt, value: this.#entryValue([...path, label]) }]], keyAt);
  }

  /** Adds an entry to a map. If a key is repeated, its blocks and lists are combined into one list. */
  #add(entries: Map<string, SourceEntry>, path: Path, entry: SourceEntry): void {
    const key = String(path.at(-1));
    const { keyAt, value } = entry;
    const first = entries.get(key);
    const isList = listKeys.has(key.toLowerCase());
    if (first === undefined) {
      entries.set(key, value.kind === 'map' && isList ? { keyAt, value: list([value], value.at) } : entry);
    } else if (value.kind !== 'scalar' && first.value.kind !== 'scalar') {
      // The list is still the parser's own. A copy for each of many blocks would take quadratic time.
      const items = itemsOf(first.value) as SourceNode[];
      for (const item of itemsOf(value)) items.push(item);
      requireFewEntries(keyAt, items.length);
      entries.set(key, { ...first, value: list(items, first.value.at) });
    } else {
      this.#problems.error(keyAt, path, `duplicate key, set before in line ${first.keyAt.line}`);
    }
  }

  #value(path: Path): SourceNode {
    const next = this.#next();
    const at = this.#placeAt(this.#position);
    requireWithinLimits(at, ++this.#values, path.length);
    if (next === '{') {
      this.#position++;
      return map(this.#entries('}', path), at);
    }
    if (next === '[') return list(this.#items(path), at);
    if (next === '"') return scalar(this.#string(), at);
    if (next === '<') return scalar(this.#heredoc(), at);
    const start = this.#position;
    const word = this.#match('word')?.[0];
    if (word === 'true' || word === 'false') return scalar(word === 'true', at);
    const number = numberOf(word ?? '');
    if (Number.isFinite(number)) return scalar(number, at);
    this.#position = start;
    this.#fail(word === undefined ? 'expected a value' : `expected a value: put "${word}" in quotes`);
  }

  #items(path: Path): SourceNode[] {
    const items: SourceNode[] = [];
    this.#position++;
    while (this.#next() !== ']') {
      items.push(this.#value([...path, items.length]));
      requireFewEntries(items.at(-1)!.at, items.length);
      if (this.#next() === ',') this.#position++;
      else if (this.#next() !== ']') this.#fail('expected a comma or ]');
    }
    this.#position++;
    return items;
  }

  /**
   * Parses a quoted string. A `${…}` inside it is kept unchanged, including any quotes and newlines between
   * the braces.
   */
  #string(): string {
    const start = this.#position;
    let value = '';
    let braces = 0;
    for (let at = start + 1; at < this.#text.length; at++) {
      const char = this.#text[at]!;
      if (braces > 0) {
        if (char === '{') braces++;
        if (char === '}') braces--;
        value += char;
      } else if (char === '"') {
        this.#position = at + 1;
        return value;
      } else if (char === '\n') {
        break;
      } else if (char === '$' && this.#text[at + 1] === '{') {
        braces = 1;
        value += '${';
        at++;
      } else if (char === '\\') {
        const [length, unescaped] = this.#escape(at);
        value += unescaped;
        at += length - 1;
      } else value += char;
    }
    this.#position = start;
    this.#fail('a string has no closing quote');
  }

  #escape(position: number): readonly [length: number, value: string] {
    const pattern = /\\(?:([abfnrtv\\"])|([0-7]{3})|x([\dA-Fa-f]{2})|u([\dA-Fa-f]{4})|U([\dA-Fa-f]{8}))/y;
    pattern.lastIndex = position;
    const [whole, letter, octal, ...hex] = pattern.exec(this.#text) ?? [];
    const code = octal === undefined ? Number.parseInt(hex.join(''), 16) : Number.parseInt(octal, 8);
    if (whole === undefined || code > 0x10ffff) {
      this.#position = position;
      this.#fail('invalid escape in a string (a backslash itself is written \\\\)');
    }
    return [whole.length, letter === undefined ? String.fromCodePoint(code) : escapes[letter]!];
  }

  /**
   * Parses a heredoc, from `<<NAME` to a line with only `NAME`. With `<<-NAME`, the indentation of that
   * closing line is removed from every line, provided that all lines have it.
   */
  #heredoc(): string {
    const start = this.#position;
    const [, dash, name = ''] = this.#match('heredoc') ?? [];
    if (dash === undefined) this.#fail('expected <<NAME at the end of the line');
    const lines: string[] = [];
    while (this.#position < this.#text.length) {
      const newline = this.#text.indexOf('\n', this.#position);
      const end = newline === -1 ? this.#text.length : newline;
      const line = this.#text.slice(this.#position, end);
      if (line.trim() === name) {
        this.#position = end;
        const indent = line.slice(0, line.indexOf(name));
        const indented = dash !== '' && lines.every((text) => text.startsWith(indent));
        const value = lines.map((text) => `${indented ? text.slice(indent.length) : text}\n`).join('');
        // Like HashiCorp's parser, a plain `<<NAME` keeps the indentation of the closing line in the value.
        return dash === '' ? value + indent : value;
      }
      lines.push(line);
      this.#position = end + 1;
    }
    this.#position = start;
    this.#fail(`the text has no last line ${name}`);
  }

  /** Skips spaces and comments and returns the next character, or '' at the end. */
  #next(): string {
    while (this.#match('skipped') !== null);
    return this.#text[this.#position] ?? '';
  }

  #match(kind: keyof typeof patterns): RegExpExecArray | null {
    const pattern = patterns[kind];
    pattern.lastIndex = this.#position;
    const found = pattern.exec(this.#text);
    if (found !== null) this.#position = pattern.lastIndex;
    return found;
  }

  #fail(message: string): never {
    throw new Unreadable(this.#placeAt(this.#position), `not valid HCL: ${message}`);
  }
}

function itemsOf(value: SourceNode): readonly SourceNode[] {
  return value.kind === 'list' ? value.items : [value];
}

const escapes: Readonly<Record<string, string>> = {
  a: '\x07',
  b: '\b',
  f: '\f',
  n: '\n',
  r: '\r',
  t: '\t',
  v: '\v',
  '\\': '\\',
  '"': '"',
};

/** Parses a decimal, hexadecimal or octal number. Returns NaN if the text is not a number. */
function numberOf(text: string): number {
  const [, sign, digits = ''] = /^(-?)(0x[\da-f]+|(?:\d+\.?\d*|\.\d+)(?:e[+-]?\d+)?)$/i.exec(text) ?? [];
  if (sign === undefined) return Number.NaN;
  const size = /^0[0-7]+$/.test(digits) ? Number.parseInt(digits, 8) : Number(digits);
  return sign === '-' ? -size : size;
}
