/** `rollcall operator finalize-upgrade` */
import { Command } from 'commander';
import type { Finalization } from '../../api/http/consul/operator-schemas.ts';
import { apiOf, printJson, type SharedOptions, withAgent } from '../common-options.ts';
import { parseJson } from '../http-api.ts';
import type { Io } from '../terminal.ts';

const help = `
Run it after all servers are upgraded. Until then the servers can go back to the
previous version, and refuse features that are new. Without this command, an
upgrade is finalized when all servers have run the new version for 24 hours.`;

export function finalizeUpgradeCommand(io: Io): Command {
  return withAgent(new Command('finalize-upgrade'))
    .description('Turn on the features of a new version. Servers cannot go back afterwards.')
    .addHelpText('after', help)
    .action(async (options: SharedOptions) => {
      const api = apiOf(options, io);
      const result = parseJson<Finalization>(await api.put('/v1/operator/finalize-upgrade'), api.base);
      if (options.format === 'json') return printJson(io, result);
      await io.print(
        result.Changed
          ? 'The upgrade is finalized. Servers can no longer go back to the previous version.\n'
          : 'There is nothing to finalize: the cluster already uses all features of its servers.\n',
      );
    });
}
