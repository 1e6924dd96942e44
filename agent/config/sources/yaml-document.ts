/** Reads YAML to the library's document, and stops at the limits of `tree-limits.ts`. */
import { type CST, type Document, Lexer, LineCounter, Parser, YAMLParseError } from 'yaml';
import type { Place } from './source-tree.ts';
import {
  depthMax,
  entriesMax,
  hasMore,
  requireFewEntries,
  requireWithinLimits,
  valuesMax,
} from './tree-limits.ts';
import { compose, ListParts } from './yaml-lists.ts';

/** Each value follows one of these. Texts and comments can have them too. */
const valueMarks = /[:?-]\s|[,[{]/g;

export function readYaml(
  file: string,
  text: string,
): { document: Document; placeAt(position: number): Place } {
  const top = { file, line: 1, column: 1 };
  if (hasMore(text, valueMarks, valuesMax)) requireWithinLimits(top, countValues(text), 0);
  const lines = new LineCounter();
  lines.addNewLine(0);
  const placeAt = (position: number): Place => {
    const { line, col } = lines.linePos(position);
    return { file, line, column: col };
  };
  const parser = new Parser(lines.addNewLine);
  const tokens: CST.Token[] = [];
  const parts = new ListParts();
  /** A part would be composed without the directives, and only the first document is read. */
  let maySplit = true;
  for (const lexeme of new Lexer().lex(text)) {
    for (const token of parser.next(lexeme)) {
      tokens.push(token);
      if (token.type === 'directive' || token.type === 'document') maySplit = false;
    }
    if (lexeme === '-' && maySplit) parts.take(parser.stack);
    const open = lexeme.length === 1 ? parser.stack.at(-1) : undefined;
    // The last item may turn out to be only a comment or a comma.
    const finished = open && 'items' in open ? open.items.length - 1 + parts.itemsTakenFrom(open) : 0;
    if (finished > entriesMax) requireFewEntries(placeAt(open!.offset), finished);
    // The library would run out of stack. Its stack also holds the document and the newest value.
    if (parser.stack.length > depthMax)
      requireWithinLimits(placeAt(parser.offset), 0, parser.stack.length - 2);
  }
  tokens.push(...parser.end());
  const [document, second] = compose(tokens, text.length);
  parts.putBack(document!);
  if (second)
    document!.errors.push(new YAMLParseError([second.range[0], second.range[1]], 'MULTIPLE_DOCS', ''));
  return { document: document!, placeAt };
}

/** Counts just past `valuesMax`. The parser would need a kilobyte for each value, and the lexer needs nothing. */
function countValues(text: string): number {
  let [count, brackets] = [0, 0];
  for (const lexeme of new Lexer().lex(text)) {
    if (lexeme === ']' || lexeme === '}') brackets--;
    else if (lexeme === '[' || lexeme === '{') brackets++;
    // In brackets, each entry follows the opening bracket or a comma.
    if (lexeme.length === 1 && (brackets > 0 ? '[{,' : ':-?').includes(lexeme)) count++;
    if (count > valuesMax || brackets > depthMax) break;
  }
  return count;
}
