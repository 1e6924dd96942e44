/** Prints rows in aligned columns, separated by two spaces, that fit the terminal. */
import { type Display, type Io, plainDisplay, stripControlChars } from '../terminal.ts';
import { paintStatus } from './colors.ts';
import { cutEnd, cutMiddle, padded, widthOf } from './width.ts';

export interface TableOptions {
  readonly display?: Display;
  /** Columns that are left out while the table is too wide, in this order. */
  readonly optional?: readonly string[];
}

const separator = '  ';
/** Minimum width to which a column is shortened, even if the lines are then too long for the terminal. */
const cellWidthMin = 8;
/**
 * Matches the headers of columns that are never shortened, because people copy their values into other
 * commands.
 */
const copied = /^(?:Id|ID|Key|URL)$/;
/** Minimum width of the last column. That column usually holds free text, and is cut first. */
const textWidthMin = 20;

export function printTable(
  io: Io,
  header: readonly string[],
  rows: ReadonlyArray<readonly string[]>,
  options: TableOptions = {},
): Promise<void> {
  return io.print(formatTable(header, rows, { display: io.display, ...options }));
}

/** Formats a table that fits the width of the display. The text ends with a newline. */
export function formatTable(
  header: readonly string[],
  rows: ReadonlyArray<readonly string[]>,
  { display = plainDisplay, optional = [] }: TableOptions = {},
): string {
  // Most columns have few different texts, so each text is measured and fitted only once.
  const cellsByColumn = header.map(() => new Map<string, Cell>());
  const all = [header, ...rows].map((row) =>
    cellsByColumn.map((cells, column) => cells.getOrInsertComputed(row[column] ?? '', cellOf)),
  );
  const natural = cellsByColumn.map((cells) =>
    cells.values().reduce((widest, { width }) => Math.max(widest, width), 0),
  );
  const shown = chooseColumns(header, natural, display.columns, optional);
  const widths = fitWidths(
    shown.map((column) => ({ width: natural[column]!, isFixed: copied.test(header[column]!) })),
    display.columns,
  );
  for (const [at, column] of shown.entries()) {
    const isLast = at === shown.length - 1;
    const isStatus = display.colors && /^(?:Status|State)$/.test(header[column]!);
    for (const cell of cellsByColumn[column]!.values()) {
      const fits = cell.width <= widths[at]!;
      const text = fits ? cell.text : (isLast ? cutEnd : cutMiddle)(cell.text, widths[at]!);
      const painted = isStatus && cell !== all[0]![column] ? paintStatus(cell.text, text) : text;
      cell.text = isLast ? painted : painted + padded('', widths[at]! - (fits ? cell.width : widthOf(text)));
    }
  }
  const lines = all.map((row) =>
    shown
      .map((column) => row[column]!.text)
      .join(separator)
      .trimEnd(),
  );
  return `${lines.join('\n')}\n`;
}

interface Cell {
  text: string;
  /** The width of the text before it is fitted to its column. */
  readonly width: number;
}

function cellOf(given: string): Cell {
  const text = stripControlChars(given);
  return { text, width: widthOf(text) };
}

function total(widths: readonly number[]): number {
  return widths.reduce((sum, width) => sum + width, 0) + separator.length * (widths.length - 1);
}

/** Indexes of the columns that are shown. */
function chooseColumns(
  header: readonly string[],
  natural: readonly number[],
  columnsMax: number,
  optional: readonly string[],
): number[] {
  let shown = header.map((_, column) => column);
  for (const name of optional) {
    const least = shown.map((column, at) =>
      at === shown.length - 1 ? Math.min(natural[column]!, textWidthMin) : natural[column]!,
    );
    if (total(least) <= columnsMax) break;
    shown = shown.filter((column) => header[column] !== name);
  }
  return shown;
}

/**
 * Computes column widths that fit in `columnsMax`. It narrows the last column first, and then keeps narrowing
 * whichever column is widest.
 */
function fitWidths(
  columns: ReadonlyArray<{ readonly width: number; readonly isFixed: boolean }>,
  columnsMax: number,
): number[] {
  const widths = columns.map(({ width }) => width);
  const least = columns.map(({ width, isFixed }, at) => {
    const widthMin = at === columns.length - 1 ? textWidthMin : cellWidthMin;
    return isFixed ? width : Math.min(width, widthMin);
  });
  const last = widths.length - 1;
  widths[last] = Math.max(least[last]!, widths[last]! - Math.max(0, total(widths) - columnsMax));
  while (total(widths) > columnsMax) {
    const spare = widths.map((width, at) => (width > least[at]! ? width : 0));
    const widest = spare.indexOf(Math.max(...spare));
    if (spare[widest] === 0) break;
    widths[widest]! -= 1;
  }
  return widths;
}

/** The first line, cut to `charactersMax`. */
export function firstLine(text: string, charactersMax = Number.POSITIVE_INFINITY): string {
  return cutEnd(text.trim().split('\n', 1)[0]!, charactersMax);
}
