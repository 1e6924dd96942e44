/** `rollcall maint`: turns maintenance mode on or off, or lists what is in maintenance. */

import { Command, Option } from 'commander';
import { nodeMaintenance, serviceMaintenancePrefix } from '../../../proto/schema/constants.ts';
import type { ApiLocalService } from '../../http/consul/row-schemas.ts';
import { apiOf, printJson, type SharedOptions, withAgent } from '../common-options.ts';
import { type Api, pathSegment } from '../http-api.ts';
import { list, requireNode, unknownName } from '../names.ts';
import { printTable } from '../output/table.ts';
import { Exit, exitUsage, type Io } from '../terminal.ts';

interface Options extends SharedOptions {
  readonly enable?: boolean;
  readonly disable?: boolean;
  readonly node?: string;
  readonly service?: string;
  readonly reason?: string;
}

export function command(io: Io): Command {
  return withAgent(new Command())
    .addOption(new Option('--enable', 'enable maintenance mode').conflicts('disable'))
    .option('--disable', 'disable maintenance mode')
    .option('--node <name>', 'another node, a target or a cron job; without it the node of the agent')
    .option('--service <id>', 'id or name of a service; without it the whole node')
    .addOption(new Option('--reason <text>', 'reason, shown to other operators').conflicts('disable'))
    .action(async (options: Options) => {
      if (options.enable || options.disable) return set(options, io);
      if ((options.node ?? options.service ?? options.reason) !== undefined) {
        throw new Exit(exitUsage, '--node, --service and --reason need --enable or --disable');
      }
      return show(options, io);
    });
}

async function set(options: Options, io: Io): Promise<void> {
  const enable = options.enable === true;
  const api = apiOf(options, io);
  const { node, service } = options;
  const query = { enable: String(enable), reason: options.reason };
  if (node !== undefined) {
    await requireNode(api, node);
    await api.put(`/v1/health/maintenance/${pathSegment(node)}`, { ...query, service });
  } else if (service === undefined) await api.put('/v1/agent/maintenance', query);
  else {
    for (const id of await serviceIds(api, service))
      await api.put(`/v1/agent/service/maintenance/${pathSegment(id)}`, query);
  }
  const what = service === undefined ? ['node', node ?? []].flat().join(' ') : `service ${service}`;
  if (options.format === 'json') {
    return printJson(io, { Service: options.service ?? '', Maintenance: enable });
  }
  await io.print(`Maintenance mode of the ${what} is ${enable ? 'on' : 'off'}.\n`);
}

/** Resolves `--service` to service ids. A service name selects all its instances on this agent. */
async function serviceIds(api: Api, name: string): Promise<string[]> {
  const services = (await list<ApiLocalService>(api, '/v1/agent/services')) ?? [];
  if (services.length === 0 || services.some(({ ID }) => ID === name)) return [name];
  const ids = services.filter(({ Service }) => Service === name).map(({ ID }) => ID);
  if (ids.length > 0) return ids;
  throw unknownName(
    'service',
    name,
    services.flatMap(({ ID, Service }) => [ID, Service]),
  );
}

async function show(options: Options, io: Io): Promise<void> {
  const checks = Object.values(await apiOf(options, io).json('/v1/agent/checks'));
  const found = checks.flatMap(({ CheckID, Node, Notes }) => {
    if (CheckID === nodeMaintenance) return [{ Node, Service: '', Reason: Notes }];
    if (!CheckID.startsWith(serviceMaintenancePrefix)) return [];
    return [{ Node, Service: CheckID.slice(serviceMaintenancePrefix.length), Reason: Notes }];
  });
  if (options.format === 'json') return printJson(io, found);
  if (found.length === 0) return io.print('Maintenance mode is off for this node and its services.\n');
  await printTable(
    io,
    ['Node', 'Service', 'Reason'],
    found.map((row) => [row.Node, row.Service, row.Reason]),
  );
}
