/** `rollcall acl token …` */

import type { Command } from 'commander';
import { anonymousId } from '../../../proto/acl/access.ts';
import { onCallPolicyName } from '../../../proto/acl/on-call.ts';
import { spellingAdvice } from '../../../proto/wording/suggest.ts';
import type { Token } from '../../api/http/consul/acl-schemas.ts';
import { apiOf, collect, printJson, type SharedOptions, withAgent } from '../common-options.ts';
import { type Api, pathSegment } from '../http-api.ts';
import { unlessFailed } from '../names.ts';
import { Exit, exitFailed, exitUsage, type Io, stripControlChars } from '../terminal.ts';
import { ensurePolicies, type GeneratedPolicyOptions, generatePolicies } from './generated-policies.ts';
import { formatToken, printToken } from './print.ts';
import { createWithSecretFile } from './secret-file.ts';

interface TokenOptions extends SharedOptions, GeneratedPolicyOptions {
  readonly description?: string;
  readonly onCall?: boolean;
  readonly policyName?: readonly string[];
  readonly policyId?: readonly string[];
  readonly serviceIdentity?: readonly string[];
  readonly nodeIdentity?: readonly string[];
}

interface CreateOptions extends TokenOptions {
  readonly accessor?: string;
  readonly secret?: string;
  readonly secretFile?: string;
  readonly expiresTtl?: string;
}

interface IdOptions extends SharedOptions {
  readonly id: string;
}

export function addTokenCommands(tokens: Command, io: Io): void {
  const add = (name: string, description: string) => withAgent(tokens.command(name)).description(description);
  const withRights = (command: Command) =>
    command
      .option('--description <text>', 'description of the token; for a person, their name')
      .option(
        '--viewer',
        'may read the web page, lists and metrics, but not the key/value store; may change nothing',
      )
      .option('--reviewer', 'like --viewer, and may also run `apply --dry-run` and `export`, without secrets')
      .option('--on-call', 'like --viewer, and may also acknowledge, silence, and start and end maintenance')
      .option('--editor', 'like --on-call, and may also edit websites, devices and cron jobs')
      .option(
        '--operator',
        'like --editor, and may also change receivers and the status page, run checks, and remove hosts and servers',
      )
      .option(
        '--subscriber <cursor>',
        'for a program that follows the event log: may read nodes, services and their events, and store its position under this name',
      )
      .option('--cron-job <name>', 'may report the runs of this cron job; may be repeated', collect)
      .option(
        '--allow <right>',
        'a right such as operator:write, node:write=web-1 or key:read=shop/*; may be repeated',
        collect,
      )
      .option('--policy-name <name>', 'policy of the token; may be repeated', collect)
      .option('--policy-id <id>', 'id of a policy of the token; may be repeated', collect)
      .option(
        '--service-identity <name>',
        'the rights that an instance of this service needs; may be repeated',
        collect,
      )
      .option(
        '--node-identity <node:datacenter>',
        'the rights that the agent of this node needs; may be repeated',
        collect,
      );
  const withId = (command: Command) =>
    command.requiredOption('--id <id>', 'id of the token, its beginning, or "anonymous"');

  withRights(add('create', 'Create a token and print its secret.'))
    .option('--accessor <uuid>', 'id of the token; default: a random one')
    .option('--secret <uuid>', 'secret; default: a random one')
    .option('--expires-ttl <duration>', 'time until the token expires')
    .option('--secret-file <file>', 'write the secret to this new file instead; - prints only the secret')
    .action((options: CreateOptions) => createToken(options, io));
  add('list', 'List all tokens.').action(async (options: SharedOptions) => {
    const found = await apiOf(options, io).json('/v1/acl/tokens');
    if (options.format === 'json') return printJson(io, found);
    await io.print(found.map(formatToken).join('\n'));
  });
  withId(add('read', 'Show a token.')).action(async (options: IdOptions) => {
    await printToken(await find(apiOf(options, io), options.id), options, io);
  });
  withRights(
    withId(
      add(
        'update',
        'Change a token. --viewer, --reviewer, --on-call, --editor, --operator, --subscriber, --cron-job and --allow add rights. The other options replace what the token has: --policy-name, for example, replaces its policies.',
      ),
    ),
  )
    .option('--merge-policies', 'keep the policies that the token has')
    .action(async (options: TokenOptions & IdOptions & { readonly mergePolicies?: boolean }) => {
      const api = apiOf(options, io);
      const { AccessorID, Policies = [], ...before } = await find(api, options.id);
      const given = bodyOf(options);
      const keepsPolicies = options.mergePolicies || !(options.policyName || options.policyId);
      const merged = {
        ...before,
        Description: given.Description ?? before.Description,
        Policies: [...(keepsPolicies ? Policies : []), ...given.Policies],
        ...(options.serviceIdentity && { ServiceIdentities: given.ServiceIdentities }),
        ...(options.nodeIdentity && { NodeIdentities: given.NodeIdentities }),
      };
      await warnOfUnknownJobs(api, options, io);
      await ensurePolicies(api, generatePolicies(options));
      const answer = await api.put(`/v1/acl/token/${AccessorID}`, {}, JSON.stringify(merged));
      await printToken(JSON.parse(answer) as Token, options, io);
    });
  withId(add('clone', 'Create a token with the rights of another one.'))
    .option('--description <text>', 'description of the new token')
    .action(async (options: IdOptions & { readonly description?: string }) => {
      const api = apiOf(options, io);
      const { AccessorID } = await find(api, options.id);
      const body = JSON.stringify({ Description: options.description });
      const answer = await api.put(`/v1/acl/token/${AccessorID}/clone`, {}, body);
      await printToken(JSON.parse(answer) as Token, options, io);
    });
  withId(add('delete', 'Delete a token. Its clients lose their access.')).action(
    async (options: IdOptions) => {
      const api = apiOf(options, io);
      const { AccessorID } = await find(api, options.id);
      await api.delete(`/v1/acl/token/${pathSegment(AccessorID)}`);
      if (options.format === 'json') return printJson(io, { AccessorID });
      await io.print(`Token "${AccessorID}" deleted successfully\n`);
    },
  );
}

async function createToken(options: CreateOptions, io: Io): Promise<void> {
  const { accessor, secret, expiresTtl, secretFile } = options;
  if (secretFile === '-' && options.format === 'json')
    throw new Exit(
      exitUsage,
      '--secret-file - prints only the secret, so it cannot be used with --format json',
    );
  const api = apiOf(options, io);
  const body = { ...bodyOf(options), AccessorID: accessor, SecretID: secret, ExpirationTTL: expiresTtl };
  const create = async () => {
    await warnOfUnknownJobs(api, options, io);
    await ensurePolicies(api, generatePolicies(options));
    return JSON.parse(await api.put('/v1/acl/token', {}, JSON.stringify(body))) as Token;
  };
  if (secretFile === undefined) return printToken(await create(), options, io);
  if (secretFile === '-') return io.print(`${(await create()).SecretID}\n`);
  const token = await createWithSecretFile(secretFile, create);
  await printToken({ ...token, SecretID: `(in ${secretFile})` }, options, io);
}

/** Only warns, because a job may be applied after its token was created. */
async function warnOfUnknownJobs(api: Api, { cronJob }: TokenOptions, io: Io): Promise<void> {
  if (cronJob === undefined) return;
  // Unlike `/v1/cron-jobs`, this request fails for a token with too few rights, instead of leaving jobs out.
  const definitions = await unlessFailed(api.json('/v1/apply'));
  const known = definitions?.cron_jobs?.map((job) => String(Object(job).name)) ?? cronJob;
  for (const name of cronJob.filter((each) => !known.includes(each)))
    await io.printError(
      `warning: there is no cron job "${name}": ${stripControlChars(spellingAdvice(name, known))}\n`,
    );
}

function bodyOf(options: TokenOptions) {
  const { description, policyName = [], policyId = [], serviceIdentity = [], nodeIdentity = [] } = options;
  const names = [...policyName, ...generatePolicies(options).map(({ Name }) => Name)];
  if (options.onCall) names.push(onCallPolicyName);
  return {
    Description: description,
    Policies: [...names.map((Name) => ({ Name })), ...policyId.map((ID) => ({ ID }))],
    ServiceIdentities: serviceIdentity.map((ServiceName) => ({ ServiceName })),
    NodeIdentities: nodeIdentity.map((text) => {
      const [NodeName = '', Datacenter = ''] = text.split(':');
      if (Datacenter === '') throw new Exit(exitUsage, `--node-identity: "${text}" is not NODE:DATACENTER`);
      return { NodeName, Datacenter };
    }),
  };
}

/** Finds the one token whose accessor id begins with `id`. */
async function find(api: Api, id: string): Promise<Token> {
  const found = await api.json('/v1/acl/tokens');
  const beginning = id === 'anonymous' ? anonymousId : id.toLowerCase();
  const matches = found.filter(({ AccessorID }) => AccessorID.startsWith(beginning));
  const [only] = matches;
  if (only !== undefined && matches.length === 1) return only;
  throw new Exit(
    exitFailed,
    `${matches.length === 0 ? 'no token has' : 'several tokens have'} the id ${id}…`,
  );
}
