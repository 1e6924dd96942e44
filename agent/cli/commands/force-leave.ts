/** `rollcall force-leave NODE`: retires a failed or stopped node, sets it to "left", and with `--prune` removes it. */
import { Command } from 'commander';
import { apiOf, printJson, type SharedOptions, withAgent } from '../common-options.ts';
import { pathSegment } from '../http-api.ts';
import { anyEquals, memberNames, unknownName } from '../names.ts';
import { type Io, stripControlChars } from '../terminal.ts';

const statusAlive = 1;
const statusLeaving = 2;

interface Options extends SharedOptions {
  readonly prune?: boolean;
}

export function command(io: Io): Command {
  return withAgent(new Command())
    .argument('<node>', 'name of the member')
    .option('--prune', 'remove the member from the member list')
    .action(async (node: string, options: Options) => {
      const query = options.prune ? { prune: '' } : {};
      const api = apiOf(options, io);
      await api.put(`/v1/agent/force-leave/${pathSegment(node)}`, query).catch(async (error) => {
        const names = await memberNames(api);
        throw names === undefined || names.includes(node) ? error : unknownName('node', node, names);
      });
      if (options.format === 'json') return printJson(io, { Node: node, Pruned: options.prune === true });
      const members = await api.json('/v1/agent/members', { filter: anyEquals(['Name'], node) });
      const status = members?.find(({ Name }) => Name === node)?.Status;
      const isAlive = status === statusAlive || status === statusLeaving;
      const gone = options.prune ? 'was removed' : 'has left';
      const outcome = isAlive ? 'is alive and was not changed: force-leave is for failed members' : gone;
      await io.print(`${stripControlChars(node)} ${outcome}.\n`);
    });
}
