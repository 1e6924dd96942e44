/**
 * A progress line on the terminal that says what a command is waiting for, and for how long. An operation
 * that finishes quickly shows no line.
 */
import { printable } from './own-sequences.ts';
import { cutEnd } from './width.ts';

/**
 * The text of the progress line. A function is called on each redraw, so that the text can include a running
 * count.
 */
export type ProgressText = string | (() => string);

const delayMs = 700;
const frameMs = 100;
const frames = '⠋⠙⠹⠸⠼⠴⠦⠧⠇⠏';
const clearLine = '\r\u001b[K';

export class ProgressLine {
  readonly #stream: { readonly columns: number; write(text: string): unknown };
  #isRunning = false;
  #isShown = false;

  constructor(stream: { readonly columns: number; write(text: string): unknown }) {
    this.#stream = stream;
  }

  /** Shows the progress line while `work` runs. A nested call keeps the text of the outer call. */
  async during<T>(text: ProgressText, work: () => Promise<T>): Promise<T> {
    if (this.#isRunning) return work();
    this.#isRunning = true;
    const startMs = performance.now();
    const timer = setInterval(() => this.#draw(text, performance.now() - startMs), frameMs);
    try {
      return await work();
    } finally {
      clearInterval(timer);
      this.clear();
      this.#isRunning = false;
    }
  }

  /**
   * Erases the progress line. Call it before printing other output. The line then reappears below that
   * output.
   */
  clear(): void {
    if (this.#isShown) this.#stream.write(clearLine);
    this.#isShown = false;
  }

  #draw(text: ProgressText, elapsedMs: number): void {
    if (elapsedMs < delayMs) return;
    const frame = frames[Math.floor(elapsedMs / frameMs) % frames.length];
    const line = `${frame} ${typeof text === 'string' ? text : text()} (${Math.round(elapsedMs / 1_000)}s)`;
    this.#stream.write(clearLine + cutEnd(printable(line), (this.#stream.columns || 80) - 1));
    this.#isShown = true;
  }
}

export function withoutProgress<T>(_text: ProgressText, work: () => Promise<T>): Promise<T> {
  return work();
}
