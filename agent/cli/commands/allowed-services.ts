/** `rollcall allowed-services …`: shows and changes which services each enrolled client host may register. */
import { Command } from 'commander';
import { servicesText } from '../../../proto/parse/service-pattern.ts';
import type { ApiChangedHost } from '../../../proto/schema/api/allowed-services.ts';
import { joinNames } from '../../../proto/wording/join-names.ts';
import { apiOf, printJson, type SharedOptions, withAgent } from '../common-options.ts';
import { collectServices } from '../enrollment/service-patterns.ts';
import { parseJson, pathSegment } from '../http-api.ts';
import { printTable } from '../output/table.ts';
import { type Io, stripControlChars } from '../terminal.ts';

export function command(io: Io): Command {
  const allowed = new Command();
  withAgent(allowed.command('list'))
    .description('List the enrolled client hosts with the services that they may register.')
    .action((options: SharedOptions) => list(options, io));
  withAgent(allowed.command('set'))
    .description('Replace the list of a host. Its other services leave the catalog and DNS at once.')
    .argument('<node>', 'an enrolled client host')
    .argument(
      '<service...>',
      "names or patterns, such as 'web-*' or '!db'; '*' allows all, and '!*' none",
      collectServices('shop blog'),
    )
    .action((node: string, services: string[], options: SharedOptions) => set(node, services, options, io));
  return allowed;
}

async function list(options: SharedOptions, io: Io): Promise<void> {
  const hosts = await apiOf(options, io).json('/v1/enrollment/services');
  if (options.format === 'json') return printJson(io, hosts);
  if (hosts.length === 0) return io.print('There are no enrolled client hosts.\n');
  await printTable(
    io,
    ['Node', 'Services'],
    hosts.map(({ Node, Services }) => [Node, servicesText(Services)]),
  );
}

async function set(node: string, service: string[], options: SharedOptions, io: Io): Promise<void> {
  const api = apiOf(options, io);
  const answer = await api.put(`/v1/enrollment/services/${pathSegment(node)}`, { service });
  const host = parseJson<ApiChangedHost>(answer, api.base);
  if (options.format === 'json') return printJson(io, host);
  await io.print(`${host.Node} may register: ${servicesText(host.Services)}\n`);
  if (host.Removed.length > 0)
    await io.print(`Removed its instances of: ${stripControlChars(joinNames(host.Removed))}\n`);
}
