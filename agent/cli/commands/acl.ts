/** `rollcall acl …`, with the names of Consul's commands. */
import { readFile } from 'node:fs/promises';
import { Command } from 'commander';
import { messageOf } from '../../../proto/errors.ts';
import type { Token } from '../../api/http/consul/acl-schemas.ts';
import { addPolicyCommands } from '../acl/policies.ts';
import { printToken } from '../acl/print.ts';
import { addTokenCommands } from '../acl/tokens.ts';
import { apiOf, type SharedOptions, withAgent } from '../common-options.ts';
import { Exit, exitUsage, type Io } from '../terminal.ts';

export function command(io: Io): Command {
  const acl = new Command().usage('<bootstrap|token|policy> [options]');
  withAgent(acl.command('bootstrap'))
    .description('Create the first management token.')
    .argument('[file]', 'file with the secret of the token, a UUID; default: a random one')
    .addHelpText(
      'after',
      '\nIf you give a file, you can safely run the command again.\nTo let the servers create the token by themselves, set acl.tokens.initial_management instead.',
    )
    .action(async (file: string | undefined, options: SharedOptions) => bootstrap(file, options, io));
  addTokenCommands(acl.command('token').description('Manage tokens.'), io);
  addPolicyCommands(acl.command('policy').description('Manage policies.'), io);
  return acl;
}

async function bootstrap(file: string | undefined, options: SharedOptions, io: Io): Promise<void> {
  const body = file === undefined ? {} : { BootstrapSecret: (await readText(file)).trim() };
  const token = await apiOf(options, io).put('/v1/acl/bootstrap', {}, JSON.stringify(body));
  await printToken(JSON.parse(token) as Token, options, io);
}

async function readText(file: string): Promise<string> {
  try {
    return await readFile(file, 'utf8');
  } catch (error) {
    throw new Exit(exitUsage, messageOf(error));
  }
}
