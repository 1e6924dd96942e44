/**
 * `rollcall notify test RECEIVER`: sends a sample notification to a receiver from the configuration files, without an
 * agent.
 */
import { randomUUID } from 'node:crypto';
import { hostname } from 'node:os';
import { Command, Option } from 'commander';
import type { ReceiverConfig } from '../../../proto/schema/notify/receivers.ts';
import { suggest } from '../../../proto/text/suggest.ts';
import type { DeliveryResult, Notification } from '../../../server/notify/notification.ts';
import { makeReceiver } from '../../../server/notify/receivers/index.ts';
import {
  type Content,
  renderText,
  renderTitle,
  type Templates,
} from '../../../server/notify/text/templates.ts';
import { loadConfig } from '../../config/load.ts';
import { formatProblem, type Problem } from '../../config/problems.ts';
import { collectSecrets } from '../../config/sources/env-and-file-refs.ts';
import { toPlain, valueAt } from '../../config/sources/source-tree.ts';
import { realReceiverHost } from '../../daemon/receiver-host.ts';
import { collect, printJson, type SharedOptions, userName, withFormat } from '../common-options.ts';
import { defaultConfigDir } from '../enrollment/local-tokens.ts';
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
}

/**
 * Receiver types that accept a message before they know whether they can deliver it, each with an explanation for the
 * user.
 */
const laterFailures: Partial<Record<ReceiverConfig['type'], string>> = {
  email: 'a mail server can accept a mail and bounce it later, as Exim does without a smarthost',
  teams: 'a workflow accepts a request before it runs, and shows errors only in its run history',
};

export function testCommand(io: Io): Command {
  return withFormat(new Command('test'))
    .description('Send a sample to a receiver and show its answer.')
    .argument('<receiver>', 'name of the receiver')
    .option(
      '-c, --config <path>',
      `configuration file or directory of a server; repeatable (default: ${defaultConfigDir})`,
      collect,
    )
    .addHelpText(
      'after',
      '\nThe sample is sent by this command, without the restrictions of the systemd service.',
    )
    .addOption(
      new Option('--severity <severity>', 'severity of the sample')
        .choices(['critical', 'warning', 'info'])
        .default('warning'),
    )
    .option('--resolve', 'also send that the problem is over')
    .addHelpText(
      'after',
      '\nNeeds no running agent. Environment variables in the configuration are those of this command and, for its files, those of the systemd service. The exit code is 1 if the sample was not accepted.',
    )
    .action((name: string, options: Options) => test(name, options, io));
}

async function test(name: string, options: Options, io: Io): Promise<void> {
  const {
    receiver: config,
    settings,
    secrets,
  } = await findReceiver(name, options.config ?? [defaultConfigDir], io);
  const receiver = makeReceiver(
    config,
    realReceiverHost(() => secrets),
  );
  const first = sample(name, settings, options.severity, io);
  await send(first);
  if (options.resolve) await send(resolvedSample(first, settings.templates ?? {}));

  async function send(notification: Notification): Promise<void> {
    const result = await io.progress(`Sending to ${name}`, () =>
      receiver.send(notification, new AbortController().signal),
    );
    await report(config, notification, result, options, io);
    if (result.kind !== 'delivered') throw new Exit(exitFailed);
  }
}

/**
 * Finds the notification receiver `name` in the configuration. Throws `Exit` if it does not exist, or if its settings
 * have errors or warnings.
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
  const errors = problems.filter(({ key, level }) => level === 'error' && /^(notify|$)/.test(key));
  // A warning about the same key often has the reason for an error, such as a variable that is not replaced.
  await printAll(problems.filter((each) => errors.some(({ key }) => key === each.key)));
  const found = valueAt(tree, ['notify']);
  const settings = (found === undefined ? {} : toPlain(found)) as NotifySettings;
  const { receivers = [] } = settings;
  const index = receivers.findIndex((each) => each.name === name);
  const receiver = receivers[index];
  if (receiver === undefined) {
    const names = receivers.map((each) => each.name);
    const near = suggest(name, names);
    const hint = near === undefined ? `there is ${names.join(', ') || 'none'}` : `did you mean "${near}"?`;
    throw new Exit(exitUsage, `no receiver "${name}" in the configuration: ${hint}`);
  }
  // Even a warning about a key of this receiver, such as an unset environment variable, stops the test. Warnings about
  // other receivers do not matter.
  const own = `notify.receivers[${index}]`;
  await printAll(problems.filter(({ key }) => key.startsWith(`${own}.`)));
  // A receiver that no route names yet can be tested, so that warning is only printed.
  for (const problem of problems.filter(({ key }) => key === own)) await print(problem);
  return { receiver, settings, secrets: collectSecrets(tree) };
}

function sample(
  receiver: string,
  { templates = {}, page_url: pageUrl = '' }: NotifySettings,
  severity: Notification['severity'],
  io: Io,
): Notification {
  const nowWallMs = Date.now();
  const incident = `test-${randomUUID()}`;
  const content = {
    receiver,
    incident,
    number: 1,
    kind: 'test',
    severity,
    alerts: [
      {
        node: hostname(),
        service: '',
        check: 'notify-test',
        name: 'Sample',
        status: severity === 'info' ? 'passing' : severity,
        output: `${userName(io)} has sent this with \`rollcall notify test ${receiver}\`. Nothing is wrong.`,
        sinceWallMs: nowWallMs,
        resolvedWallMs: null,
        labels: {},
        offset: 0,
      },
    ],
    total: 1,
    url: pageUrl,
    ackUrl: '',
  } as const;
  return withTexts(content, templates, nowWallMs);
}

function withTexts(content: Content, templates: Templates, atWallMs: number): Notification {
  return {
    ...content,
    key: `test/${content.receiver}/${content.incident}/${content.number}`,
    title: renderTitle(content, templates, atWallMs),
    text: renderText(content, templates, atWallMs),
  };
}

function resolvedSample(
  { title: _, text: __, key: ___, ...before }: Notification,
  templates: Templates,
): Notification {
  const nowWallMs = Date.now();
  const alerts = before.alerts.map((alert) => ({ ...alert, status: 'passing', resolvedWallMs: nowWallMs }));
  return withTexts({ ...before, number: 2, kind: 'resolved', alerts }, templates, nowWallMs);
}

async function report(
  { name, type }: ReceiverConfig,
  { title }: Notification,
  result: DeliveryResult,
  { format }: Options,
  io: Io,
): Promise<void> {
  const isDelivered = result.kind === 'delivered';
  const answer = stripControlChars(isDelivered ? result.detail : result.reason);
  if (format === 'json')
    return printJson(io, {
      Receiver: name,
      Type: type,
      Title: title,
      Delivered: isDelivered,
      Answer: answer,
    });
  const outcome = isDelivered ? 'accepted' : 'did not accept';
  await io.print(`${name} (${type}) ${outcome} "${stripControlChars(title)}": ${answer}\n`);
  if (isDelivered && type in laterFailures)
    await io.printError(`Check that it has arrived: ${laterFailures[type]}.\n`);
}
