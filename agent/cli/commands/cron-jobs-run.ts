/**
 * `rollcall cron-jobs run NAME -- COMMAND`: runs a job and reports the run. The job never waits for rollcall.
 */
import { constants } from 'node:os';
import { setTimeout as pause } from 'node:timers/promises';
import { Command, Option } from 'commander';
import { hideOwnSecrets, hideUrlPasswords, redactor } from '../../../proto/secrets/redact.ts';
import { secretsInCheck, secretsInTrace } from '../../../proto/secrets/secrets.ts';
import { durationMs, withConnection } from '../common-options.ts';
import { JobOutput } from '../cron-jobs/job-output.ts';
import { endLike, runJob } from '../cron-jobs/job-process.ts';
import { JobReports, type ReportOptions } from '../cron-jobs/job-reports.ts';
import { adviceFor } from '../output/advice.ts';
import { Exit, exitUsage, type Io } from '../terminal.ts';
import { notStartedText } from '../usage/argument-rules.ts';

interface Options extends ReportOptions {
  /** In milliseconds. */
  readonly reportTimeout: number;
}

/** How long the report waits for a slow reader of the job's output. */
const slowReaderMs = 5_000;
/**
 * After SIGINT or SIGTERM, how long this command still waits for the agent and the reader once the job has
 * ended.
 */
const stopMs = 4_000;

const help = `
The command reports with the job's URL or, without one, with a token from
\`rollcall acl token create --cron-job NAME\`. Root on a server needs neither.

The job starts at once, even if rollcall is down, and keeps its input, output,
signals and exit code. A report that fails is a warning on standard error.

Example:
  rollcall cron-jobs run backup --url-file /etc/backup.url -- backup --all`;

export function runCommand(io: Io): Command {
  const command = new Command('run')
    .description('Run a job, and report its start, exit code and the end of its standard error.')
    .usage('[options] <name> -- <command...>')
    .argument('<name>', 'name of the job, as in `rollcall apply`')
    .argument('<command...>', 'program and arguments; no shell is used')
    .option('--url-file <file>', "file with the job's URL")
    .option('--url <url>', "the job's URL, which other users can then see in ps (default: ROLLCALL_JOB_URL)")
    .addOption(
      new Option('--report-timeout <time>', 'how long to try to report after the job has ended')
        .argParser(durationMs)
        // Long enough for a slow restart of the agent. Less than a minute, because the next run of the job
        // may wait for this command.
        .default(45_000, '45s'),
    )
    .addHelpText('after', help);
  return withConnection(command).action((name: string, argv: string[]) => {
    // `cron-jobs` has the connection options too, and parses them first.
    const options = command.optsWithGlobals<Options>();
    const problem = usageProblem(command, name, argv, options);
    if (problem !== null) throw new Exit(exitUsage, `${problem}. ${notStartedText}`);
    return run(name, argv, options, io);
  });
}

function usageProblem(command: Command, name: string, argv: string[], options: Options): string | null {
  const { rawArgs } = command.parent!.parent as Command & { rawArgs: string[] };
  // Otherwise rollcall could take an option of the job for its own, or the job's program for the name.
  if (rawArgs.indexOf('--') !== rawArgs.length - argv.length - 1 || name === '' || argv[0] === '')
    return 'write the name, then --, and then the command: rollcall cron-jobs run NAME -- COMMAND';
  if (name.includes('/')) return 'give the name of the job, and pass its URL with --url-file or --url';
  const { url, urlFile, token, tokenFile, httpAddr } = options;
  if ([url, urlFile, token ?? tokenFile ?? httpAddr].filter((value) => value !== undefined).length > 1)
    return 'give the URL once, and without --token, --token-file and --http-addr, because the URL has the address and the secret';
  return null;
}

/** Explains an exit status from 129 to 192. A shell gives the same status for `exit 137` as for SIGKILL. */
function signalNote(status: number): string | null {
  const number = status - 128;
  if (number < 1 || number > 64) return null;
  const name = Object.entries(constants.signals).find(([, each]) => each === number)?.[0];
  return `status ${status} usually means that the job was killed by ${name ?? `signal ${number}`}`;
}

async function run(name: string, argv: string[], options: Options, io: Io): Promise<never> {
  const output = new JobOutput();
  const descriptors = await output.open();
  const reports = new JobReports(name, options, io);
  let stopSignal = new Promise<NodeJS.Signals>(() => {});
  const end = await runJob(argv, io.env, descriptors, () => {
    stopSignal = new Promise((resolve) => process.on('SIGINT', resolve).on('SIGTERM', resolve));
    reports.start();
  });
  const stopped = stopSignal.then((signal) => pause(stopMs, signal));
  const passedOn = output.finish();
  await Promise.race([passedOn, pause(slowReaderMs), stopSignal.then(() => pause(stopMs / 4))]);

  const errorText = () =>
    end.error ?? (output.writeError && `the output of the job could not be written (${output.writeError})`);
  const note = signalNote(end.status) ?? errorText();
  const printed = output.last.toString();
  // Only this command knows the variables and arguments of the job.
  const redact = redactor([...secretsInCheck({ args: argv, env: io.env }), ...secretsInTrace(printed)]);
  const log = redact(printed, output.isCut ? /^/g : undefined);
  const failure = await reports.end(
    end.status,
    Buffer.from(note ? `${log}\nrollcall: ${note}` : log),
    Promise.race([pause(Math.min(options.reportTimeout, 2 ** 31 - 1)), stopped]),
  );

  // Only a signal can end a process whose write is blocked.
  const blockedSignal = await Promise.race([passedOn, stopped]);
  if (blockedSignal) endLike({ signal: blockedSignal, ...end });
  if (errorText()) await io.printError(`rollcall: ${errorText()}\n`);
  if (failure !== null) {
    const text = `rollcall: warning: the job ${name} ended with status ${end.status}, but its report was not confirmed: ${failure}\nThe report is not sent again. If it was lost, the job can become critical when its grace time has passed.\n${adviceFor(failure)}`;
    await io.printError(`${hideUrlPasswords(hideOwnSecrets(text)).trim()}\n`);
  }
  endLike(end);
}
