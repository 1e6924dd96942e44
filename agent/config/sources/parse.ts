/**
 * Parses one file of YAML, JSON or HCL to a tree with positions. The YAML parser also reads JSON; a `.json`
 * file must be valid JSON too, so that Consul and other tools can read it.
 */
import {
  type Alias,
  type Document,
  isAlias,
  isMap,
  isScalar,
  isSeq,
  LineCounter,
  type Node,
  parseDocument,
  visit,
  type YAMLError,
  type YAMLMap,
} from 'yaml';
import type { Problems } from '../problems.ts';
import { findJsonError } from './json-error.ts';
import { parseHcl } from './parse-hcl.ts';
import {
  list,
  map,
  type Path,
  type Place,
  type Scalar,
  type SourceNode,
  type SourceObject,
  scalar,
} from './source-tree.ts';
import { reportYamlMistakes } from './yaml-mistakes.ts';

/**
 * Limits for nesting and for the number of nodes after aliases are expanded. They stop files that expand to a
 * huge tree.
 */
const depthMax = 64;
const nodesMax = 200_000;

/**
 * Parses the text of one configuration file. Returns undefined if it has syntax errors. With `keepSpelling`,
 * a YAML number or boolean stays a string if it would otherwise be printed differently, such as `2.0`, `007`
 * or `True`.
 */
export function parseConfigText(
  file: string,
  text: string,
  problems: Problems,
  { keepSpelling = false } = {},
): SourceObject | undefined {
  const top: Place = { file, line: 1, column: 1 };
  // An HCL 1 file may also be written as JSON, where trailing commas are allowed.
  const isJson = file.endsWith('.json') || (file.endsWith('.hcl') && text.trimStart().startsWith('{'));
  if (!isJson && (file.endsWith('.hcl') || looksLikeHcl(text))) {
    if (!/\.ya?ml$/.test(file)) return parseHcl(file, text, problems);
    problems.error(top, [], 'this is HCL, not YAML: give the file the extension .hcl');
    return undefined;
  }
  const lines = new LineCounter();
  const document = parseDocument(text, {
    lineCounter: lines,
    prettyErrors: false,
    // Duplicate keys are reported below, with the position of the first one.
    uniqueKeys: false,
    logLevel: 'error',
  });
  const placeAt = (position: number): Place => {
    const { line, col } = lines.linePos(position);
    return { file, line, column: col };
  };
  if (isJson && !checkJson(file, text, placeAt, problems)) return undefined;
  const pasted = findPastedText(text, document);
  if (pasted !== null) {
    problems.error(placeAt(pasted.position), [], pasted.message);
    return undefined;
  }
  for (const error of document.errors) {
    const advice = indentationAdvice(error);
    problems.error(placeAt(error.pos[0]), [], syntaxMessage(error.code, advice ?? error.message));
    // After a wrong indentation, further errors are mostly its consequences.
    if (advice) break;
  }
  for (const warning of document.warnings) {
    problems.error(placeAt(warning.pos[0]), [], `not valid YAML: ${warning.message}`);
  }
  if (document.errors.length > 0) return undefined;
  if (document.contents === null || (isScalar(document.contents) && document.contents.value === null)) {
    return map([], top);
  }
  if (!isMap(document.contents)) {
    problems.error(top, [], 'the file must hold keys and values (`node_name: web-1`); this file has none');
    return undefined;
  }
  if (keepSpelling) restoreSpelling(document);
  else if (!isJson) reportYamlMistakes(document, text, placeAt, problems);
  return new Walk(document, placeAt, problems).map(
    document.contents,
    placeAt(document.contents.range?.[0] ?? 0),
    [],
    0,
  );
}

/** Whether a file has one of Consul's formats. */
export function isHclOrJson({ path, text }: { readonly path: string; readonly text: string }): boolean {
  return /\.(hcl|json)$/.test(path) || looksLikeHcl(text);
}

function restoreSpelling(document: Document): void {
  visit(document, {
    Scalar(_, node) {
      const isConverted = typeof node.value === 'number' || typeof node.value === 'boolean';
      if (isConverted && node.source !== String(node.value)) node.value = node.source;
    },
  });
}

/**
 * Whether the first line that is not a comment has the form `key = value`, `block {` or `block "label" {`.
 */
function looksLikeHcl(text: string): boolean {
  const first = text.split(/\r?\n/).find((line) => !/^\s*((#|\/\/).*)?$/.test(line));
  return first !== undefined && /^\s*"?[A-Za-z_][\w-]*"?\s*(=\s*\S|("[^"]*"\s*)?\{)/.test(first);
}

/** Finds what a copy from a web page or a chat has brought along. The parser would blame the indentation. */
function findPastedText(text: string, document: Document): { position: number; message: string } | null {
  const hasErrors = document.errors.length > 0 || !isMap(document.contents);
  const fence = /^(?:```|~~~)/m.exec(text);
  if (fence !== null && hasErrors)
    return { position: fence.index, message: 'this line is a code fence of Markdown: delete it' };
  const space = /(?:^ *(?:-|(?:- +)?[\w-]+:)?|[{,] *[\w-]+:)[\u00a0\u2007\u202f]/m.exec(text);
  if (space === null) return null;
  // Without a syntax error, the space may be a part of a text, or else has made a key of more than a word.
  let isInKey = false;
  visit(document, {
    Scalar(role, { value, type }) {
      const start = role === 'key' ? /^\u00a0|:\u00a0/ : /^\w+:\u00a0/;
      isInKey ||= type === 'PLAIN' && start.test(String(value));
    },
  });
  if (!hasErrors && !isInKey) return null;
  const message = 'this is a no-break space, which YAML reads as a letter: replace each with a normal space';
  return { position: space.index + space[0].length - 1, message };
}

function syntaxMessage(code: string, message: string): string {
  if (code === 'TAB_AS_INDENT') return 'a tab indents this line; YAML is indented by spaces';
  if (code === 'MULTIPLE_DOCS') return 'a second document starts here (`---`); one file holds one document';
  return `not valid YAML: ${message}`;
}

function indentationAdvice({ code, message }: YAMLError): string | null {
  if (code === 'BAD_INDENT' || message.includes('without - indicator'))
    return 'check the indentation of this line';
  // A key that is indented too far is read as a part of the value before it.
  return code.endsWith('_IMPLICIT_KEY')
    ? 'check the indentation of this line and the next, and put a value that contains ": " in quotes'
    : null;
}

function checkJson(
  file: string,
  text: string,
  placeAt: (position: number) => Place,
  problems: Problems,
): boolean {
  if (text.trim() === '') return true;
  const error = findJsonError(text, file.endsWith('.hcl'));
  if (error === null) return true;
  problems.error(placeAt(error.position), [], `not valid JSON: ${error.message}`);
  return false;
}

/**
 * Converts the nodes of the YAML parser to a tree with positions. It expands aliases and reports duplicate
 * keys.
 */
class Walk {
  readonly #document: Document;
  readonly #placeAt: (position: number) => Place;
  readonly #problems: Problems;
  readonly #targets = new Map<Alias, Node>();
  #nodes = 0;
  #tooLarge = false;

  constructor(document: Document, placeAt: (position: number) => Place, problems: Problems) {
    this.#document = document;
    this.#placeAt = placeAt;
    this.#problems = problems;
  }

  located(node: unknown, path: Path, depth: number): SourceNode {
    const at = this.#placeAt((node as Node | null)?.range?.[0] ?? 0);
    this.#nodes++;
    if (depth > depthMax || this.#nodes > nodesMax) {
      if (!this.#tooLarge)
        this.#problems.error(at, path, 'is nested too deeply or too large after aliases are expanded');
      this.#tooLarge = true;
      return scalar(null, at);
    }
    if (isAlias(node)) {
      const target = this.#resolve(node);
      if (target === undefined) {
        this.#problems.error(at, path, `the anchor &${node.source} is not set above`);
        return scalar(null, at);
      }
      return this.located(target, path, depth + 1);
    }
    if (isSeq(node)) {
      return list(
        node.items.map((item, index) => this.located(item, [...path, index], depth + 1)),
        at,
      );
    }
    if (isMap(node)) return this.map(node, at, path, depth);
    return scalar(this.#scalarValue(node, at, path), at);
  }

  /**
   * Returns the node that an alias points to. Results are cached, because the parser searches the whole
   * document for each alias.
   */
  #resolve(alias: Alias): Node | undefined {
    let target = this.#targets.get(alias);
    if (target === undefined) {
      target = alias.resolve(this.#document);
      if (target !== undefined) this.#targets.set(alias, target);
    }
    return target;
  }

  map(node: YAMLMap, at: Place, path: Path, depth: number): SourceObject {
    const own = new Map<string, { keyAt: Place; value: SourceNode }>();
    const merged = new Map<string, { keyAt: Place; value: SourceNode }>();
    for (const pair of node.items) {
      const key = isScalar(pair.key) ? String(pair.key.value) : undefined;
      const keyAt = this.#placeAt((pair.key as Node | null)?.range?.[0] ?? 0);
      if (key === undefined) {
        this.#problems.error(keyAt, path, 'a key must be a scalar');
        continue;
      }
      const value = this.located(pair.value, [...path, key], depth + 1);
      if (key === '<<') {
        for (const source of value.kind === 'list' ? value.items : [value]) {
          if (source.kind !== 'map') this.#problems.error(keyAt, path, '`<<` takes a map or a list of maps');
          else for (const [name, entry] of source.entries) if (!merged.has(name)) merged.set(name, entry);
        }
        continue;
      }
      const first = own.get(key);
      if (first) {
        const where = first.keyAt.line === keyAt.line ? 'in this line' : `in line ${first.keyAt.line}`;
        this.#problems.error(keyAt, [...path, key], `duplicate key, set before ${where}`);
        continue;
      }
      own.set(key, { keyAt, value });
    }
    return map(new Map([...merged, ...own]), at);
  }

  #scalarValue(node: unknown, at: Place, path: Path): Scalar {
    const value: unknown = isScalar(node) ? node.value : null;
    if (typeof value === 'number' && !Number.isFinite(value)) {
      this.#problems.error(at, path, 'must be a finite number');
      return null;
    }
    if (value === null || ['string', 'number', 'boolean'].includes(typeof value)) return value as Scalar;
    this.#problems.error(at, path, 'must be a string, a number, or true or false');
    return null;
  }
}
