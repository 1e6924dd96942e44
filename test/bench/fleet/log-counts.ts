/**
 * Counts how often agents have logged each warning or error, without its numbers. The first of each kind is
 * printed.
 */
const kindsMax = 200;

export class LogCounts {
  readonly #counts = new Map<string, number>();

  add(source: string, text: string): void {
    const kind =
      this.#counts.size < kindsMax ? text.replace(/[\da-f]*\d[\da-f]*/g, 'N').slice(0, 100) : 'others';
    if (!this.#counts.has(kind)) console.log(`  log of ${source}: ${text}`);
    this.#counts.set(kind, (this.#counts.get(kind) ?? 0) + 1);
  }

  lines(): string[] {
    return [...this.#counts].map(([kind, times]) => `logged ${times} times: ${kind}`);
  }
}
