/** Reads YAML to the library's document, and stops at the limits of `tree-limits.ts`. */
import { Composer, type CST, type Document, Lexer, LineCounter, Parser, YAMLParseError } from 'yaml';
import type { Place } from './source-tree.ts';
import { depthMax, requireWithinLimits, valuesMax } from './tree-limits.ts';

export function readYaml(
  file: string,
  text: string,
): { document: Document; placeAt(position: number): Place } {
  // A value needs two characters at least.
  if (text.length > 2 * valuesMax) requireWithinLimits({ file, line: 1, column: 1 }, countValues(text), 0);
  const lines = new LineCounter();
  lines.addNewLine(0);
  const placeAt = (position: number): Place => {
    const { line, col } = lines.linePos(position);
    return { file, line, column: col };
  };
  const parser = new Parser(lines.addNewLine);
  const tokens: CST.Token[] = [];
  for (const lexeme of new Lexer().lex(text)) {
    for (const token of parser.next(lexeme)) tokens.push(token);
    // The library would run out of stack. Its stack also holds the document and the newest value.
    if (parser.stack.length > depthMax)
      requireWithinLimits(placeAt(parser.offset), 0, parser.stack.length - 2);
  }
  tokens.push(...parser.end());
  // Duplicate keys are reported later, with the position of the first one.
  const [document, second] = new Composer({ uniqueKeys: false, logLevel: 'error' }).compose(
    tokens,
    true,
    text.length,
  );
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
