/** `rollcall cron-jobs [NAME]`: lists the cron jobs, or prints the URL of one. */
import { Command } from 'commander';
import { apiOf, printJson, type SharedOptions, withAgent } from '../common-options.ts';
import { type Api, HttpError } from '../http-api.ts';
import { notOfKind, onlyOfSite } from '../listed-nodes.ts';
import { relativeTime } from '../output/age.ts';
import { printTable } from '../output/table.ts';
import { Exit, exitFailed, type Io, isTerminal } from '../terminal.ts';
import { type WatchOptions, watch, withWatch } from '../watch.ts';
import { runCommand } from './cron-jobs-run.ts';

export function command(io: Io): Command {
  return withWatch(withAgent(new Command()))
    .argument('[name]', 'print only the URL of this job')
    .option('--site <name>', 'list only the jobs that belong to this site')
    .addCommand(runCommand(io))
    .addHelpText(
      'after',
      '\nA job reports its runs to a secret URL. Every agent accepts the path of that URL.\nTo see the URL, you need a token with operator:write, or the token that created the job.',
    )
    .action((name: string | undefined, options: SharedOptions & WatchOptions) =>
      watch(options, io, (screen) =>
        name === undefined ? list(options, screen) : printUrl(name, options, screen),
      ),
    );
}

async function list(options: SharedOptions & { site?: string }, io: Io): Promise<void> {
  const api = apiOf(options, io);
  const urls = await readUrls(api).catch((error: unknown) => {
    if (error instanceof HttpError && error.status === 403) return new Map<string, string>();
    throw error;
  });
  const all = (await api.json('/v1/cron-jobs')).map((job) => ({ ...job, URL: urls.get(job.Name) ?? '' }));
  const jobs = await onlyOfSite(api, all, options.site);
  if (options.format === 'json') return printJson(io, jobs);
  if (jobs.length === 0 && all.length > 0) return io.print('This site has no cron jobs.\n');
  if (jobs.length === 0) return io.print('There are no cron jobs. Define them with `rollcall apply`.\n');
  const rows = jobs.map((job) => [
    job.Name,
    job.Paused ? 'paused' : job.Status,
    job.Schedule,
    timeText(job.LastRun, io),
    timeText(job.LateAfter, io),
    job.URL,
  ]);
  await printTable(io, ['Job', 'Status', 'Schedule', 'Last run', 'Late after', 'URL'], rows, {
    optional: ['Schedule', 'Late after', 'Last run'],
  });
  if (urls.size === 0)
    await io.printError(
      'The URLs need a token with operator:write. On a server, run the command with sudo.\n',
    );
}

async function printUrl(name: string, options: SharedOptions, io: Io): Promise<void> {
  const api = apiOf(options, io);
  const url = (await readUrls(api)).get(name);
  if (url === undefined && (await api.json('/v1/cron-jobs')).some(({ Name }) => Name === name))
    throw new Exit(
      exitFailed,
      'the URL needs a token with operator:write, or the token that created the job',
    );
  if (url === undefined) throw await notOfKind(api, 'job', name);
  await (options.format === 'json' ? printJson(io, { Name: name, URL: url }) : io.print(`${url}\n`));
}

/** Returns the secret URL of each cron job, keyed by the job's name. */
async function readUrls(api: Api): Promise<Map<string, string>> {
  const paths = await api.json('/v1/cron-jobs/paths');
  return new Map(Object.entries(paths).map(([name, path]) => [name, api.base + path]));
}

/**
 * Formats a time like `in 3h` on a terminal, otherwise like `2026-12-24 22:00Z`, and as `-` if there is none.
 */
function timeText(iso: string, { display }: Io): string {
  if (iso === '') return '-';
  return isTerminal(display) ? relativeTime(iso) : `${iso.slice(0, 16).replace('T', ' ')}Z`;
}
