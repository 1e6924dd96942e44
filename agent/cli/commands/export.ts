/** `rollcall export`: prints the applied definitions, as a file that `rollcall apply` reads. */
import { Command } from 'commander';
import { toYaml } from '../../config/convert.ts';
import { type AgentOptions, apiOf, withConnection } from '../common-options.ts';
import type { Io } from '../terminal.ts';

export function command(io: Io): Command {
  return withConnection(new Command()).action(async (options: AgentOptions) => {
    await io.print(toYaml(await apiOf(options, io).json('/v1/apply')));
  });
}
