/** Shortens the output of a check or a job. The first lines usually name the problem, and the last ones its cause. */

const cutMark = ' … (truncated) … ';

/**
 * Returns the beginning and the end of a text that is too long, with a mark between them. The result has a size of at
 * most `sizeMax`, which must leave room for the mark. `sizeOf` measures a text; by default, in UTF-16 code units.
 */
export function withoutMiddle(
  text: string,
  sizeMax: number,
  sizeOf: (part: string) => number = (part) => part.length,
): string {
  if (sizeOf(text) <= sizeMax) return text;
  const room = sizeMax - sizeOf(cutMark);
  const [headSize, tailSize] = [Math.floor(room / 2), Math.ceil(room / 2)];
  const fitting = (characters: string[], partSizeMax: number) => {
    let size = 0;
    return characters.filter((character) => {
      size += sizeOf(character);
      return size <= partSizeMax;
    });
  };
  // Take one unit more than can fit, so that half of a surrogate pair at the edge is never kept.
  const head = fitting([...text.slice(0, headSize + 1)], headSize);
  const tail = fitting([...text.slice(-tailSize - 1)].reverse(), tailSize).reverse();
  return `${head.join('')}${cutMark}${tail.join('')}`;
}
