/** Prints what happens in a scenario, with the seconds since its start. */
export class Report {
  readonly problems = new Set<string>();
  startMs = Date.now();

  log(text: string, atMs = Date.now()): void {
    const seconds = ((atMs - this.startMs) / 1_000).toFixed(1);
    console.log(`${seconds.padStart(6)} ${text.trimEnd().replaceAll('\n', '\n         ')}`);
  }

  /** Fails the scenario, which continues. */
  problem(text: string): void {
    if (!this.problems.has(text)) this.log(`PROBLEM: ${text}`);
    this.problems.add(text);
  }
}
