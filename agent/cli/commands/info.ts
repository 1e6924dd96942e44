/** `rollcall info`: the state of an agent, its server connection, journal, gossip and Raft. */

import { Command } from 'commander';
import { apiOf, printJson, type SharedOptions, withAgent } from '../common-options.ts';
import { type Io, stripControlChars } from '../terminal.ts';
import { type WatchOptions, watch, withWatch } from '../watch.ts';

export function command(io: Io): Command {
  return withWatch(withAgent(new Command())).action((options: SharedOptions & WatchOptions) =>
    watch(options, io, async (screen) => {
      const info = await apiOf(options, screen).json('/v1/agent/info');
      await (options.format === 'json' ? printJson(screen, info) : screen.print(formatFacts(info)));
    }),
  );
}

/** One line per value, such as `Name: web-1`; nested objects are indented. Ends with a newline. */
export function formatFacts(facts: Readonly<Record<string, unknown>>): string {
  return `${lines(facts, '').join('\n')}\n`;
}

function lines(facts: Readonly<Record<string, unknown>>, indent: string): string[] {
  return Object.entries(facts).flatMap(([name, value]) => {
    const label = `${indent}${spaced(name)}:`;
    if (Array.isArray(value)) {
      if (value.length === 0) return [`${label} none`];
      return [label, ...value.map((item) => `${indent}  - ${oneLine(item)}`)];
    }
    if (typeof value === 'object' && value !== null) {
      const inner = lines(value as Record<string, unknown>, `${indent}  `);
      return inner.length === 0 ? [`${label} none`] : [label, ...inner];
    }
    return [`${label} ${oneLine(value)}`];
  });
}

function oneLine(value: unknown): string {
  if (value === null || value === undefined || value === '') return '-';
  if (typeof value === 'boolean') return value ? 'yes' : 'no';
  if (typeof value !== 'object') return stripControlChars(String(value));
  const parts = Object.entries(value).map(([name, inner]) => `${spaced(name)} ${oneLine(inner)}`);
  return parts.join(', ');
}

/** Converts a key to a label: `JournalLength` becomes `Journal length`. */
function spaced(name: string): string {
  const words = name.replaceAll(/([a-z0-9])([A-Z])/g, '$1 $2').replaceAll('_', ' ');
  const rest = words.slice(1).replaceAll(/\b[A-Z](?=[a-z])/g, (letter) => letter.toLowerCase());
  return stripControlChars(words.slice(0, 1) + rest);
}
