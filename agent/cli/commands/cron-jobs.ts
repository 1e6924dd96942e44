/** `rollcall cron-jobs [NAME]`: lists the cron jobs, or prints the URL of one. */
import { Command } from 'commander';
import { apiOf, printJson, type SharedOptions, withAgent } from '../common-options.ts';
import { unknownName } from '../names.ts';
import { printTable } from '../output/table.ts';
import { Exit, exitFailed, type Io } from '../terminal.ts';

export function command(io: Io): Command {
  return withAgent(new Command())
    .argument('[name]', 'print only the URL of this job')
    .addHelpText(
      'after',
      '\nThe path of a URL works at every agent. Only a token with operator:write sees it.',
    )
    .action(async (name: string | undefined, options: SharedOptions) => {
      const api = apiOf(options, io);
      const all = await api.json('/v1/cron-jobs');
      const jobs = all.filter(({ Name }) => name === undefined || Name === name);
      if (name !== undefined && jobs.length === 0)
        throw unknownName(
          'cron job',
          name,
          all.map(({ Name }) => Name),
        );
      if (options.format === 'json') return printJson(io, jobs);
      if (jobs.length === 0) return io.print('There are no cron jobs. Define them with `rollcall apply`.\n');
      const urls = jobs.map(({ Path }) => (Path === '' ? '' : `${api.base}${Path}`));
      if (name === undefined) {
        const rows = jobs.map((job, at) => [
          job.Name,
          job.Status,
          minuteOf(job.LastRun),
          minuteOf(job.LateAfter),
          urls[at]!,
        ]);
        return printTable(io, ['Job', 'Status', 'Last run', 'Late after', 'URL'], rows, {
          optional: ['Late after', 'Last run'],
        });
      }
      if (urls[0] === '')
        throw new Exit(exitFailed, 'the URL of a cron job needs a token with operator:write');
      await io.print(`${urls[0]}\n`);
    });
}

/** `2026-12-24 22:00Z` */
function minuteOf(iso: string): string {
  return iso === '' ? '-' : `${iso.slice(0, 16).replace('T', ' ')}Z`;
}
