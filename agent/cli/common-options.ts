/** Options that most commands have. */

import { readFileSync } from 'node:fs';
import { userInfo } from 'node:os';
import { type Command, InvalidArgumentError, Option } from 'commander';
import { messageOf } from '../../proto/errors.ts';
import { parseDuration } from '../../proto/time/duration.ts';
import { findLocalToken, type LocalToken } from './enrollment/local-tokens.ts';
import { defaultHttpAddress } from './enrollment/own-address.ts';
import { Api, baseUrl } from './http-api.ts';
import { Exit, exitUsage, type Io } from './terminal.ts';

export type Format = 'table' | 'json' | 'markdown';

export interface SharedOptions extends AgentOptions {
  readonly format: Format;
}

/** Which agent a command uses, and how it connects. */
export interface AgentOptions {
  readonly httpAddr?: string;
  readonly token?: string;
  readonly tokenFile?: string;
  readonly caFile?: string;
  readonly clientCert?: string;
  readonly clientKey?: string;
  readonly tlsServerName?: string;
}

/** What each file in `commands/` exports. */
export interface CommandModule {
  command(io: Io): Command;
}

/** Adds the option `--format`, with `table`, `json` and the `more` of this command. */
export function withFormat(command: Command, ...more: Format[]): Command {
  return command.addOption(
    new Option('--format <form>', 'output format').choices(['table', 'json', ...more]).default('table'),
  );
}

/** Adds `--format` and the connection options: `--http-addr`, and those for ACL tokens and HTTPS. */
export function withAgent(command: Command): Command {
  return withConnection(withFormat(command));
}

/** Heading under which the help lists the connection options, below the command's own options. */
export const connectionGroup = 'Connection options:';

/** Adds the connection options: `--http-addr`, and those for ACL tokens and HTTPS. */
export function withConnection(command: Command): Command {
  // Do not use commander's `.env()` for ROLLCALL_HTTP_ADDR: it reads `process.env`, which would make tests
  // depend on the real environment. `apiOf` reads the variable instead.
  command
    .optionsGroup(connectionGroup)
    .option(
      '--http-addr <address>',
      "address of the agent's HTTP API (default: ROLLCALL_HTTP_ADDR, or this host's agent)",
    )
    .addOption(
      new Option('--token <secret>', 'ACL token (default: ROLLCALL_HTTP_TOKEN)').conflicts('tokenFile'),
    )
    .option('--token-file <file>', 'file with the ACL token (default: ROLLCALL_HTTP_TOKEN_FILE)');
  // In `sso set`, this option names the CA of the provider.
  if (!command.options.some(({ long }) => long === '--ca-file'))
    command.option('--ca-file <file>', 'CA certificate of an agent with HTTPS (default: ROLLCALL_CACERT)');
  return command
    .option('--client-cert <file>', 'certificate for agents that require one (default: ROLLCALL_CLIENT_CERT)')
    .option('--client-key <file>', 'its private key (default: ROLLCALL_CLIENT_KEY)')
    .option('--tls-server-name <name>', 'name in the certificate (default: ROLLCALL_TLS_SERVER_NAME)')
    .optionsGroup('Options:');
}

/**
 * Returns the environment variable `ROLLCALL_NAME`, or else `CONSUL_NAME`, or '' if neither is set. On an
 * enrolled host, Consul's variables may point to a Consul beside rollcall, so only their token counts.
 */
export function variable({ env, ownAddress }: Io, name: string): string {
  const readsConsul = ownAddress === undefined || name.startsWith('HTTP_TOKEN');
  return env[`ROLLCALL_${name}`] || (readsConsul && env[`CONSUL_${name}`]) || '';
}

/**
 * Creates the HTTP client for a command. If neither the options nor the environment give an ACL token, the
 * client uses a token file that enrollment has left on this host, provided that the user may read it.
 * `localToken` selects which of those files.
 */
export function apiOf(options: AgentOptions, io: Io, localToken: LocalToken = 'admin'): Api {
  const named = options.httpAddr ?? (variable(io, 'HTTP_ADDR') || undefined);
  const address = named ?? io.ownAddress ?? defaultHttpAddress;
  const usesTls = !['', ...falseWords].includes(variable(io, 'HTTP_SSL').toLowerCase());
  const url = usesTls ? address.replace(/^(http:\/\/)?(?!https:)/i, 'https://') : address;
  const token = tokenOf(options, io);
  return new Api(url, {
    tls: tlsOf(options, io, url, 'an --http-addr'),
    signal: io.signal,
    progress: io.progress,
    // Consul may have the port while the agent is stopped.
    ownAgent: named === undefined && io.ownAddress !== undefined ? 'any' : undefined,
    ...(token === '' ? findLocalToken(localToken, baseUrl(url), io) : { token }),
  });
}

/**
 * Returns the settings for HTTPS from the options or the environment. Throws `Exit` if such an option is
 * given although `url` has no TLS. The message calls the URL `urlName`.
 */
export function tlsOf(options: AgentOptions, io: Io, url: string, urlName: string) {
  const tlsOption = options.caFile || options.clientCert || options.clientKey || options.tlsServerName;
  if (tlsOption && !baseUrl(url).startsWith('https:')) {
    const text = `--ca-file, --client-cert, --client-key and --tls-server-name need ${urlName} with https://`;
    throw new Exit(exitUsage, text);
  }
  return {
    caFile: options.caFile ?? variable(io, 'CACERT'),
    certFile: options.clientCert ?? variable(io, 'CLIENT_CERT'),
    keyFile: options.clientKey ?? variable(io, 'CLIENT_KEY'),
    serverName: options.tlsServerName ?? variable(io, 'TLS_SERVER_NAME'),
    skipVerify: isFalse(variable(io, 'HTTP_SSL_VERIFY')),
  };
}

/** Returns the ACL token from the options or the environment, or '' if there is none. */
function tokenOf({ token = '', tokenFile = '' }: AgentOptions, io: Io): string {
  const file = tokenFile || (token === '' ? variable(io, 'HTTP_TOKEN_FILE') : '');
  if (file === '') return token || variable(io, 'HTTP_TOKEN');
  try {
    return readFileSync(file, 'utf8').trim();
  } catch (error) {
    throw new Exit(exitUsage, `--token-file: ${messageOf(error)}`);
  }
}

const falseWords = ['0', 'f', 'false'];

function isFalse(value: string): boolean {
  return falseWords.includes(value.toLowerCase());
}

const unknownPerson = 'somebody';
/** The users of rollcall's containers. "Acknowledged by nobody" would say the opposite of what has happened. */
const serviceUsers = ['nobody', 'rollcall'];

/** Returns the name of the person who runs the command, even under sudo, or "somebody". */
export function userName({ env }: Io): string {
  try {
    const name = env.SUDO_USER || env.USER || env.LOGNAME || userInfo().username;
    return serviceUsers.includes(name) ? unknownPerson : name;
  } catch {
    // A container may run with a user id that has no name.
    return unknownPerson;
  }
}

/**
 * Returns the name of the person to whom the token belongs, and else the `userName`. An unknown user is named by
 * the description of the token, even if that token belongs to nobody.
 */
export async function authorName(api: Api, io: Io): Promise<string> {
  const rights = 'X-Consul-Token' in api.headers ? await api.json('/v1/status/rights').catch(() => {}) : null;
  const name = rights?.Name || userName(io);
  if (name !== unknownPerson) return name;
  const token = await api.json('/v1/acl/token/self').catch(() => undefined);
  return token?.Description.trim().slice(0, 100) || name;
}

/** The help of `--by`. */
export const byHelp =
  'your name (default: that of your personal token, or your user name). A personal token without operator:write always uses its own name';

export function printJson(io: Io, value: unknown): Promise<void> {
  return io.print(`${JSON.stringify(value, null, 2)}\n`);
}

/** Parser of an option that may be repeated. */
export function collect(value: string, before: readonly string[] = []): readonly string[] {
  return [...before, value];
}

/** Parser of an option that is a whole number, 0 or greater. */
export function wholeNumber(text: string): number {
  if (!/^\d{1,15}$/.test(text)) throw new InvalidArgumentError('It must be a whole number.');
  return Number(text);
}

/** Parser of an option such as `10s`; returns milliseconds. */
export function durationMs(text: string): number {
  const parsed = parseDuration(text);
  if (!parsed.ok || parsed.ms <= 0)
    throw new InvalidArgumentError('It must be a duration such as 10s, 5m or 7d.');
  return parsed.ms;
}
