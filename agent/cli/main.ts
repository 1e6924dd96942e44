#!/usr/bin/env node
/** The program `rollcall`. */
import { run } from './program.ts';
import { processIo } from './terminal.ts';

// `process.exit()` could cut off output that a slow pipe has not taken yet.
process.exitCode = await run(process.argv.slice(2), processIo());
