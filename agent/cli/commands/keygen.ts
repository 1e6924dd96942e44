/** `rollcall keygen`: a random key for `encrypt`. */
import { randomBytes } from 'node:crypto';
import { Command } from 'commander';
import type { Io } from '../terminal.ts';

/** Key length for AES-256, as in Consul and Serf. */
const keyBytes = 32;

export function command(io: Io): Command {
  return new Command()
    .addHelpText('after', '\nSet the same key as "encrypt" in the configuration of every agent.')
    .action(() => io.print(`${randomBytes(keyBytes).toString('base64')}\n`));
}
