/** Sends the sample of `rollcall notify test` to a receiver in files. It loads much code, which other commands need not wait for. */
import { randomUUID } from 'node:crypto';
import { hostname } from 'node:os';
import type { SampleResult } from '../../../proto/schema/api/notify.ts';
import { pageUrlOf } from '../../../proto/schema/notify/config-of.ts';
import type { ReceiverConfig } from '../../../proto/schema/notify/receivers.ts';
import { makeReceiver } from '../../../server/notify/deliver/receivers/index.ts';
import { receiverHint, sendSample } from '../../../server/notify/deliver/sample.ts';
import type { Notification } from '../../../server/notify/notification.ts';
import type { Templates } from '../../../server/notify/word/templates.ts';
import { loadConfig } from '../../config/load.ts';
import { formatProblem, type Problem } from '../../config/problems.ts';
import { collectSecrets } from '../../config/sources/env-and-file-refs.ts';
import { plainAt } from '../../config/sources/source-tree.ts';
import { realReceiverHost } from '../../run/daemon/receiver-host.ts';
import { type SharedOptions, userName } from '../common-options.ts';
import { defaultConfigDir } from '../enrollment/own-address.ts';
import { Exit, exitFailed, exitUsage, type Io, stripControlChars } from '../terminal.ts';
import { hostForFiles } from '../validate/as-service.ts';

export interface SampleOptions extends SharedOptions {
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

export async function sendFromFiles(
  name: string,
  { config: paths = [defaultConfigDir], severity, resolve = false }: SampleOptions,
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
