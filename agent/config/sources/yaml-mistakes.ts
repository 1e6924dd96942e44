/** Finds the places where YAML silently drops, joins or splits a part of a command or of another value. */
import {
  type Document,
  isPair,
  isScalar,
  type Node,
  type Scalar,
  visit,
  type YAMLMap,
  type YAMLSeq,
} from 'yaml';
import { shellCommandIndex } from '../../../proto/schema/definitions/command-mistakes.ts';
import type { Problems } from '../problems.ts';
import type { Place } from './source-tree.ts';

/** A line that ends like this is continued by the next one, which makes joining them harmless. */
const openEnd = /(?:[|&;({,]|\b(?:then|do|else|in))$/;
const continuation = /^(?:-|\d?[|&;<>)])/;
/** Lines that take any further words and still succeed. */
const swallowsWords =
  /(?:^|[;&]\s*)(?:(?:set|echo|printf|export|cd|trap|true|exit)\b[^;&|]*|\w+=\S*)$|(?:^|\s)#/;

export function reportYamlMistakes(
  document: Document,
  text: string,
  placeAt: (position: number) => Place,
  problems: Problems,
): void {
  if (!/!|script|args/.test(text)) return;
  const placeOf = (node: Node) => placeAt(node.range![0]);
  visit(document, {
    Scalar(_, node) {
      if (node.tag !== '!') return;
      problems.refusal(placeOf(node), [], 'YAML drops a ! at the start of a value: put the value in quotes');
    },
    Pair(_, { key, value }) {
      if (isScalar(key) && key.value === 'script' && isScalar(value)) reportJoinedLines(value);
    },
    Seq(_, list, parents) {
      const pair = parents.at(-1);
      if (!isPair(pair) || String(pair.key) !== 'args' || !list.items.every(isScalar)) return;
      const items = list.items as Scalar[];
      const command = items[shellCommandIndex(items.map(String))];
      if (command !== undefined) reportJoinedLines(command);
      else if (list.flow) reportSplitItems(list as YAMLSeq<Scalar>);
    },
  });

  function reportJoinedLines(node: Scalar): void {
    if (node.type === 'BLOCK_LITERAL') return;
    const source = text.slice(node.range![0], node.range![1]);
    const body = node.type?.startsWith('QUOTE') ? source.slice(1, -1) : source;
    const lines = body.split('\n').map((line) => line.trim());
    for (const [at, line] of lines.entries()) {
      const next = lines[at + 1];
      const start = line && next ? String(node.value).indexOf(`${line} ${next}`) : -1;
      if (start === -1) continue;
      const unquoted = String(node.value)
        .slice(0, start + line.length)
        .replace(/'[^']*'|"[^"]*"/g, '');
      const isInQuotes = /['"]/.test(unquoted);
      const isComment = line.startsWith('#');
      if (!isComment && (isInQuotes || openEnd.test(line) || continuation.test(next!))) continue;
      const isRefused = swallowsWords.test(line.replace(/'[^']*'|"[^"]*"/g, 'text'));
      // A URL, a path or a quoted text is probably an argument.
      if (!isRefused && !/^(?:[\w.-]+|\[\[?|!)(?:[\s=]|$)/.test(next!)) continue;
      const place = { ...placeOf(node), line: placeOf(node).line + at + 1, column: 1 };
      const message =
        'YAML joins this line to the one before it: to keep the lines of a command, begin it with |';
      problems[isRefused ? 'refusal' : 'warning'](place, [], message);
      if (isRefused) break;
    }
  }

  /** Reports `[-w, 5,4,3]`, where the spaces after the other commas show that `5,4,3` is one argument. */
  function reportSplitItems(list: YAMLSeq<Scalar>): void {
    const groups: Scalar[][] = [];
    for (const item of list.items) {
      const last = groups.at(-1)?.at(-1);
      const isAttached =
        last?.type === 'PLAIN' && item.type === 'PLAIN' && last.range![1] + 1 === item.range![0];
      if (isAttached) groups.at(-1)!.push(item);
      else groups.push([item]);
    }
    if (groups.length === 1) return;
    for (const group of groups.filter(({ length }) => length > 1)) {
      const whole = text.slice(group[0]!.range![0], group.at(-1)!.range![1]);
      const level = group.some(({ value }) => typeof value !== 'string') ? 'error' : 'warning';
      problems[level](
        placeOf(group[0]!),
        [],
        `each comma ends an argument: for one argument, write "${whole}"`,
      );
      // Otherwise each number would get the advice to put it in quotes.
      if (level === 'error') for (const item of group) item.value = item.source;
    }
  }
}

/**
 * Explains an entry in braces that YAML reads as a key without a value, as in `{role:web}` or `{token: ab,cd}`.
 * Returns undefined for other entries. The rest of such a key can be a secret, so messages must use `shownKey`.
 */
export function valuelessEntry(
  map: YAMLMap,
  index: number,
): { shownKey: string; message: string } | undefined {
  const { key, value } = map.items[index]!;
  if (!map.flow || value !== null || !isScalar(key)) return undefined;
  const previous = map.items[index - 1];
  const before = previous?.value ?? previous?.key;
  const isSplitOff = isScalar(before) && before.type === 'PLAIN' && before.range![1] + 1 === key.range![0];
  const text = isSplitOff ? '' : String(key.value);
  const name = /^[\w.-]+:/.exec(text)?.[0];
  if (name !== undefined)
    return { shownKey: `${name}…`, message: `YAML needs a space after the colon of "${name}"` };
  return {
    shownKey: /^[a-z_]+$/.test(text) ? text : '…',
    message:
      'this entry has no value: write KEY: VALUE with a space after the colon, or put a value that contains a comma in quotes',
  };
}
