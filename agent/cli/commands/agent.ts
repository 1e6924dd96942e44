/** `rollcall agent` */
import { Command, InvalidArgumentError, Option } from 'commander';
import type { AgentConfig } from '../../config/agent-config.ts';
import type { LoadRequest } from '../../config/load.ts';
import { configLoaderOf, type LoadedConfig, loadConfigInChild } from '../../config/load-in-child.ts';
import { formatProblem } from '../../config/problems.ts';
import type { AgentFlags } from '../../config/sources/flags.ts';
import { collect, wholeNumber } from '../common-options.ts';
import { requireNoOwnConfig, type SetupOptions, setUpInChild } from '../self-setup/in-child.ts';
import { Exit, exitFailed, type Io, stripControlChars } from '../terminal.ts';

interface Options extends AgentFlags {
  readonly config?: readonly string[];
}

export function command(io: Io): Command {
  return withAgentFlags(new Command())
    .addOption(
      new Option(
        '--init',
        'at the first start, create a secure cluster; all its files stay in the data directory',
      ).conflicts(['dev', 'enrollTokenFile']),
    )
    .addOption(
      new Option(
        '--enroll-token-file <file>',
        'at the first start, enroll with the join token in this file; all files stay in the data directory',
      ).conflicts('dev'),
    )
    .action(async ({ init, enrollTokenFile, ...options }: Options & SetupOptions) => {
      const setup = { request: requestOf(options), enrollTokenFile };
      const hasTokenFile = enrollTokenFile !== undefined;
      const request = init || hasTokenFile ? await setUpInChild(setup) : setup.request;
      // The agent's code is loaded while a child process reads the configuration.
      const load = configLoaderOf(request);
      const [config, { runAgent }] = await Promise.all([
        load({ isStarting: true }).then((loaded) => configOrExit(loaded, io)),
        import('../../run/daemon/run-agent.ts'),
      ]);
      requireNoOwnConfig(config);
      // A removed server needs an operator, because its copy of the cluster's data is outdated.
      const enrollAgain =
        hasTokenFile && !config.server ? () => setUpInChild({ ...setup, isRemoved: true }) : undefined;
      const { exitCode, reason } = await runAgent(config, load, enrollAgain);
      if (exitCode !== 0) throw new Exit(exitCode, reason);
    });
}

/** Adds the options of `rollcall agent` to a command. `rollcall config explain` uses them too. */
export function withAgentFlags(command: Command): Command {
  return command
    .option(
      '-c, --config <path>',
      'configuration file, or directory of .yaml, .yml, .json and .hcl files; repeatable',
      collect,
    )
    .option('--dev', 'development mode: a single server that stores nothing on disk')
    .option('--node <name>', 'name of this node; must be unique in the cluster (default: host name)')
    .option('--datacenter <name>', 'datacenter of the agent')
    .option('--bind <address>', 'IP address to bind for gossip and server RPC')
    .option(
      '--advertise <address>',
      'IP address that other agents connect to (default: that of the route to the servers)',
    )
    .option('--client <addresses>', 'IP addresses to bind for the HTTP API and DNS, separated by spaces')
    .option('--data-dir <folder>', 'directory for state that must survive a restart')
    .option('--server', 'run as a server')
    .option('--bootstrap-expect <n>', 'number of servers to wait for before bootstrapping', wholeNumber)
    .option(
      '--join <address>',
      'HOST[:PORT] of a member to join at start, retried until it succeeds; repeatable',
      collect,
    )
    .option('--http-port <port>', 'port of the HTTP API; -1 disables it', portNumber)
    .option('--dns-port <port>', 'port of DNS; -1 disables it', portNumber)
    .option('--serf-port <port>', 'port of gossip', portNumber)
    .option('--server-port <port>', 'port of server RPC', portNumber)
    .option('--log-level <level>', 'minimum level of log lines: trace, debug, info, warn or error')
    .option('--log-json', 'log in JSON, one object per line');
}

export function requestOf(options: Options): LoadRequest {
  const { config = [], ...flags } = options;
  return { paths: config, flags };
}

/** Loads the configuration, and prints its errors and warnings. Throws `Exit` if there is an error. */
export async function loadOrExit(request: LoadRequest, io: Io): Promise<AgentConfig> {
  return configOrExit(await loadConfigInChild(request), io);
}

async function configOrExit(result: LoadedConfig, io: Io): Promise<AgentConfig> {
  for (const problem of result.problems)
    await io.printError(`${stripControlChars(formatProblem(problem))}\n`);
  if (result.config !== null) return result.config;
  const errors = result.problems.filter((problem) => problem.level === 'error').length;
  const count = errors === 1 ? 'an error' : `${errors} errors`;
  throw new Exit(exitFailed, `the configuration has ${count}; nothing was started`);
}

function portNumber(text: string): number {
  if (/^(-1|\d{1,5})$/.test(text)) return Number(text);
  throw new InvalidArgumentError('It must be a port number.');
}
