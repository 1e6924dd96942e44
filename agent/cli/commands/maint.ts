/** `rollcall maint`: turns maintenance mode on or off, runs a command in it, or lists what is in maintenance. */

import { Command, Option } from 'commander';
import { tokenOptionsFor } from '../../../proto/acl/refusal-advice.ts';
import { isMaintenanceId } from '../../../proto/schema/built-in-checks.ts';
import type { OwnCheck } from '../../../proto/schema/catalog.ts';
import { nodeMaintenance, serviceMaintenancePrefix } from '../../../proto/schema/constants.ts';
import { durationText, formatDuration } from '../../../proto/time/duration.ts';
import { isoTime } from '../../../proto/time/iso-time.ts';
import type { ApiLocalService } from '../../api/http/consul/row-schemas.ts';
import type { ApiMaintenance } from '../../api/http/ui/node-actions-schemas.ts';
import { apiOf, durationMs, printJson, type SharedOptions, withAgent } from '../common-options.ts';
import { type Api, pathSegment } from '../http-api.ts';
import { readSiteNodes } from '../listed-nodes.ts';
import { type MaintCommandOptions, runMaintCommand } from '../maintenance/maint-command.ts';
import { list, requireNode, unknownName, unlessFailed } from '../names.ts';
import { printTable } from '../output/table.ts';
import { Exit, exitUsage, type Io, stripControlChars } from '../terminal.ts';
import { notStartedText } from '../usage/argument-rules.ts';
import { answerTo } from '../usage/guesses.ts';

interface Options extends SharedOptions, Partial<MaintCommandOptions> {
  readonly enable?: boolean;
  readonly disable?: boolean;
  readonly node?: string;
  readonly site?: string;
  readonly service?: string;
}

const help = `
If you give a command, rollcall starts maintenance mode on this host, and runs the command.
The maintenance ends when the checks have then passed for a minute, or at the latest after --for.
The exit code is that of the command, 1 if the host does not become healthy, or 124 if --wait runs out.

With --wait, the hosts that run the same service take turns, so that only one of them is interrupted at a time.
A host also waits while one of those hosts is down or has a critical check.

Examples:
  rollcall maint --for 30m --wait 2h -- apt-get -y upgrade
  rollcall maint --for 15m --wait 2h --reboot -- systemctl reboot`;

export function command(io: Io): Command {
  return withAgent(new Command())
    .usage('[options] [-- <command...>]')
    .argument('[command...]', 'program and arguments to run in maintenance mode; no shell is used')
    .addOption(new Option('--enable', 'enable maintenance mode').conflicts('disable'))
    .option('--disable', 'disable maintenance mode')
    .option('--for <time>', 'end by itself after this time, such as 1h (default: no time limit)', durationMs)
    .option('--node <name>', 'another host, or a website, device or cron job; default: this host')
    .addOption(
      new Option('--site <name>', 'a site, with its hosts, targets and cron jobs').conflicts([
        'node',
        'service',
      ]),
    )
    .option('--service <id>', 'id or name of a service; without it the whole node')
    .addOption(new Option('--reason <text>', 'reason, shown to other operators').conflicts('disable'))
    .option('--reboot', 'the command reboots the host: stay in maintenance until the host is back')
    .option('--reboot-if <file>', 'like --reboot, if this file exists after the command')
    .option('--wait <time>', 'wait at most this long for the turn of this host (see below)', durationMs)
    .option(
      '--one-per <key>',
      'with --wait: also take turns with the hosts that have the same value for this key of node_meta, such as rack',
    )
    .addHelpText('after', help)
    .action(async (argv: string[], options: Options, { parent }: Command) => {
      // Otherwise `rollcall maint off` would run a program.
      if (argv.length > 0 && !(parent as Command & { rawArgs: string[] }).rawArgs.includes('--')) {
        const flags = `--node ${argv[0]} --for ${formatDuration(options.for ?? 0).replace(/(?<=[hm])(?:0m)?0s$/, '')}`;
        const forNode = `Use: rollcall maint --enable ${flags}\nTo plan it: rollcall silence add --maintenance ${flags} --start TIME --reason TEXT`;
        const advice = options.for === undefined ? answerTo(['maint', ...argv]) : options.enable && forNode;
        throw new Exit(
          exitUsage,
          `unexpected argument "${argv[0]}"\n${advice || 'Write -- before a command.'}`,
        );
      }
      if (argv.length > 0) return run(argv, options, io);
      if (options.reboot || (options.rebootIf ?? options.wait ?? options.onePer) !== undefined)
        throw new Exit(exitUsage, '--reboot, --reboot-if, --wait and --one-per need a command, after --');
      if (options.for !== undefined && !options.enable)
        throw new Exit(exitUsage, '--for needs --enable, or a command after --');
      if (options.site !== undefined) await readSiteNodes(apiOf(options, io), options.site);
      if (options.enable || options.disable) return set(options, io);
      if ((options.service ?? options.reason) !== undefined) {
        throw new Exit(exitUsage, '--service and --reason need --enable or --disable');
      }
      return show(options, io);
    });
}

async function run(argv: readonly string[], options: Options, io: Io): Promise<void> {
  const { enable, disable, node, site, service, for: limitMs, wait, onePer } = options;
  const refuse = (text: string) => new Exit(exitUsage, `${text}. ${notStartedText}`);
  if (enable || disable || (node ?? site) !== undefined)
    throw refuse('a command runs on this host, without --enable, --disable, --node and --site');
  if (limitMs === undefined) throw refuse('a command needs a time limit, such as --for 30m');
  if (onePer !== undefined && wait === undefined) throw refuse('--one-per needs --wait');
  const api = apiOf(options, io);
  const services = service === undefined ? [] : await serviceIds(api, service);
  await runMaintCommand(api, io, argv, { ...options, for: limitMs }, services);
}

async function set(options: Options, io: Io): Promise<void> {
  const enable = options.enable === true;
  const api = apiOf(options, io);
  const { site, node = site, service } = options;
  const query = {
    enable: String(enable),
    reason: options.reason,
    for: options.for === undefined ? undefined : formatDuration(options.for),
  };
  if (node !== undefined) {
    await requireNode(api, node);
    await api.put(`/v1/health/maintenance/${pathSegment(node)}`, { ...query, service });
  } else if (service === undefined) await setOnThisNode(api, query);
  else {
    for (const id of await serviceIds(api, service)) await setOnThisNode(api, query, id);
  }
  const what =
    service === undefined
      ? [site === undefined ? 'node' : 'site', node ?? []].flat().join(' ')
      : `service ${service}`;
  const Until = isoTime(options.for === undefined ? null : Date.now() + options.for);
  if (options.format === 'json') {
    return printJson(io, { Service: options.service ?? '', Maintenance: enable, Until });
  }
  const end =
    options.for === undefined
      ? ''
      : ` It ends by itself in ${durationText(options.for)}, at ${timeOf(Until)}.`;
  await io.print(`Maintenance mode of the ${what} is ${enable ? 'on' : 'off'}.${end}\n`);
  if (!enable) await printPlans(io, await plansOf(api, node, io));
}

/** Returns the maintenance that is no maintenance mode of this node: a plan, or that of its site. */
async function plansOf(api: Api, node: string | undefined, io: Io): Promise<ApiMaintenance[]> {
  const cluster = await unlessFailed(api.json('/v1/status/cluster'));
  if (cluster?.Leader === '')
    await io.printError('rollcall: planned maintenance is not shown, because no leader can be reached\n');
  if (!cluster?.Leader) return [];
  const all = await unlessFailed(api.json(`/v1/health/maintenance/${pathSegment(node ?? cluster.Agent)}`));
  return all?.filter(({ Planned }) => Planned) ?? [];
}

/** A table would cut off the command that ends a plan. */
async function printPlans(io: Io, plans: readonly ApiMaintenance[]): Promise<void> {
  for (const { Node, Until, Reason } of plans) {
    const text = `Nobody is notified about ${Node}${Until && ` until ${timeOf(Until)}`}: ${Reason}`;
    await io.print(`${stripControlChars(text)}\n`);
  }
}

/**
 * Tries Consul's route first, which accepts the token of a service. rollcall's route also lets root on this
 * host change a service, and its refusal names the right for on-call work, instead of a right that also
 * allows registrations.
 */
async function setOnThisNode(
  api: Api,
  query: Record<string, string | undefined>,
  service?: string,
): Promise<void> {
  const path =
    service === undefined ? '/v1/agent/maintenance' : `/v1/agent/service/maintenance/${pathSegment(service)}`;
  await api.put(path, query).catch(async (error: Error) => {
    if (tokenOptionsFor(error.message) === '') throw error;
    const { Agent } = await api.json('/v1/status/cluster').catch(() => Promise.reject(error));
    if (!Agent) throw error;
    await api.put(`/v1/health/maintenance/${pathSegment(Agent)}`, { ...query, service });
  });
}

/** Formats a time like `2026-12-24 22:00:00Z`. */
function timeOf(iso: string): string {
  return `${iso.slice(0, 19).replace('T', ' ')}Z`;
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

/** Asks only the agent, so that it also works without servers. */
async function localMaintenance(api: Api): Promise<ApiMaintenance[]> {
  const checks = Object.values(await api.json('/v1/agent/checks')).filter(({ CheckID }) =>
    isMaintenanceId(CheckID),
  );
  return checks.map(({ CheckID, Node, Notes, Definition }) => ({
    Node,
    Service: CheckID === nodeMaintenance ? '' : CheckID.slice(serviceMaintenancePrefix.length),
    Reason: Notes,
    Until: isoTime((Definition as OwnCheck['definition']).TimeLimit?.UntilMs ?? null),
  }));
}

async function show(options: Options, io: Io): Promise<void> {
  const api = apiOf(options, io);
  const { site, node = site } = options;
  const all =
    node === undefined
      ? [...(await localMaintenance(api)), ...(await plansOf(api, node, io))]
      : await api.json(`/v1/health/maintenance/${pathSegment(node)}`);
  if (options.format === 'json') return printJson(io, all);
  if (all.length === 0)
    return io.print(`Maintenance mode is off for ${node ?? 'this node'} and its services.\n`);
  await printPlans(
    io,
    all.filter(({ Planned }) => Planned),
  );
  const found = all.filter(({ Planned }) => !Planned);
  if (found.length === 0) return;
  await printTable(
    io,
    ['Node', 'Service', 'Ends', 'Reason'],
    found.map(({ Node, Service, Until, Reason }) => [
      Node,
      Service,
      Until === '' ? 'never' : timeOf(Until),
      Reason,
    ]),
  );
}
