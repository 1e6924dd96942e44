/** Writes the commands that plan Kuma's maintenance again, because a file for `rollcall apply` cannot hold it. */
import { addedSilencesMax } from '../../../proto/schema/constants.ts';
import { isTimezone } from '../../../proto/schema/notify/hours.ts';
import { silencesMax } from '../../../proto/schema/rpc/silences.ts';
import { quoted } from '../../../proto/text/shell-word.ts';
import { parseCron } from '../../../proto/time/cron.ts';
import { Calendar } from '../../../proto/time/period.ts';
import { type ConvertedMonitor, membersOf } from './monitors.ts';
import type { Kuma } from './schema.ts';
import { duration, line } from './values.ts';

type Maintenance = Kuma['maintenance'][number];

/**
 * Returns lines for a shell, for each maintenance that is active and has not ended at `nowWallMs`. `leftOut` has
 * sentences with Kuma's titles, which must stay out of a shell.
 */
export function maintenanceCommands(
  kuma: Kuma,
  monitors: readonly ConvertedMonitor[],
  serverTimezone: string,
  nowWallMs: number,
): { commands: string[]; leftOut: string[] } {
  const room = { silences: silencesMax };
  const leftOut: string[] = [];
  const commands = kuma.maintenance.flatMap((plan) => {
    if (!plan.active) return [];
    const links = kuma.monitor_maintenance.filter(({ maintenance_id }) => maintenance_id === plan.id);
    const members = new Set(links.flatMap(({ monitor_id }) => membersOf(monitor_id, monitors)));
    const timezone = plan.timezone !== '' && isTimezone(plan.timezone) ? plan.timezone : serverTimezone;
    return commandsOf({ ...plan, timezone }, [...members], nowWallMs, room, leftOut);
  });
  return { commands, leftOut };
}

function commandsOf(
  plan: Maintenance,
  members: readonly ConvertedMonitor[],
  nowWallMs: number,
  room: { silences: number },
  leftOut: string[],
): string[] {
  const { strategy, timezone } = plan;
  const title = line(plan.title) || 'Maintenance';
  const command = (...words: string[]) => ['rollcall', ...words, '--reason', title].map(quoted).join(' ');
  const byHand = (names: string[]) => {
    if (names.length > 0)
      leftOut.push(`"${title}" for ${names.join(', ')}. Plan it with: rollcall silence add`);
    return [];
  };
  const nodes = members.filter(({ kind }) => kind !== 'fleet_checks').map(({ name }) => name);
  const checks = members.filter(({ kind }) => kind === 'fleet_checks').map(({ name }) => name);
  if (strategy === 'manual')
    return [...nodes.map((node) => command('maint', '--enable', '--node', node)), ...byHand(checks)];

  const calendar = new Calendar(timezone);
  const startWallMs = Math.max(calendar.parse(plan.start_date, 0) ?? 0, nowWallMs);
  const endWallMs = calendar.parse(plan.end_date, 0);
  if (endWallMs !== null && endWallMs <= startWallMs) return [];
  // The first betas of Kuma 2 have the time of a daily maintenance only in `start_time`.
  const [, hour, minute] = /^(\d+):(\d+)/.exec(plan.start_time) ?? [];
  const isDaily = strategy === 'recurring-interval' && plan.cron === '* * * * *' && hour !== undefined;
  const cron = isDaily ? `${Number(minute)} ${Number(hour)} * * *` : plan.cron.replace(/\s+/g, ' ');
  const skipsDays = strategy === 'recurring-interval' && plan.interval_day > 1;
  const when = startWallMs > nowWallMs ? ['--start', timeText(startWallMs)] : [];
  if (strategy === 'single' && endWallMs !== null)
    when.push('--for', duration(Math.ceil((endWallMs - startWallMs) / 1_000)));
  else if (skipsDays || plan.duration <= 0 || !parseCron(cron, timezone).ok)
    return byHand([...nodes, ...checks]);
  else {
    when.push('--cron', cron, '--timezone', timezone, '--for', duration(plan.duration));
    if (endWallMs !== null) when.push('--end', timeText(endWallMs));
  }
  if (members.length > room.silences) {
    leftOut.push(
      `"${title}", because the servers store at most ${silencesMax} silences, one for each monitor. Plan it with a pattern: rollcall silence add --node 'web-*'`,
    );
    return [];
  }
  room.silences -= members.length;
  const silence = (option: string, names: string[], ...more: string[]) =>
    Array.from({ length: Math.ceil(names.length / addedSilencesMax) }, (_, at) => {
      const some = names.slice(at * addedSilencesMax, (at + 1) * addedSilencesMax);
      return command('silence', 'add', ...more, ...some.flatMap((name) => [option, name]), ...when);
    });
  return [...silence('--node', nodes, '--maintenance'), ...silence('--check', checks)];
}

function timeText(wallMs: number): string {
  return new Date(wallMs).toISOString().replace('.000', '');
}
