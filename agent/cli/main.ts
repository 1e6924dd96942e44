#!/usr/bin/env node
/** The program `rollcall`. */
import '../no-debugger.ts';

// Node.js also exits if the command waits for something that can no longer happen. That must not look like a
// success.
process.exitCode = 1;
if (process.platform === 'win32') {
  console.error('rollcall does not run on Windows: it needs Linux or WSL 2.');
} else {
  const loading = process.argv[2] === 'agent' ? import('./agent-main.ts') : import('./command-main.ts');
  void loading.then(async ({ main }) => {
    // Set the exit code instead of calling `process.exit()`, which could cut off output that a slow pipe has
    // not read yet.
    process.exitCode = await main(process.argv.slice(2));
  });
}
