#!/usr/bin/env node
/** The program `rollcall`. */
import '../no-debugger.ts';
import { findOwnAddress } from './enrollment/own-address.ts';
import { run } from './program.ts';
import { exitFailed, processIo } from './terminal.ts';

// Node.js also exits if the command waits for something that can no longer happen. That must not look like a
// success.
process.exitCode = exitFailed;
if (process.platform === 'win32') {
  console.error('rollcall does not run on Windows: it needs Linux or WSL 2.');
} else {
  // An agent calls no other agent, and would keep the parser in its memory.
  const finding = process.argv[2] === 'agent' ? Promise.resolve(undefined) : findOwnAddress();
  void finding.then(async (ownAddress) => {
    // Set the exit code instead of calling `process.exit()`, which could cut off output that a slow pipe has
    // not read yet.
    process.exitCode = await run(process.argv.slice(2), processIo(ownAddress));
  });
}
