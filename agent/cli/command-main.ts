/** Starts every command but `rollcall agent`. */
import { findOwnAddress } from './enrollment/own-address.ts';
import { run } from './program.ts';
import { processIo } from './terminal.ts';

export const main = async (argv: readonly string[]) => run(argv, processIo(await findOwnAddress()));
