/**
 * Shortens the output of a check or a job. The first lines usually name the problem, and the last ones its
 * cause.
 */

const cutMark = ' … (truncated) … ';

/**
 * Returns the beginning and the end of a text that is too long, with a mark between them. The result has a
 * size of at most `sizeMax`, which must leave room for the mark. `sizeOf` measures a text; by default, in
 * UTF-16 code units.
 */
export function withoutMiddle(
  text: string,
  sizeMax: number,
  sizeOf: (part: string) => number = (part) => part.length,
): string {
  if (sizeOf(text) <= sizeMax) return text;
  const room = sizeMax - sizeOf(cutMark);
  const headOf = (length: number) => text.slice(0, length - Number(isInsidePair(text, length)));
  const tailOf = (length: number) =>
    text.slice(text.length - length + Number(isInsidePair(text, text.length - length)));
  // A binary search for the longest part that fits. No code unit has a size below 1.
  const longest = (partOf: (length: number) => string, partSizeMax: number) => {
    let [low, high] = [0, Math.min(partSizeMax, text.length)];
    while (low < high) {
      const middle = Math.ceil((low + high) / 2);
      if (sizeOf(partOf(middle)) <= partSizeMax) low = middle;
      else high = middle - 1;
    }
    return partOf(low);
  };
  // `join` copies the parts. A template string would refer to them, and so keep all of `text` in memory.
  return [longest(headOf, Math.floor(room / 2)), cutMark, longest(tailOf, Math.ceil(room / 2))].join('');
}

/**
 * Returns up to `lengthMax` code units from the beginning of a text. Stops before the mark of
 * `withoutMiddle`, so as not to split it.
 */
export function beginningOf(text: string, lengthMax: number): string {
  const head = text.split(cutMark, 1)[0]!;
  return head.slice(0, lengthMax - Number(isInsidePair(head, lengthMax)));
}

/** Returns a text of at most `lengthMax` code units, which ends with ` …` if something was left out. */
export function withoutEnd(text: string, lengthMax: number): string {
  return beginningOf(text, lengthMax) === text ? text : `${beginningOf(text, lengthMax - 2).trimEnd()} …`;
}

/** Like `beginningOf`, for the end of a text. */
export function endOf(text: string, lengthMax: number): string {
  const tail = text.split(cutMark).at(-1)!;
  const start = Math.max(0, tail.length - lengthMax);
  return tail.slice(start + Number(isInsidePair(tail, start)));
}

/** Whether a cut before this code unit would split a surrogate pair. */
function isInsidePair(text: string, index: number): boolean {
  return (text.codePointAt(index - 1) ?? 0) > 0xffff;
}
