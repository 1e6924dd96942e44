/** What `rollcall top` shows, and what its keys do. No I/O. */
import { stripVTControlCharacters } from 'node:util';
import { nodesHidden } from '../names.ts';
import { paint } from '../output/colors.ts';
import { formatTable } from '../output/table.ts';
import { cutEnd, splitAtWidth, widthOf, wrap } from '../output/width.ts';
import { type Display, stripControlChars } from '../terminal.ts';
import type { ClusterData } from './cluster-data.ts';
import { bannerLines, titleLines, warningsOf } from './heading.ts';
import { type Row, tabs } from './tabs.ts';

export class TopView {
  readonly #data: ClusterData;
  #tab = tabs[0]!;
  #mode: 'list' | 'filter' | 'details' = 'list';
  #filter = '';
  /**
   * Key of the selected row. Null keeps the selection on whichever row is first, so that new failures appear
   * on the screen.
   */
  #selected: string | null = null;
  #firstDetailsLine = 0;
  /** The rows and the page size from the last render. */
  #rows: readonly Row[] = [];
  #pageRows = 1;

  constructor(data: ClusterData) {
    this.#data = data;
  }

  /**
   * Handles a key press. `key` is a character, or a key name of `node:readline` such as `pageup`. Returns
   * false if the program should quit.
   */
  press(key: string): boolean {
    if (key === 'ctrl-c' || (key === 'q' && this.#mode !== 'filter')) return false;
    if (this.#mode === 'filter') this.#editFilter(key);
    else if (key === 'tab') this.#openTab((tabs.indexOf(this.#tab) + 1) % tabs.length);
    else if (/^[1-4]$/.test(key)) this.#openTab(Number(key) - 1);
    else if (key === '/') this.#mode = 'filter';
    else if (key === 'escape' && this.#mode === 'list') this.#filter = '';
    else if (key === 'return' || key === 'escape') this.#toggleDetails();
    else this.#move(key);
    this.#data.select(this.#tab.name, this.#filter);
    return true;
  }

  /** Renders the whole screen as exactly `display.rows` lines. */
  render(display: Display, nowWallMs: number): string[] {
    const warnings = warningsOf(this.#data, this.#data[this.#tab.name], nowWallMs);
    // Turn colors off while the data is stale, so that outdated statuses do not look green.
    const content = { ...display, colors: display.colors && warnings.length === 0 };
    const heading = [
      ...titleLines(this.#data, content, nowWallMs),
      ...bannerLines(warnings, display),
      '',
      this.#tabLine(),
    ];
    const height = Math.max(2, display.rows - heading.length - 1);
    this.#pageRows = height - 1;
    this.#rows = this.#tab.rows(this.#data, nowWallMs, this.#filter);
    const body =
      this.#mode === 'details'
        ? this.#details(display.columns, height)
        : this.#list(content, warnings.length > 0);
    const filled = Array.from({ length: height }, (_, index) => body[index] ?? '');
    return [...heading, ...filled, cutEnd(this.#footer(), display.columns)]
      .slice(0, display.rows)
      .map((line) => fitLine(line, display.columns));
  }

  get #index(): number {
    return Math.max(
      0,
      this.#rows.findIndex(({ key }) => key === this.#selected),
    );
  }

  #openTab(index: number): void {
    this.#tab = tabs[index]!;
    this.#mode = 'list';
    this.#selected = null;
  }

  #toggleDetails(): void {
    const row = this.#rows[this.#index];
    this.#mode = this.#mode === 'list' && row !== undefined ? 'details' : 'list';
    this.#selected = this.#mode === 'list' && this.#index === 0 ? null : row!.key;
    this.#firstDetailsLine = 0;
  }

  #editFilter(key: string): void {
    if (key === 'escape') this.#filter = '';
    if (key === 'escape' || key === 'return') this.#mode = 'list';
    else if (key === 'backspace') this.#filter = this.#filter.replace(/.$/u, '');
    else if (/^\P{Cc}$/u.test(key)) this.#filter += key;
  }

  #move(key: string): void {
    const [page, all] = [this.#pageRows, Number.MAX_SAFE_INTEGER];
    const step =
      { up: -1, k: -1, down: 1, j: 1, pageup: -page, pagedown: page, home: -all, end: all }[key] ?? 0;
    if (this.#mode === 'details') this.#firstDetailsLine += step;
    else {
      const index = Math.min(this.#index + step, this.#rows.length - 1);
      this.#selected = index > 0 ? this.#rows[index]!.key : null;
    }
  }

  #tabLine(): string {
    return tabs
      .map((tab, index) =>
        tab === this.#tab ? paint('inverse', `[${index + 1} ${tab.name}]`) : ` ${index + 1} ${tab.name} `,
      )
      .join(' ');
  }

  #list(display: Display, isStale: boolean): string[] {
    if (this.#rows.length === 0) return wrap(this.#emptyText(isStale), display.columns);
    const at = this.#index % this.#pageRows;
    const first = this.#index - at;
    const page = this.#rows.slice(first, first + this.#pageRows).map(({ cells }) => cells);
    const options = {
      display: { ...display, columns: display.columns - 2 },
      optional: this.#tab.optional ?? [],
    };
    const { header: all, sparse = 0 } = this.#tab;
    const isUsed = page.some((cells) => cells.slice(all.length - sparse).some((cell) => cell !== ''));
    const columns = isUsed ? all : all.slice(0, all.length - sparse);
    const [header, ...lines] = formatTable(columns, page, options).trimEnd().split('\n');
    return [
      paint('bold', `  ${header}`),
      ...lines.map((line, index) => `${index === at ? '>' : ' '} ${line}`),
    ];
  }

  #emptyText(isStale: boolean): string {
    const { name } = this.#tab;
    // Right after a tab is opened, only its count is known, because rows are fetched only for the open tab.
    if (this.#data[name].value === null || this.#tab.matching?.(this.#data))
      return `Waiting for the ${name} …`;
    if (this.#data.gossip.value?.Members.length === 0) return nodesHidden;
    if (isStale && this.#filter === '') return `The current ${name} are unknown.`;
    if (this.#filter === '') return `There are no ${name}.`;
    return `No ${name === 'events' ? 'recent events' : name} match the filter.`;
  }

  #details(columns: number, height: number): string[] {
    const row = this.#rows.find(({ key }) => key === this.#selected);
    if (row === undefined) return ['This row is no longer in the list.'];
    const facts = this.#tab.header.flatMap((name, index) =>
      name === 'Output' || row.cells[index] === '' ? [] : [name.padEnd(9) + row.cells[index]],
    );
    const lines = [...facts, '', ...row.details().trimEnd().split(/\r?\n/)]
      .flatMap((line) => wrap(stripControlChars(line), columns))
      .flatMap((line) => splitAtWidth(line, columns));
    this.#firstDetailsLine = Math.max(0, Math.min(this.#firstDetailsLine, lines.length - height));
    return lines.slice(this.#firstDetailsLine);
  }

  #footer(): string {
    if (this.#mode === 'filter') return `Filter: ${this.#filter}_   Enter keep  Esc clear`;
    if (this.#mode === 'details') return 'q quit  Esc back  ↑↓ scroll';
    const { length } = this.#rows;
    const matching = this.#tab.matching?.(this.#data) ?? length;
    const all = this.#tab.name === 'events' ? `the newest ${length}` : `${length}`;
    const count = matching > length ? `the worst ${length} of ${matching}` : all;
    const position = length === 0 ? '' : `${this.#index + 1} of ${count}`;
    const filter = this.#filter === '' ? '/ filter' : `Esc clear "${this.#filter}"`;
    // Show fewer key hints if the position text is long, so that the line fits in 80 columns.
    const keys =
      count !== `${length}` ? 'q quit  Tab next list' : 'q quit  Tab next list  ↑↓ select  Enter details';
    return `${keys}  ${filter}   ${position}`;
  }
}

/**
 * Cuts a line to the terminal's width. Tables have a minimum width, so on a very narrow terminal their lines
 * would wrap and overwrite each other.
 */
function fitLine(line: string, columns: number): string {
  const plain = stripVTControlCharacters(line);
  return widthOf(plain) <= columns ? line : cutEnd(plain, columns);
}
