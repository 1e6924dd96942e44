/**
 * `rollcall targets [NAME]`: shows the status of each target (a node without an agent, which other agents
 * check), and the result of each checking agent.
 */
import { Command } from 'commander';
import type { ApiTarget } from '../../../proto/schema/api/applied.ts';
import { causeOf } from '../../../proto/wording/check-output.ts';
import { apiOf, printJson, type SharedOptions, withAgent } from '../common-options.ts';
import { HttpError, parseJson, pathSegment } from '../http-api.ts';
import { notOfKind, onlyOfSite } from '../listed-nodes.ts';
import { printTable } from '../output/table.ts';
import type { Io } from '../terminal.ts';
import { type WatchOptions, watch, withWatch } from '../watch.ts';

export function command(io: Io): Command {
  return withWatch(withAgent(new Command()))
    .argument('[name]', 'one website or device, with the output that each agent got')
    .option('--site <name>', 'list only those that belong to this site')
    .action((name: string | undefined, options: SharedOptions & WatchOptions) =>
      watch(options, io, (screen) =>
        name === undefined ? list(options, screen) : show(name, options, screen),
      ),
    );
}

async function list(options: SharedOptions & { site?: string }, io: Io): Promise<void> {
  const api = apiOf(options, io);
  const all = parseJson<ApiTarget[]>(await api.get('/v1/targets'), api.base);
  const targets = await onlyOfSite(api, all, options.site);
  if (options.format === 'json') return printJson(io, targets);
  if (targets.length === 0 && all.length > 0) return io.print('This site has no websites or devices.\n');
  if (targets.length === 0)
    return io.print(
      'There are no websites or devices. Define them under `targets` in a file for `rollcall apply`.\n',
    );
  const rows = targets.flatMap(({ Name, Paused, Checks }) =>
    Checks.map(({ CheckID, Status, Agents }) => {
      // List the agents that disagree with the majority first, because the column may be cut off.
      const differing = Agents.filter((agent) => agent.Status !== Status).map(
        (agent) => `${agent.Node} (${agent.Status})`,
      );
      const agreeing = Agents.filter((agent) => agent.Status === Status).map(({ Node }) => Node);
      return [
        Name,
        CheckID,
        Paused ? `paused (${Status})` : Status,
        [...differing, ...agreeing].join(', ') || '(none)',
      ];
    }),
  );
  await printTable(io, ['Website or device', 'Check', 'Status', 'Agents'], rows);
}

async function show(name: string, options: SharedOptions, io: Io): Promise<void> {
  const api = apiOf(options, io);
  const body = await api.get(`/v1/targets/${pathSegment(name)}`).catch(async (error: unknown) => {
    throw error instanceof HttpError && error.status === 404 ? await notOfKind(api, 'target', name) : error;
  });
  const target = parseJson<ApiTarget>(body, api.base);
  if (options.format === 'json') return printJson(io, target);
  const rows = target.Checks.flatMap(({ CheckID, Status, Agents }) => [
    [CheckID, '(majority)', Status, Agents.length === 0 ? 'No agent checks it.' : ''],
    ...Agents.map((agent) => [CheckID, agent.Node, agent.Status, causeOf(agent.Output)]),
  ]);
  await printTable(io, ['Check', 'Agent', 'Status', 'Output'], rows);
}
