/** `rollcall acl policy …` */
import { readFile } from 'node:fs/promises';
import { type Command, Option } from 'commander';
import { messageOf } from '../../../proto/errors.ts';
import type { Policy } from '../../api/http/consul/acl-schemas.ts';
import { apiOf, collect, printJson, type SharedOptions, withAgent } from '../common-options.ts';
import type { Api } from '../http-api.ts';
import { printTable } from '../output/table.ts';
import { Exit, exitFailed, exitUsage, type Io } from '../terminal.ts';
import { printPolicy } from './print.ts';

interface PolicyOptions extends SharedOptions {
  readonly name?: string;
  readonly id?: string;
  readonly description?: string;
  readonly rules?: string;
  readonly validDatacenter?: readonly string[];
}

export function addPolicyCommands(policies: Command, io: Io): void {
  const add = (name: string, description: string) =>
    withAgent(policies.command(name)).description(description);
  const withContent = (command: Command) =>
    command
      .option('--description <text>', 'description of the policy')
      .option('--rules <text>', 'rules, or @FILE, or - for standard input')
      .option(
        '--valid-datacenter <name>',
        'datacenter in which the policy applies; may be repeated',
        collect,
      );
  const withSelection = (command: Command) =>
    command
      // Only `update` has a use for both options: there --name is the new name.
      .addOption(
        new Option('--id <id>', 'id of the policy, or its beginning').conflicts(
          command.name() === 'update' ? [] : 'name',
        ),
      )
      .option('--name <name>', 'name');

  withContent(add('create', 'Create a policy.'))
    .requiredOption('--name <name>', 'name of the policy')
    .action(async (options: PolicyOptions) => {
      const answer = await apiOf(options, io).put(
        '/v1/acl/policy',
        {},
        JSON.stringify(await bodyOf(options)),
      );
      await printPolicy(JSON.parse(answer) as Policy, options, io);
    });
  add('list', 'List all policies.').action(async (options: SharedOptions) => {
    const found = await apiOf(options, io).json('/v1/acl/policies');
    if (options.format === 'json') return printJson(io, found);
    const rows = found.map(({ ID, Name, Description }) => [Name, ID, Description]);
    await printTable(io, ['Name', 'ID', 'Description'], rows);
  });
  withSelection(add('read', 'Show a policy and its rules.')).action(async (options: PolicyOptions) => {
    await printPolicy(await find(apiOf(options, io), options), options, io);
  });
  withContent(withSelection(add('update', 'Change a policy.'))).action(async (options: PolicyOptions) => {
    const api = apiOf(options, io);
    const { ID, Name, Description, Rules, Datacenters } = await find(api, options);
    const given = Object.entries(await bodyOf({ ...options, name: options.name ?? Name }));
    const changes = Object.fromEntries(given.filter(([, value]) => value !== undefined));
    const body = { Description, Rules, Datacenters, ...changes };
    const answer = await api.put(`/v1/acl/policy/${ID}`, {}, JSON.stringify(body));
    await printPolicy(JSON.parse(answer) as Policy, options, io);
  });
  withSelection(add('delete', 'Delete a policy. Tokens lose its rights.')).action(
    async (options: PolicyOptions) => {
      const api = apiOf(options, io);
      const { ID } = await find(api, options);
      await api.delete(`/v1/acl/policy/${ID}`);
      if (options.format === 'json') return printJson(io, { ID });
      await io.print(`Policy "${ID}" deleted successfully\n`);
    },
  );
}

async function bodyOf({ name, description, rules, validDatacenter }: PolicyOptions) {
  return {
    Name: name,
    Description: description,
    Rules: rules === undefined ? undefined : await readRules(rules),
    Datacenters: validDatacenter,
  };
}

/**
 * Returns the text of `--rules`. As in Consul, the value is `@FILE`, `-` for standard input, or the rules
 * themselves.
 */
async function readRules(text: string): Promise<string> {
  if (text !== '-' && !text.startsWith('@')) return text;
  try {
    return await readFile(text === '-' ? '/dev/stdin' : text.slice(1), 'utf8');
  } catch (error) {
    throw new Exit(exitUsage, `--rules: ${messageOf(error)}`);
  }
}

/** Finds the one policy whose id begins with `--id`, or whose name is `--name`. */
async function find(api: Api, { id, name }: PolicyOptions): Promise<Policy> {
  if (id === undefined && name === undefined) throw new Exit(exitUsage, 'use --id or --name');
  const found = (await api.json('/v1/acl/policies')).filter(({ ID, Name }) =>
    id === undefined ? Name === name : ID.startsWith(id),
  );
  const [only] = found;
  if (only !== undefined && found.length === 1) return api.json(`/v1/acl/policy/${only.ID}`);
  throw new Exit(
    exitFailed,
    `${found.length === 0 ? 'no policy has' : 'several policies have'} the ${id === undefined ? `name "${name}"` : `id ${id}…`}`,
  );
}
