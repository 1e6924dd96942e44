/** Width of text on a terminal, where some characters take two columns and others none. */
import stringWidth from 'fast-string-width';

const plainText = /^[ -~→⏎…]*$/;

export function widthOf(text: string): number {
  if (plainText.test(text)) return text.length;
  // `splitAtWidth` needs every character to fit into two columns.
  return stringWidth(text, { tabWidth: 1 });
}

/** Adds spaces up to this width. */
export function padded(text: string, width: number): string {
  return text + ' '.repeat(Math.max(0, width - widthOf(text)));
}

/** Shortens a text to `widthMax` by replacing its end with an ellipsis. */
export function cutEnd(text: string, widthMax: number): string {
  return widthOf(text) <= widthMax ? text : `${start(text, widthMax - 1)}…`;
}

/**
 * Shortens a text to `widthMax` by replacing its middle with an ellipsis, because host names often differ
 * only at their ends.
 */
export function cutMiddle(text: string, widthMax: number): string {
  if (widthOf(text) <= widthMax) return text;
  const end = fitting(charactersOf(text).reverse(), Math.floor((widthMax - 1) / 2))
    .reverse()
    .join('');
  return `${start(text, widthMax - 1 - widthOf(end))}…${end}`;
}

function start(text: string, widthMax: number): string {
  if (plainText.test(text.slice(0, widthMax + 1))) return text.slice(0, Math.max(0, widthMax));
  return fitting(charactersOf(text), widthMax).join('');
}

/** Keeps each mark with its character, because a mark can make that character wide, as in an emoji. */
function charactersOf(text: string): string[] {
  return text.match(/.\p{Mark}*/gsu) ?? [];
}

/** Returns the first characters that fit into the width. */
function fitting(characters: string[], widthMax: number): string[] {
  let width = 0;
  const end = characters.findIndex((character) => {
    width += widthOf(character);
    return width > widthMax;
  });
  return end === -1 ? characters : characters.slice(0, end);
}

/**
 * Wraps one line at spaces. An overlong word stays whole, so that a path can be copied. Pass `words` to keep
 * larger parts together.
 */
export function wrap(text: string, widthMax: number, words = text.split(' ')): string[] {
  if (widthOf(text) <= widthMax) return [text];
  const lines: string[] = [];
  for (const word of words) {
    const last = lines.at(-1);
    if (last === undefined || widthOf(`${last} ${word}`) > widthMax) lines.push(word);
    else lines[lines.length - 1] = `${last} ${word}`;
  }
  return lines;
}

/** Breaks one line wherever it reaches the width. */
export function splitAtWidth(text: string, widthMax: number): string[] {
  const lines: string[] = [];
  let rest = text;
  do {
    const line = start(rest, Math.max(2, widthMax));
    lines.push(line);
    rest = rest.slice(line.length);
  } while (rest !== '');
  return lines;
}

/** Like `wrap`, but a command in backticks stays on one line, so that it can be copied. */
export function wrapKeepingCommands(text: string, columns: number): string[] {
  return wrap(text, columns, text.match(/(?:`[^`]*`|\S)+/g) ?? []);
}
