#!/usr/bin/env node
/** The program `rollcall`. */
import { run } from './program.ts';
import { processIo } from './terminal.ts';

// Set the exit code instead of calling `process.exit()`, which could cut off output that a slow pipe has not read yet.
process.exitCode = await run(process.argv.slice(2), processIo());
