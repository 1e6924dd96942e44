/** `rollcall reload`: reloads the configuration and prints what changed. */
import { Command } from 'commander';
import type { ConfigDifference } from '../../config/reload/config-diff.ts';
import { apiOf, printJson, type SharedOptions, withAgent } from '../common-options.ts';
import { type Api, HttpError, parseJson } from '../http-api.ts';
import { Exit, exitFailed, type Io, stripControlChars } from '../terminal.ts';

export function command(io: Io): Command {
  return withAgent(new Command()).action(async (options: SharedOptions) => {
    const api = apiOf(options, io, 'recovery');
    const body = await requestReload(api, io);
    // Consul returns an empty body.
    const difference: ConfigDifference =
      body === '' ? { items: [], live: [], restart: [] } : parseJson(body, api.base);
    if (options.format === 'json') return printJson(io, difference);
    for (const warning of difference.warnings ?? []) await io.printError(`${stripControlChars(warning)}\n`);
    await io.print(body === '' ? 'Reloaded.\n' : formatDifference(difference));
  });
}

/**
 * Asks the agent to reload, and returns its response. If the configuration has several errors, prints each on
 * its own line.
 */
async function requestReload(api: Api, io: Io): Promise<string> {
  try {
    return await api.put('/v1/agent/reload');
  } catch (error) {
    if (!(error instanceof HttpError) || error.lines.length === 1) throw error;
    for (const line of error.lines) await io.printError(`${line}\n`);
    throw new Exit(exitFailed, 'the configuration has errors and was not reloaded');
  }
}

const signs = { added: '+', changed: '~', removed: '-' } as const;

/**
 * Formats the result of a reload, with one line per changed service or check. The text ends with a newline.
 */
export function formatDifference(difference: ConfigDifference): string {
  const { items, live, restart } = difference;
  const lines = items.map(
    ({ item, id, change }) => `${signs[change]} ${item} ${stripControlChars(id)} ${change}`,
  );
  if (live.length > 0) lines.push(`Changed now: ${live.join(', ')}.`);
  if (restart.length > 0) lines.push(`Needs a restart: ${restart.join(', ')}.`);
  return `${lines.length === 0 ? 'Reloaded without changes.' : lines.join('\n')}\n`;
}
