/**
 * `rollcall retire SERVICE`. If failed instances of a service are deregistered, rollcall keeps counting them
 * as failed, so the service stays a problem and its down time goes on. This command tells the cluster that
 * those instances will not return.
 */
import { Command } from 'commander';
import { apiOf, authorName, printJson, type SharedOptions, withAgent } from '../common-options.ts';
import { type Io, stripControlChars } from '../terminal.ts';

export function command(io: Io): Command {
  return withAgent(new Command())
    .argument('<service>', 'name of the service')
    .action(async (service: string, options: SharedOptions) => {
      const api = apiOf(options, io);
      await api.put('/v1/problems/retire', { service, by: await authorName(api, io) });
      if (options.format === 'json') return printJson(io, { Service: service });
      await io.print(`The removed instances of ${stripControlChars(service)} no longer count as failed.\n`);
    });
}
