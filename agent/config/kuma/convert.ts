/**
 * Converts the settings of Uptime Kuma to one file for `rollcall apply`. What is up in Kuma must not become
 * critical, and what is down must, unless the summary says otherwise.
 */

import { tryParseJson } from '../../../proto/parse/try-parse-json.ts';
import { definitionKinds } from '../../../proto/schema/constants.ts';
import { unroutedAdvice } from '../../../proto/schema/notify/audience.ts';
import { isTimezone } from '../../../proto/schema/notify/hours.ts';
import { toCompactYaml } from '../yaml-text.ts';
import { maintenanceCommands } from './maintenance.ts';
import { type ConvertedMonitor, convertMonitors } from './monitors.ts';
import { convertReceivers, nameReceivers } from './receivers.ts';
import type { Kuma } from './schema.ts';
import { statusPageOf } from './status-page.ts';
import { type Converted, type Keys, line, Unconvertible } from './values.ts';

/** The host on which the command runs. */
export interface ThisHost {
  readonly name: string;
  /** Used if Kuma has no time zone of its own. */
  readonly timezone: string;
  readonly nowWallMs: number;
}

const walAdvice = 'kuma.db without kuma.db-wal lacks the recent changes';

/**
 * Returns the file, and the lines of a summary, which the file repeats as comments. Throws `Unconvertible` if
 * Kuma has no monitors.
 */
export function convertKuma(kuma: Kuma, host: ThisHost): { text: string; summary: string[] } {
  if (kuma.monitor.length === 0) throw new Unconvertible(`has no monitors; ${walAdvice}`);
  const setting = (name: string) =>
    String(tryParseJson(kuma.setting.find(({ key }) => key === name)?.value ?? ''));
  const timezone = isTimezone(setting('serverTimezone')) ? setting('serverTimezone') : host.timezone;
  const allMonitors = convertMonitors(kuma, host.name);
  const allReceivers = convertReceivers(kuma);
  const monitors = allMonitors.filter(({ keys, isPaused }) => keys !== null && !isPaused);
  const paused = allMonitors.filter(({ keys, isPaused }) => keys !== null && isPaused);
  const receivers = allReceivers.filter(({ keys }) => keys !== null);
  const defaults = nameReceivers(kuma, [...monitors, ...paused], receivers);
  const pageNotes: string[] = [];
  const nodes = monitors.filter(({ kind }) => kind !== 'fleet_checks');
  const page = statusPageOf(kuma, nodes, setting('entryPage'), (text) => pageNotes.push(text));
  const leftOut = allMonitors.filter(({ keys }) => keys === null);
  const groupCount = kuma.monitor.length - allMonitors.length;
  const maintenance = maintenanceCommands(kuma, monitors, timezone, host.nowWallMs);
  const summary = [
    ...section('Monitors that are left out:', notesOf(leftOut)),
    ...section('Monitors that are converted, but need your attention:', notesOf(monitors)),
    ...section(
      'Paused monitors, which are comments in the file:',
      paused.map(({ title }) => `"${title}"`),
    ),
    ...section('Notifications that are left out:', notesOf(allReceivers.filter(({ keys }) => keys === null))),
    ...section('Notifications that are converted, but need your attention:', notesOf(receivers)),
    ...section('Status page:', pageNotes),
    ...section('Maintenance that is left out:', maintenance.leftOut),
    ...section(
      'Maintenance is not in the file. Run these commands after rollcall apply:',
      maintenance.commands,
    ),
    ...section('In general:', generalNotes(monitors, receivers.length > 0, defaults)),
    `Monitors: ${kuma.monitor.length} in Uptime Kuma, ${monitors.length} converted, ${leftOut.length} left out, ${paused.length} paused` +
      (groupCount === 0 ? '.' : `, and ${groupCount} of the type Group, now the label "group".`),
    `Notifications: ${receivers.length} of ${allReceivers.length} converted.`,
    `If this is a copy, compare the numbers with Kuma: ${walAdvice}.`,
  ];
  const notify = { timezone, receivers: receivers.map(({ keys }) => keys) };
  const blocks = [
    prefixed(
      '# ',
      ['Converted from Uptime Kuma. This file contains its passwords and tokens.', '', ...summary, ''].join(
        '\n',
      ),
    ),
    ...definitionKinds.map((kind) =>
      listText(
        kind,
        [...monitors, ...paused].filter((each) => each.kind === kind),
      ),
    ),
    receivers.length > 0 && toCompactYaml({ notify }),
    page && toCompactYaml({ status_page: { timezone, ...page } }),
  ];
  return { text: blocks.filter(Boolean).join('\n'), summary };
}

function section(heading: string, texts: readonly string[]): string[] {
  return texts.length === 0 ? [] : [heading, ...texts.map((text) => `  ${line(text, Infinity)}`), ''];
}

/** Returns each note once, after the names of all items that have it. */
function notesOf(items: readonly Converted[]): string[] {
  return [...new Set(items.flatMap(({ notes }) => notes))].map((note) => {
    const owners = items.filter(({ notes }) => notes.includes(note));
    return `${owners.map(({ title, name, keys }) => `"${title}"${keys ? ` (${name})` : ''}`).join(', ')}: ${note}`;
  });
}

/** Returns the differences that depend on the websites and hosts, and cannot be seen in the database. */
function generalNotes(
  monitors: readonly ConvertedMonitor[],
  hasReceivers: boolean,
  defaults: readonly string[],
): string[] {
  const checks = monitors.flatMap(({ keys }) => (keys!.checks ?? []) as Keys[]);
  const rows = monitors.map(({ withGroups }) => withGroups[0]);
  return [
    checks.some(({ http, tls }) => tls || /^https/i.test(String(http))) &&
      'If you have made Kuma trust your own certificate authority, add its certificate to the CA bundle of each host.',
    checks.some(({ http }) => http) &&
      'rollcall keeps no cookies between redirects, and reads only the first MiB of a page. If a website fails for that reason, check another URL of it.',
    rows.some(({ type, json_path }) => type === 'json-query' && json_path.includes('[0]')) &&
      'Kuma accepts [0] after a value that is not a list. If a check says that such a JSON path is missing, remove the [0].',
    rows.some((row) => row.domain_expiry_notification) &&
      'rollcall warns before a certificate expires, but not before a domain does. Turn on the reminders of your registrar.',
    hasReceivers &&
      `The receivers of a monitor also get its warnings, for example about a certificate. ${defaults.length > 0 ? `Failures of hosts, and of what you add later, go to ${defaults.join(', ')}. "Gets everything" in the form of a receiver changes that` : `Before you apply the file, choose who is notified of failed hosts, and of what you add later: ${unroutedAdvice}`}.`,
    rows.some((row) => row.description) &&
      'The description of a monitor becomes its notes, which are a part of its messages.',
    !hasReceivers && 'The file has no receiver, so nobody is notified. Add one on the web page.',
  ].filter((text) => text !== false);
}

function listText(kind: string, monitors: readonly ConvertedMonitor[]): string {
  if (monitors.length === 0) return '';
  const items = monitors.map(({ keys, notes, isPaused }) => {
    const comments = [...(isPaused ? ['Paused in Uptime Kuma.'] : []), ...notes];
    const start = comments.map((text) => `  # ${line(text, Infinity)}\n`).join('');
    return start + prefixed(isPaused ? '  # ' : '  ', toCompactYaml([keys]));
  });
  // `rollcall apply` refuses a key without items.
  return `${monitors.every(({ isPaused }) => isPaused) ? '# ' : ''}${kind}:\n${items.join('')}`;
}

/** Puts the prefix before each line of a text that ends with a line break. */
function prefixed(prefix: string, text: string): string {
  return text.replace(/[^\n]*\n/g, (each) => (each === '\n' ? prefix.trimEnd() : prefix) + each);
}
