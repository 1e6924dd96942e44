/** `rollcall notify`: delivered and failed notifications. */

import { Command } from 'commander';
import type { ApiNotification, Retried } from '../../../proto/schema/api/notify.ts';
import { durationText } from '../../../proto/time/duration.ts';
import { apiOf, printJson, type SharedOptions, withAgent } from '../common-options.ts';
import { timeOrAge } from '../output/age.ts';
import { firstLine, formatTable } from '../output/table.ts';
import { type Io, isTerminal, stripControlChars } from '../terminal.ts';
import { type WatchOptions, watch, withWatch } from '../watch.ts';
import { explainCommand } from './notify-explain.ts';
import { testCommand } from './notify-test.ts';

interface FailedOptions extends SharedOptions {
  readonly retry?: boolean;
}

export function command(io: Io): Command {
  const notify = new Command();
  withWatch(withAgent(notify.command('status')))
    .description('Show the receivers and the last notifications.')
    .action((options: SharedOptions & WatchOptions) =>
      watch(options, io, (screen) => status(options, screen)),
    );
  withAgent(notify.command('failed'))
    .description('List notifications that could not be delivered.')
    .option('--retry', 'send them again')
    .action((options: FailedOptions) => failed(options, io));
  notify.addCommand(explainCommand(io));
  notify.addCommand(testCommand(io));
  return notify;
}

const shownMax = 10;

async function status(options: SharedOptions, io: Io): Promise<void> {
  const found = await apiOf(options, io).json('/v1/notify/status');
  if (options.format === 'json') return printJson(io, found);
  for (const warning of [...found.Warnings, ...(found.Unnotified ?? []), found.HeartbeatError].filter(
    Boolean,
  ))
    await io.print(`${stripControlChars(warning)}\n\n`);
  if (!found.Configured) {
    await io.print(
      'The leader has no receivers: write `notify` into a file, and run `rollcall apply FILE`.\n',
    );
    return;
  }
  const rows = found.Receivers.map((each) => [
    each.Name,
    each.Reachable ? 'yes' : 'NO',
    `${each.Waiting}${each.OldestWaiting === '' ? '' : ` (${age(each.OldestWaiting)})`}`,
    String(each.OpenIncidents),
    String(each.Delivered),
    String(each.Undelivered ?? each.Failed),
    firstLine(each.LastError) || '-',
  ]);
  const header = ['Receiver', 'Reachable', 'Waiting', 'Open', 'Delivered', 'Failed', 'Last error'];
  await io.print(formatTable(header, rows, { display: io.display, optional: ['Delivered'] }));
  // On a terminal the table cuts off the end of an error, which names the cause, so print each error in full.
  for (const { Name, LastError } of isTerminal(io.display) ? found.Receivers : []) {
    if (LastError !== '') await io.print(`\n${stripControlChars(`${Name}: ${LastError}`)}\n`);
  }
  if (found.Lag > 0) await io.print(`\nEvents that are not processed yet: ${found.Lag}\n`);
  if (found.Recent.length > 0) await io.print(`\n${resultTable(found.Recent.slice(0, shownMax), io)}`);
}

async function failed({ retry, ...options }: FailedOptions, io: Io): Promise<void> {
  const api = apiOf(options, io);
  if (retry) {
    const { Count } = JSON.parse(await api.put('/v1/notify/retry')) as Retried;
    if (options.format === 'json') return printJson(io, { Count });
    await io.print(`Sending ${Count} notifications again: see \`rollcall notify status\`.\n`);
    return;
  }
  const found = await api.json('/v1/notify/failed');
  if (options.format === 'json') return printJson(io, found);
  await io.print(found.length === 0 ? 'No notification has failed.\n' : resultTable(found, io));
}

function resultTable(results: readonly ApiNotification[], { display }: Io): string {
  const rows = results.map(({ Time, Receiver, Kind, Title, Result, Detail }) => [
    timeOrAge(Time, display),
    Receiver,
    Kind,
    firstLine(Title, 60),
    Result === 'delivered' ? Result : `${Result}: ${firstLine(Detail)}`,
  ]);
  return formatTable(['Time', 'Receiver', 'Kind', 'Title', 'Result'], rows, { display, optional: ['Kind'] });
}

function age(time: string): string {
  return durationText(Date.now() - Date.parse(time));
}
