/** Prints one line of the result. */
export function report(program: string, event: string, result: string): void {
  console.log(`${program.padEnd(21)}${event.padEnd(36)}${result}`);
}

export function seconds(ms: number): string {
  return `${(ms / 1_000).toFixed(1)} s`;
}
