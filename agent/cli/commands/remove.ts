/** `rollcall remove KIND NAME…`: removes single definitions that `rollcall apply` has stored. */

import { Argument, Command } from 'commander';
import { definitionKindNames } from '../../../proto/schema/constants.ts';
import type { ApiApplyResult } from '../../api/http/applied/apply-schemas.ts';
import { apiOf, authorName, byHelp, printJson, type SharedOptions, withAgent } from '../common-options.ts';
import { parseJson } from '../http-api.ts';
import { Exit, exitFailed, type Io, stripControlChars } from '../terminal.ts';

const kinds = {
  target: 'targets',
  website: 'targets',
  device: 'targets',
  check: 'fleet_checks',
  'cron-job': 'cron_jobs',
  receiver: 'receivers',
} as const;

interface Options extends SharedOptions {
  readonly dryRun?: boolean;
  readonly by?: string;
}

export function command(io: Io): Command {
  return withAgent(new Command())
    .addArgument(new Argument('<kind>', 'what to remove').choices(Object.keys(kinds)))
    .argument('<name...>', 'names of websites, devices, cron jobs or receivers, or ids of fleet checks')
    .option('--dry-run', 'only show what would be removed')
    .option('--by <name>', byHelp)
    .addHelpText(
      'after',
      '\nThis cannot be undone. For example, a cron job that you apply again gets a new URL.\nAfter `rollcall apply --prune`, the servers keep a removed definition for seven days. Name it here to erase it at once.\nTo remove a host, run `rollcall leave` on it, or `rollcall force-leave` if it is off.\nTo remove a route, delete it from your files and run `rollcall apply --prune`.',
    )
    .action(async (word: keyof typeof kinds, names: string[], options: Options) => {
      const api = apiOf(options, io);
      const query = { kind: kinds[word], name: names, by: options.by ?? (await authorName(api, io)) };
      const remove = async (dryRun: boolean) =>
        parseJson<ApiApplyResult>(
          await api.delete('/v1/apply', { ...query, 'dry-run': `${dryRun}` }),
          api.base,
        );
      // The servers skip unknown names, so that a request can be repeated. For a person, an unknown name is
      // an error.
      const planned = await remove(true);
      if (planned.Changes.length < new Set(names).size)
        throw new Exit(exitFailed, stripControlChars(`nothing was removed: ${planned.Warnings.join('; ')}`));
      const answer = options.dryRun ? planned : await remove(false);
      if (options.format === 'json') return printJson(io, answer);
      const [removed, erased] = options.dryRun ? ['Would remove', 'Would erase'] : ['Removed', 'Erased'];
      for (const { Name, WasPruned } of planned.Changes)
        await io.print(
          `${WasPruned ? `${erased} the pruned` : removed} ${definitionKindNames[query.kind]} ${stripControlChars(Name)}.\n`,
        );
      for (const warning of planned.Warnings) await io.printError(`warning: ${stripControlChars(warning)}\n`);
      if (!options.dryRun && planned.Changes.some(({ FromPage, WasPruned }) => !FromPage && !WasPruned))
        await io.print(
          'Also delete the definition from your files, or the next `rollcall apply` adds it again.\n',
        );
    });
}
