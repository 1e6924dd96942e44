/**
 * `rollcall notify test RECEIVER`: sends a sample notification to a receiver. The leader sends it to an
 * applied receiver. For a receiver in configuration files, this command sends it, and needs no agent.
 */
import { randomUUID } from 'node:crypto';
import { hostname } from 'node:os';
import { Command, Option } from 'commander';
import { messageOf } from '../../../proto/errors.ts';
import type { SampleResult } from '../../../proto/schema/api/notify.ts';
import type { ReceiverConfig } from '../../../proto/schema/notify/receivers.ts';
import { pageUrlOf } from '../../../proto/schema/notify/settings.ts';
import { makeReceiver } from '../../../server/notify/deliver/receivers/index.ts';
import { receiverHint, sendSample } from '../../../server/notify/deliver/sample.ts';
import type { Notification } from '../../../server/notify/notification.ts';
import type { Templates } from '../../../server/notify/word/templates.ts';
import { loadConfig } from '../../config/load.ts';
import { formatProblem, type Problem } from '../../config/problems.ts';
import { collectSecrets } from '../../config/sources/env-and-file-refs.ts';
import { plainAt } from '../../config/sources/source-tree.ts';
import { realReceiverHost } from '../../run/daemon/receiver-host.ts';
import {
  apiOf,
  authorName,
  collect,
  printJson,
  type SharedOptions,
  userName,
  withAgent,
} from '../common-options.ts';
import { defaultConfigDir } from '../enrollment/own-address.ts';
import { parseJson } from '../http-api.ts';
import { Exit, exitFailed, exitUsage, type Io, stripControlChars } from '../terminal.ts';
import { hostForFiles } from '../validate/as-service.ts';

interface Options extends SharedOptions {
  readonly config?: readonly string[];
  readonly severity: Notification['severity'];
  readonly resolve?: boolean;
}

interface NotifySettings {
  readonly receivers?: readonly ReceiverConfig[];
  readonly templates?: Templates;
  readonly page_url?: string;
  readonly timezone?: string;
}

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
    .description('Send a sample to a receiver and show its answer.')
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
      '\nThe leader sends the sample to an applied receiver. For a receiver in files, this command sends the sample, without an agent and without the restrictions of the systemd service. Environment variables in the configuration are those of this command and, for its files, those of the systemd service. The exit code is 1 if the sample was not accepted.',
    )
    .action((name: string, options: Options) => test(name, options, io));
}

async function test(name: string, options: Options, io: Io): Promise<void> {
  const send =
    options.config === undefined && (await usesAppliedRules(options, io)) ? sendByLeader : sendFromFiles;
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

async function sendFromFiles(
  name: string,
  { config: paths = [defaultConfigDir], severity, resolve = false }: Options,
  io: Io,
): Promise<SampleResult[]> {
  const { receiver: config, settings, secrets } = await findReceiver(name, paths, io);
  const host = realReceiverHost(() => secrets);
  const { templates = {}, page_url, timezone } = settings;
  const sample = {
    id: randomUUID(),
    node: hostname(),
    by: userName(io),
    severity,
    resolve,
    templates,
    pageUrl: pageUrlOf(page_url),
    timezone,
  };
  return io.progress(`Sending to ${name}`, () =>
    sendSample(makeReceiver(config, host), config.type, sample, host.clock, new AbortController().signal),
  );
}

/**
 * Finds the notification receiver `name` in the configuration. Throws `Exit` if it does not exist, or if its
 * settings have errors or warnings.
 */
async function findReceiver(
  name: string,
  paths: readonly string[],
  io: Io,
): Promise<{ receiver: ReceiverConfig; settings: NotifySettings; secrets: readonly string[] }> {
  const { tree, problems } = await loadConfig(
    { paths, flags: {}, partial: true },
    await hostForFiles(paths, io),
  );
  const print = (problem: Problem) => io.printError(`${stripControlChars(formatProblem(problem))}\n`);
  const printAll = async (found: readonly Problem[]) => {
    for (const problem of found) await print(problem);
    if (found.length > 0) throw new Exit(exitFailed, 'nothing was sent');
  };
  const errors = problems.filter(
    ({ key, level, isRefused }) => level === 'error' && !isRefused && /^(notify|$)/.test(key),
  );
  // A warning about the same key often has the reason for an error, such as a variable that is not replaced.
  await printAll(problems.filter((each) => errors.some(({ key }) => key === each.key)));
  const settings = (plainAt(tree, ['notify']) ?? {}) as NotifySettings;
  const { receivers = [] } = settings;
  const index = receivers.findIndex((each) => each.name === name);
  const receiver = receivers[index];
  if (receiver === undefined) {
    const hint =
      receivers.length === 0
        ? 'there is none. Store receivers with `rollcall apply`, and test them without --config'
        : receiverHint(name, receivers);
    throw new Exit(exitUsage, `no receiver "${name}" in the configuration: ${hint}`);
  }
  // Even a warning about a key of this receiver, such as an unset environment variable, stops the test.
  // Warnings about other receivers do not matter.
  const own = `notify.receivers[${index}]`;
  await printAll(problems.filter(({ key }) => key.startsWith(`${own}.`)));
  // A receiver that no route names yet can be tested, so that warning is only printed.
  for (const problem of problems.filter(({ key }) => key === own)) await print(problem);
  return { receiver, settings, secrets: collectSecrets(tree) };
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
