/** Options that most commands have. */
import { readFileSync } from 'node:fs';
import { type Command, InvalidArgumentError, Option } from 'commander';
import { messageOf } from '../../proto/errors.ts';
import { parseDuration } from '../../proto/text/duration.ts';
import { findLocalToken, type LocalToken } from './enrollment/local-tokens.ts';
import { Api, baseUrl, defaultHttpAddress } from './http-api.ts';
import { Exit, exitUsage, type Io } from './terminal.ts';

export type Format = 'table' | 'json';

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

/** `--format table|json` */
export function withFormat(command: Command): Command {
  return command.addOption(
    new Option('--format <form>', 'output format').choices(['table', 'json']).default('table'),
  );
}

/** `--http-addr`, `--format`, and the options for access control and HTTPS. */
export function withAgent(command: Command): Command {
  return withConnection(withFormat(command));
}

/** Heading in the help, below the command's own options. */
export const connectionGroup = 'Connection options:';

/** As `withAgent`, without `--format`. */
export function withConnection(command: Command): Command {
  const address = new Option(
    '--http-addr <address>',
    `address of the agent's HTTP API (default: ROLLCALL_HTTP_ADDR or ${defaultHttpAddress})`,
  );
  // `apiOf` reads the variable: commander's own `.env()` would make tests depend on the process environment.
  return command
    .optionsGroup(connectionGroup)
    .addOption(address)
    .option('--token <secret>', 'ACL token (default: ROLLCALL_HTTP_TOKEN)')
    .option('--token-file <file>', 'file with the ACL token (default: ROLLCALL_HTTP_TOKEN_FILE)')
    .option('--ca-file <file>', 'CA certificate of an agent with HTTPS (default: ROLLCALL_CACERT)')
    .option('--client-cert <file>', 'certificate for agents that require one (default: ROLLCALL_CLIENT_CERT)')
    .option('--client-key <file>', 'its private key (default: ROLLCALL_CLIENT_KEY)')
    .option('--tls-server-name <name>', 'name in the certificate (default: ROLLCALL_TLS_SERVER_NAME)')
    .optionsGroup('Options:');
}

/** An environment variable, without its prefix. Those of Consul's command line work, too. '' if it is not set. */
export function variable({ env }: Io, name: string): string {
  return env[`ROLLCALL_${name}`] || env[`CONSUL_${name}`] || '';
}

/** Without a token in the options or the environment, it uses `localToken` of an enrolled host, if this user may read it. */
export function apiOf(options: AgentOptions, io: Io, localToken: LocalToken = 'admin'): Api {
  const tls = {
    caFile: options.caFile ?? variable(io, 'CACERT'),
    certFile: options.clientCert ?? variable(io, 'CLIENT_CERT'),
    keyFile: options.clientKey ?? variable(io, 'CLIENT_KEY'),
    serverName: options.tlsServerName ?? variable(io, 'TLS_SERVER_NAME'),
    skipVerify: isFalse(variable(io, 'HTTP_SSL_VERIFY')),
  };
  const address = options.httpAddr ?? (variable(io, 'HTTP_ADDR') || defaultHttpAddress);
  const usesTls = !['', ...falseWords].includes(variable(io, 'HTTP_SSL').toLowerCase());
  const url = usesTls ? address.replace(/^(http:\/\/)?(?!https:)/i, 'https://') : address;
  const token = tokenOf(options, io);
  return new Api(url, {
    tls,
    signal: io.signal,
    progress: io.progress,
    ...(token === '' ? findLocalToken(localToken, baseUrl(url), io) : { token }),
  });
}

/** '' for none. */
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

/** Of the person who runs the command, also with sudo. */
export function userName({ env }: Io): string {
  return env.SUDO_USER || env.USER || env.LOGNAME || 'unknown';
}

export function printJson(io: Io, value: unknown): Promise<void> {
  return io.print(`${JSON.stringify(value, null, 2)}\n`);
}

/** Parser of an option that may be repeated. */
export function collect(value: string, before: readonly string[] = []): readonly string[] {
  return [...before, value];
}

/** Parser of an option that is a number from 0. */
export function wholeNumber(text: string): number {
  if (!/^\d{1,15}$/.test(text)) throw new InvalidArgumentError('It must be a whole number.');
  return Number(text);
}

/** Parser of an option such as `10s`; returns milliseconds. */
export function durationMs(text: string): number {
  const parsed = parseDuration(text);
  if (!parsed.ok || parsed.ms <= 0)
    throw new InvalidArgumentError('It must be a duration such as 10s or 5m.');
  return parsed.ms;
}
