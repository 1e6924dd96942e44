/** Parses one file of YAML, JSON or HCL to a tree with positions. */
import {
  type Alias,
  type Document,
  isAlias,
  isCollection,
  isMap,
  isScalar,
  isSeq,
  type Node,
  visit,
  type YAMLError,
  type YAMLMap,
} from 'yaml';
import { Problems } from '../problems.ts';
import type { ConfigFile } from './files.ts';
import { parseHcl } from './parse-hcl.ts';
import { parseJson } from './parse-json.ts';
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
import {
  reportDuplicate,
  requireFewEntries,
  requireFewLines,
  requireWithinLimits,
  Unreadable,
} from './tree-limits.ts';
import { keepSentBytes } from './yaml-bytes.ts';
import { readYaml } from './yaml-document.ts';
import { reportYamlMistakes, valuelessEntry } from './yaml-mistakes.ts';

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
  try {
    const tree = parseAny(top, text, problems, keepSpelling);
    if (tree === null || (tree.kind === 'scalar' && tree.value === null)) return map([], top);
    if (tree.kind === 'map') return tree;
    problems.error(top, [], 'the file must hold keys and values (`node_name: web-1`); this file has none');
  } catch (error) {
    if (!(error instanceof Unreadable)) throw error;
    problems.error(error.at, [], error.message);
  }
  return undefined;
}

const parsedFiles = new WeakMap<ConfigFile, { tree: SourceObject | undefined; syntax: Problems }>();

/** Like `parseConfigText`, but parses a file only once, also if a command must look at it before it loads it. */
export function parseFile(file: ConfigFile): { tree: SourceObject | undefined; syntax: Problems } {
  if (!parsedFiles.has(file)) {
    const syntax = new Problems();
    parsedFiles.set(file, { tree: parseConfigText(file.path, file.text, syntax), syntax });
  }
  return parsedFiles.get(file)!;
}

function parseAny(top: Place, text: string, problems: Problems, keepSpelling: boolean): SourceNode | null {
  const { file } = top;
  if (file.endsWith('.json') || (file.endsWith('.hcl') && text.trimStart().startsWith('{')))
    return parseJson(file, text, problems, keepSpelling);
  requireFewLines(top, text);
  if (file.endsWith('.hcl') || looksLikeHcl(text)) {
    if (!/\.ya?ml$/.test(file)) return parseHcl(file, text, problems);
    throw new Unreadable(top, 'this is HCL, not YAML: give the file the extension .hcl');
  }
  const { document, placeAt } = readYaml(file, text);
  const pasted = findPastedText(text, document);
  if (pasted !== null) throw new Unreadable(placeAt(pasted.position), pasted.message);
  for (const warning of document.warnings)
    problems.error(placeAt(warning.pos[0]), [], `not valid YAML: ${warning.message}`);
  for (const [at, error] of document.errors.entries()) {
    const advice = indentationAdvice(error);
    const message = syntaxMessage(error.code, advice ?? error.message);
    // After a wrong indentation, further errors are mostly its consequences.
    if (advice || at === document.errors.length - 1) throw new Unreadable(placeAt(error.pos[0]), message);
    problems.error(placeAt(error.pos[0]), [], message);
  }
  keepSentBytes(document, text);
  if (keepSpelling) restoreSpelling(document);
  else if (isMap(document.contents)) reportYamlMistakes(document, text, placeAt, problems);
  return new Walk(document, placeAt, problems).located(document.contents, [], 0);
}

/** Whether a file has one of Consul's formats. */
export function isHclOrJson({ path, text }: { readonly path: string; readonly text: string }): boolean {
  return /\.(hcl|json)$/.test(path) || looksLikeHcl(text);
}

export function consulPathsOf(files: readonly ConfigFile[]): Set<string> {
  return new Set(files.filter(isHclOrJson).map(({ path }) => path));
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
  const first = /^[^\S\n]*(?!#|\/\/)\S.*/m.exec(text)?.[0];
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

/**
 * Converts the nodes of the YAML parser to a tree with positions. It expands aliases and reports duplicate
 * keys.
 */
class Walk {
  readonly #document: Document;
  readonly #placeAt: (position: number) => Place;
  readonly #problems: Problems;
  #targets: Map<Alias, Node | undefined> | undefined;
  #nodes = 0;

  constructor(document: Document, placeAt: (position: number) => Place, problems: Problems) {
    this.#document = document;
    this.#placeAt = placeAt;
    this.#problems = problems;
  }

  located(node: unknown, path: Path, depth: number): SourceNode {
    const at = this.#placeAt((node as Node | null)?.range?.[0] ?? 0);
    requireWithinLimits(at, this.#nodes++, depth);
    if (isAlias(node)) {
      this.#targets ??= targetsOf(this.#document);
      const target = this.#targets.get(node);
      if (target === undefined) {
        this.#problems.error(at, path, `the anchor &${node.source} is not set above`);
        return scalar(null, at);
      }
      return this.located(target, path, depth + 1);
    }
    if (isCollection(node)) requireFewEntries(at, node.items.length);
    if (isSeq(node)) {
      return list(
        node.items.map((item, index) => this.located(item, [...path, index], depth + 1)),
        at,
      );
    }
    if (isMap(node)) return this.#map(node, at, path, depth);
    return scalar(this.#scalarValue(node, at, path), at);
  }

  #map(node: YAMLMap, at: Place, path: Path, depth: number): SourceObject {
    const own = new Map<string, { keyAt: Place; value: SourceNode }>();
    const merged = new Map<string, { keyAt: Place; value: SourceNode }>();
    for (const [index, pair] of node.items.entries()) {
      const mistake = valuelessEntry(node, index);
      const key = mistake?.shownKey ?? (isScalar(pair.key) ? String(pair.key.value) : undefined);
      const keyAt = this.#placeAt((pair.key as Node | null)?.range?.[0] ?? 0);
      if (key === undefined) {
        this.#problems.error(keyAt, path, 'a key must be a scalar');
        continue;
      }
      if (mistake !== undefined) {
        this.#problems.refusal(keyAt, path, mistake.message);
        // Two different keys can be shown alike.
        if (own.has(key)) continue;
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
      if (first) reportDuplicate(first, keyAt, [...path, key], this.#problems);
      else own.set(key, { keyAt, value });
    }
    return { kind: 'map', at, entries: merged.size === 0 ? own : new Map([...merged, ...own]) };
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

/** Finds the nodes of all aliases in one pass. The library would search the whole document for each. */
function targetsOf(document: Document): Map<Alias, Node | undefined> {
  const anchors = new Map<string, Node>();
  const targets = new Map<Alias, Node | undefined>();
  visit(document, {
    Alias: (_, alias) => void targets.set(alias, anchors.get(alias.source)),
    Value: (_, node) => void (node.anchor && anchors.set(node.anchor, node)),
  });
  return targets;
}
