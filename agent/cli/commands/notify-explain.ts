/** `rollcall notify explain NODE[/CHECK]`: who would be notified of a problem, and when. */

import { Command } from 'commander';
import type { Explanation } from '../../../proto/schema/api/notify.ts';
import { durationText } from '../../../proto/time/duration.ts';
import { apiOf, printJson, type SharedOptions, withAgent } from '../common-options.ts';
import { findTargets } from '../names.ts';
import { formatTable } from '../output/table.ts';
import { type Display, type Io, stripControlChars } from '../terminal.ts';

export function explainCommand(io: Io): Command {
  return withAgent(new Command('explain'))
    .description('Show who would be notified of a problem, and when.')
    .argument('<name>', 'NODE, NODE/CHECK or NODE/SERVICE')
    .action(async (name: string, options: SharedOptions) => {
      const api = apiOf(options, io);
      const found: Explanation[] = [];
      for (const { Node, CheckID } of await findTargets(api, name))
        found.push(await api.json('/v1/notify/explain', { node: Node, check: CheckID }));
      if (options.format === 'json') return printJson(io, found);
      await io.print(found.map((each) => formatExplanation(each, io.display)).join('\n'));
    });
}

function formatExplanation(found: Explanation, display: Display): string {
  const { Node, Check, Receivers, DefaultRoutes, Suppressed } = found;
  const rows = Receivers.map((each) => [
    each.Severity,
    each.Receiver,
    each.Default ?? (DefaultRoutes ? 'default' : `routes[${each.Route}]`),
    each.RepeatMs === null ? 'never' : durationText(each.RepeatMs, 'exact'),
    whenText(each),
  ]);
  const condition = `If ${Check === '' ? `node ${Node}` : `${Node}/${Check}`} fails`;
  const lines =
    Suppressed === ''
      ? [`${condition}:`]
      : [
          `${condition} now, nobody is notified.`,
          `Held back now: ${Suppressed}`,
          '',
          'After that has ended:',
        ];
  const heading = lines.map((line) => stripControlChars(line)).join('\n');
  // Ignore the terminal's width, so that the last column is never cut off.
  const options = { display: { ...display, columns: Number.POSITIVE_INFINITY } };
  const table =
    rows.length === 0 ? '' : formatTable(['Status', 'Receiver', 'Route', 'Repeat', 'When'], rows, options);
  return `${heading}\n${table}${notesOf(found)
    .map((note) => `${stripControlChars(note)}\n`)
    .join('')}`;
}

function whenText({ AfterMs, Escalation, Group, Active }: Explanation['Receivers'][number]): string {
  return [
    AfterMs === 0 ? 'at once' : `after ${durationText(AfterMs, 'exact')}`,
    Escalation && 'unless acknowledged',
    Group !== null && (Group.length === 0 ? 'in one group' : `grouped by ${Group.join(' and ')}`),
    !Active && 'at other hours (not now)',
  ]
    .filter(Boolean)
    .join(', ');
}

function notesOf({
  Check,
  Configured,
  Receivers,
  ServiceReceivers,
  DefaultRoutes,
  StartPeriodMs,
}: Explanation): string[] {
  if (!Configured) return ['Nobody is notified: write `notify` into a file, and run `rollcall apply FILE`.'];
  const reason = DefaultRoutes ? 'no default route sends it to a receiver' : 'no route matches now';
  const notes = (Check === '' ? ['critical'] : ['critical', 'warning'])
    .filter((severity) => !Receivers.some(({ Severity, Active }) => Severity === severity && Active))
    .map((severity) => `Nobody is notified of the status ${severity}: ${reason}.`);
  const others = ServiceReceivers.filter(
    (name) =>
      !Receivers.some(
        ({ Receiver, Severity, Active }) => Receiver === name && Severity === 'critical' && Active,
      ),
  );
  if (others.length > 0) notes.push(`Notified if a service then has too few instances: ${others.join(', ')}`);
  if (StartPeriodMs > 0)
    notes.push(
      `After a registration or reboot, it has ${durationText(StartPeriodMs, 'exact')} to pass (start_period).`,
    );
  return notes;
}
