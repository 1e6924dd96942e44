import { Command, Option } from 'commander';
import { messageOf } from '../../../proto/errors.ts';
import type { SampleResult } from '../../../proto/schema/api/notify.ts';
import { apiOf, authorName, collect, printJson, withAgent } from '../common-options.ts';
import { defaultConfigDir } from '../enrollment/own-address.ts';
import { parseJson } from '../http-api.ts';
import { Exit, exitFailed, type Io, stripControlChars } from '../terminal.ts';
import type { SampleOptions as Options } from './notify-test-files.ts';

/**
 * Receiver types that accept a message before they know whether they can deliver it, each with an explanation
 * for the user.
 */
const laterFailures: Readonly<Record<string, string>> = {
  apprise: 'apprise also reports success after a redirect, as from HTTP to HTTPS, that has lost the message',
  email: 'a mail server can accept a mail and bounce it later, as Exim does without a smarthost',
  teams: 'a workflow accepts a request before it runs, and shows errors only in its run history',
};

export function testCommand(io: Io): Command {
  return withAgent(new Command('test'))
    .description('Send a sample notification to a receiver, and show its answer.')
    .argument('<receiver>', 'name of the receiver')
    .option(
      '-c, --config <path>',
      `configuration file or directory of a server; repeatable (default: the applied receivers, or else ${defaultConfigDir})`,
      collect,
    )
    .addOption(
      new Option('--severity <severity>', 'severity of the sample')
        .choices(['critical', 'warning', 'info'])
        .default('info'),
    )
    .option('--resolve', 'also send that the problem is over')
    .addHelpText(
      'after',
      '\nIf the receiver was stored with `rollcall apply`, the leader sends the sample.\nIf it is in the files of a server, this command sends the sample itself, without the restrictions of the systemd service.\nThose files can refer to environment variables. The command uses its own, and for the files of the systemd service also those of the service.\nThe exit code is 1 if the sample was not accepted.',
    )
    .action((name: string, options: Options) => test(name, options, io));
}

async function test(name: string, options: Options, io: Io): Promise<void> {
  const send =
    options.config === undefined && (await usesAppliedRules(options, io))
      ? sendByLeader
      : (await import('./notify-test-files.ts')).sendFromFiles;
  const results = await send(name, options, io);
  for (const result of results) await report(result, options, io);
  if (results.some(({ Delivered }) => !Delivered)) throw new Exit(exitFailed);
}

async function usesAppliedRules(options: Options, io: Io): Promise<boolean> {
  try {
    return (await apiOf(options, io).json('/v1/notify/status')).Applied;
  } catch (error) {
    const reason = stripControlChars(messageOf(error));
    await io.printError(
      `Using the files in ${defaultConfigDir}, because the applied receivers are not available: ${reason}\n`,
    );
    return false;
  }
}

async function sendByLeader(receiver: string, options: Options, io: Io): Promise<SampleResult[]> {
  const api = apiOf(options, io);
  const query = {
    receiver,
    severity: options.severity,
    resolve: options.resolve ? '' : undefined,
    by: await authorName(api, io),
  };
  return parseJson(await api.put('/v1/notify/test', query), api.base);
}

async function report(result: SampleResult, { format }: Options, io: Io): Promise<void> {
  const { Receiver, Type, Title, Delivered } = result;
  const Answer = stripControlChars(result.Answer);
  if (format === 'json') return printJson(io, { ...result, Answer });
  const outcome = Delivered ? 'accepted' : 'did not accept';
  await io.print(`${Receiver} (${Type}) ${outcome} "${stripControlChars(Title)}": ${Answer}\n`);
  if (Delivered && Type in laterFailures)
    await io.printError(`Check that it has arrived: ${laterFailures[Type]}.\n`);
}
