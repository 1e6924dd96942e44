#!/usr/bin/env node
/** The program `rollcall`. */
import { retainTickObject } from '../host/next-tick.ts';
import { run } from './program.ts';
import { processIo } from './terminal.ts';

retainTickObject();
// `process.exit()` could cut off output that a slow pipe has not taken yet.
process.exitCode = await run(process.argv.slice(2), processIo());
