/**
 * Runs `rollcall` until its standard input is closed, so that no agent keeps its ports after the demo was
 * killed.
 */
process.stdin
  .on('end', () => process.exit(0))
  .resume()
  .unref();
await import('../../agent/cli/main.ts');
