/** `rollcall join-token …`: the tokens with which hosts enroll. */
import { Command, Option } from 'commander';
import { hashSecret } from '../../../proto/acl/secret.ts';
import { joinTokenId, parseJoinToken, type Role, roles } from '../../../proto/enrollment/join-token.ts';
import type { CreatedJoinToken } from '../../http/enrollment/join-tokens-schemas.ts';
import {
  apiOf,
  durationMs,
  printJson,
  type SharedOptions,
  wholeNumber,
  withAgent,
} from '../common-options.ts';
import { parseJson, pathSegment } from '../http-api.ts';
import { printTable } from '../output/table.ts';
import { type Io, stripControlChars } from '../terminal.ts';

interface CreateOptions extends SharedOptions {
  readonly role: Role;
  readonly ttl: string;
  readonly uses?: number;
  readonly description?: string;
}

export function command(io: Io): Command {
  const joinToken = new Command();
  joinToken.addCommand(
    withAgent(new Command('create'))
      .description('Create a token. Only the token goes to standard output, and it is shown only once.')
      .addOption(new Option('--role <role>', 'what its hosts become').choices(roles).default('client'))
      .option('--ttl <time>', 'time until it expires, such as 30m or 7d', inHours, '24h')
      .option('--uses <number>', 'number of hosts that can use it (default: any number)', wholeNumber)
      .option('--description <text>', 'shown in the list')
      .action((options: CreateOptions) => create(options, io)),
  );
  joinToken.addCommand(
    withAgent(new Command('list'))
      .description('List the tokens, without their secrets.')
      .action((options: SharedOptions) => list(options, io)),
  );
  joinToken.addCommand(
    withAgent(new Command('revoke'))
      .description('Make a token unusable. Hosts that have enrolled with it stay.')
      .argument('<id>', 'as in the list, or the token itself')
      .action(async (given: string, options: SharedOptions) => {
        const id = given.startsWith('rollcall1-')
          ? joinTokenId(hashSecret(parseJoinToken(given).secret))
          : given;
        await apiOf(options, io).delete(`/v1/join-tokens/${pathSegment(id)}`);
        if (options.format === 'json') return printJson(io, { ID: id });
        await io.print(
          `Revoked join token ${stripControlChars(id)}. Hosts that have enrolled with it stay.\n`,
        );
      }),
  );
  return joinToken;
}

async function create(options: CreateOptions, io: Io): Promise<void> {
  const api = apiOf(options, io);
  const { role, ttl, uses, description } = options;
  const body = JSON.stringify({ Role: role, TTL: ttl, MaxUses: uses, Description: description });
  const created = parseJson<CreatedJoinToken>(await api.put('/v1/join-tokens', {}, body), api.base);
  if (options.format === 'json') return printJson(io, created);
  await io.print(`${stripControlChars(created.Token)}\n`);
  const hosts = uses === undefined ? `any number of ${role}s` : `${uses} ${role}${uses === 1 ? '' : 's'}`;
  await io.printError(
    `Token ${created.ID} is for ${hosts} until ${timeOf(created.Expires)}. On each host, run: rollcall enroll TOKEN\n`,
  );
}

async function list(options: SharedOptions, io: Io): Promise<void> {
  const tokens = await apiOf(options, io).json('/v1/join-tokens');
  if (options.format === 'json') return printJson(io, tokens);
  if (tokens.length === 0) return io.print('There are no join tokens.\n');
  const rows = tokens.map(({ ID, Role, State, Uses, MaxUses, Expires, Description }) => {
    return [
      ID,
      Role,
      State,
      MaxUses === null ? `${Uses}` : `${Uses} of ${MaxUses}`,
      timeOf(Expires),
      Description,
    ];
  });
  await printTable(io, ['Id', 'Role', 'State', 'Uses', 'Expires', 'Description'], rows);
}

/** The API has Go's durations, which have no days. */
function inHours(text: string): string {
  const converted = text.replace(/^(\d{1,6})d$/, (_, days) => `${days * 24}h`);
  durationMs(converted);
  return converted;
}

function timeOf(iso: string): string {
  return `${iso.slice(0, 19)}Z`;
}
