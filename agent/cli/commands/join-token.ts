/**
 * `rollcall join-token …`: manages the secrets with which new hosts enroll, that is, obtain their
 * certificate, keys and ACL tokens.
 */
import { Command, Option } from 'commander';
import { hashSecret } from '../../../proto/acl/secret.ts';
import {
  joinTokenId,
  parseJoinToken,
  type Role,
  roles,
  roleText,
} from '../../../proto/enrollment/join-token.ts';
import { servicesText } from '../../../proto/parse/service-pattern.ts';
import type { ApiRevokedHosts } from '../../../proto/schema/api/join-tokens.ts';
import type { CreatedJoinToken } from '../../api/http/enrollment/join-tokens-schemas.ts';
import {
  apiOf,
  durationMs,
  printJson,
  type SharedOptions,
  wholeNumber,
  withAgent,
} from '../common-options.ts';
import { collectServices } from '../enrollment/service-patterns.ts';
import { parseJson, pathSegment } from '../http-api.ts';
import { printTable } from '../output/table.ts';
import { Exit, exitFailed, type Io, stripControlChars } from '../terminal.ts';

interface CreateOptions extends SharedOptions {
  readonly role: Role;
  readonly site?: string;
  readonly node?: readonly string[];
  readonly replace?: boolean;
  readonly ttl: string;
  readonly service?: readonly string[];
  readonly uses?: number;
  readonly description?: string;
}

interface RevokeOptions extends SharedOptions {
  readonly hosts?: boolean;
}

/** Maximum number of hosts that the table shows per token. `--format json` shows more. */
const shownHostsMax = 5;

export function command(io: Io): Command {
  const joinToken = new Command();
  withAgent(joinToken.command('create'))
    .description('Create a token. Only the token goes to standard output, and it is shown only once.')
    .addOption(
      new Option(
        '--role <role>',
        'role of the hosts that enroll with the token; a remote agent only connects outward, so it works behind NAT',
      )
        .choices(roles)
        .default('client'),
    )
    .option(
      '--site <name>',
      'for the role remote: the group of hosts that share one link, such as a branch office',
    )
    .option(
      '--node <pattern>',
      'a node name that a host may take with this token, or a pattern such as till-*; can be repeated (default: any)',
      (pattern, earlier: readonly string[] = []) => [...earlier, pattern],
    )
    .option(
      '--replace',
      'for the role remote: let a rebuilt host take the name of a host of the same site that is not running',
    )
    .option('--ttl <time>', 'time until it expires, such as 30m or 7d, or never', inHours, '24h')
    .option('--uses <number>', 'number of hosts that can use it (default: any number)', wholeNumber)
    .option(
      '--service <name>',
      'a service that the enrolled hosts may register, or a pattern such as web-*; can be repeated (default: any, or none for the role remote)',
      collectServices('--service shop --service blog'),
    )
    .option('--description <text>', 'shown in the list')
    .action((options: CreateOptions) => create(options, io));
  withAgent(joinToken.command('list'))
    .description('List the tokens and the hosts that are enrolled with them, without secrets.')
    .action((options: SharedOptions) => list(options, io));
  withAgent(joinToken.command('revoke'))
    .description('Make a token unusable. Without --hosts, the hosts that have enrolled with it stay.')
    .argument('<id>', 'id from `rollcall join-token list`, or the token itself')
    .option('--hosts', 'also remove all hosts that have enrolled with it, as `force-leave --revoke` does')
    .action((given: string, options: RevokeOptions) => revoke(given, options, io));
  return joinToken;
}

async function create(options: CreateOptions, io: Io): Promise<void> {
  const api = apiOf(options, io);
  const { role, site, node, ttl, uses, description, service } = options;
  const body = JSON.stringify({
    Role: role,
    Site: site,
    Nodes: node,
    Replace: options.replace,
    TTL: ttl,
    MaxUses: uses,
    Description: description,
    Services: service,
  });
  const created = parseJson<CreatedJoinToken>(await api.put('/v1/join-tokens', {}, body), api.base);
  if (options.format === 'json') return printJson(io, created);
  await io.print(`${stripControlChars(created.Token)}\n`);
  const hosts = `${uses ?? 'any number of'} ${roleText(role)}${uses === 1 ? '' : 's'}${site ? ` of the site ${site}` : ''}`;
  const byDefault = role === 'remote' ? ' Its hosts may register no services; --service allows some.' : '';
  const limit =
    service === undefined ? byDefault : ` Its hosts may register these services: ${service.join(' ')}.`;
  const replaces = options.replace ? ' They may replace such hosts that are not running.' : '';
  await io.printError(
    `Token ${created.ID} is for ${hosts}${namedText(node)} until ${ttl === 'never' ? 'you revoke it' : timeOf(created.Expires)}.${replaces}${limit} On each host, run: rollcall enroll TOKEN\n`,
  );
}

async function list(options: SharedOptions, io: Io): Promise<void> {
  const tokens = await apiOf(options, io).json('/v1/join-tokens');
  if (options.format === 'json') return printJson(io, tokens);
  if (tokens.length === 0) return io.print('There are no join tokens.\n');
  const rows = tokens.map(
    ({
      ID,
      Role,
      Site,
      Nodes,
      Replace,
      State,
      Uses,
      MaxUses,
      Expires,
      Services,
      Description,
      Hosts,
      HostCount,
    }) => {
      const hosts = Hosts.map(({ Node, InCatalog }) => (InCatalog ? Node : `${Node} (not in the catalog)`));
      return [
        ID,
        (Site ? `${Role} (site ${Site})` : Role) + namedText(Nodes) + (Replace ? ', replaces hosts' : ''),
        State,
        MaxUses === null ? `${Uses}` : `${Uses} of ${MaxUses}`,
        timeOf(Expires),
        servicesText(Services),
        Description,
        namesText(hosts.slice(0, shownHostsMax), HostCount),
      ];
    },
  );
  await printTable(io, ['Id', 'Role', 'State', 'Uses', 'Expires', 'Services', 'Description', 'Hosts'], rows);
}

async function revoke(given: string, options: RevokeOptions, io: Io): Promise<void> {
  const id = given.startsWith('rollcall1-') ? joinTokenId(hashSecret(parseJoinToken(given).secret)) : given;
  const api = apiOf(options, io);
  const answer = await api.delete(`/v1/join-tokens/${pathSegment(id)}`, options.hosts ? { hosts: '' } : {});
  const result = parseJson<ApiRevokedHosts>(answer, api.base);
  const { Revoked, RevokedCount, Servers } = result;
  const hosts = options.hosts
    ? `Hosts that have lost their certificates, tokens, services and checks: ${namesText(Revoked, RevokedCount) || 'none'}.`
    : 'Hosts that have enrolled with it stay; --hosts removes them.';
  if (options.format === 'json') await printJson(io, { ID: id, ...result });
  else await io.print(`${stripControlChars(`Revoked join token ${id}. ${hosts}`)}\n`);
  if (Servers.length === 0) return;
  const text = `these servers were not revoked: ${Servers.join(', ')}. Stop each and run \`rollcall force-leave NODE\`; if one is not yours, set up a new cluster, because it has the key of the CA`;
  throw new Exit(exitFailed, stripControlChars(text));
}

function namedText(patterns: readonly string[] | undefined): string {
  return patterns === undefined ? '' : ` named ${patterns.join(' or ')}`;
}

function namesText(names: readonly string[], count: number): string {
  return names.join(', ') + (count > names.length ? ` and ${count - names.length} more` : '');
}

/**
 * Converts days to hours (`7d` to `168h`), because the API uses Go's durations, which have no unit for days.
 */
function inHours(text: string): string {
  if (text === 'never') return text;
  const converted = text.replace(/^(\d{1,6})d$/, (_, days) => `${days * 24}h`);
  durationMs(converted);
  return converted;
}

function timeOf(iso: string): string {
  return iso.startsWith('9999-') ? 'never' : `${iso.slice(0, 19)}Z`;
}
