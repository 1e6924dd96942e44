import type { Piece } from '../../../../proto/runtime/slices/pieces.ts';

/** Yields the same text as `JSON.stringify`, one piece at a time. See `encodeJson` for `pretty`. */
export function* jsonTexts(pieces: readonly Piece[], pretty: boolean): Generator<string, void, void> {
  const open: Array<{ readonly isArray: boolean; comma: string }> = [];
  const newline = (depth: number) => (pretty ? `\n${'    '.repeat(depth)}` : '');
  for (const piece of pieces) {
    const current = open.at(-1);
    if (piece.kind === 'open') {
      const key = current?.isArray === false ? JSON.stringify(piece.key) + (pretty ? ': ' : ':') : '';
      yield (current ? current.comma + newline(open.length) : '') + key + (piece.isArray ? '[' : '{');
      open.push({ isArray: piece.isArray, comma: '' });
    } else if (piece.kind === 'add') {
      const text = pretty
        ? JSON.stringify(piece.entries, null, 4)
            .slice(1, -2)
            .replaceAll('\n', newline(open.length - 1))
        : JSON.stringify(piece.entries).slice(1, -1);
      // The text is empty if all values in this part of an object are undefined, because `JSON.stringify`
      // omits them.
      if (text === '') continue;
      yield current!.comma + text;
    } else {
      open.pop();
      yield newline(open.length) + (current!.isArray ? ']' : '}');
    }
    if (current) current.comma = ',';
  }
  if (pretty) yield '\n';
}
