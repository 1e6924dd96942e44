/** `rollcall agent` */
import { Command, InvalidArgumentError } from 'commander';
import { ConfigCache } from '../../config/cache/config-cache.ts';
import type { LoadRequest } from '../../config/load.ts';
import { type LoadedConfig, loadConfigInChild, loaderProgram } from '../../config/load-in-child.ts';
import { formatProblem } from '../../config/problems.ts';
import type { AgentFlags } from '../../config/sources/flags.ts';
import { restartWithServerHeap } from '../../daemon/server-heap.ts';
import { collect, wholeNumber } from '../common-options.ts';
import { Exit, exitFailed, type Io, stripControlChars } from '../terminal.ts';

interface Options extends AgentFlags {
  readonly config?: readonly string[];
}

export function command(io: Io): Command {
  return withAgentFlags(new Command()).action(async (options: Options) => {
    const request = requestOf(options);
    const cache = new ConfigCache(loaderProgram);
    const cached = await cache.read(request);
    // The agent's code is loaded while a child process reads the configuration.
    const [result, { runAgent }] = await Promise.all([
      cached ?? loadConfigInChild(request),
      import('../../daemon/run-agent.ts'),
    ]);
    // The new process reads the configuration again. A cached configuration has no pipe.
    if (result.config?.server && (cached !== null || result.hasPipe === false)) restartWithServerHeap();
    const loaded = await loadOrExit(request, io, result);
    const { dataDir } = loaded.config;
    const store = (config: LoadedConfig) => {
      if (dataDir !== null) void cache.write(dataDir, config);
    };
    const { exitCode, reason } = await runAgent(loaded.config, {
      onFolderOpened: () => {
        if (cached === null) store(loaded);
      },
      reload: async () => {
        const reloaded = await loadConfigInChild(request);
        store(reloaded);
        return reloaded;
      },
    });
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

/** Loads the configuration unless it is `known`, and prints its errors and warnings. Throws `Exit` if there is an error. */
export async function loadOrExit(
  request: LoadRequest,
  io: Io,
  known: LoadedConfig | null = null,
): Promise<LoadedConfig & { config: NonNullable<LoadedConfig['config']> }> {
  const result = known ?? (await loadConfigInChild(request));
  for (const problem of result.problems)
    await io.printError(`${stripControlChars(formatProblem(problem))}\n`);
  const { config } = result;
  if (config !== null) return { ...result, config };
  const errors = result.problems.filter((problem) => problem.level === 'error').length;
  const count = errors === 1 ? 'an error' : `${errors} errors`;
  throw new Exit(exitFailed, `the configuration has ${count}; nothing was started`);
}

function portNumber(text: string): number {
  if (/^(-1|\d{1,5})$/.test(text)) return Number(text);
  throw new InvalidArgumentError('It must be a port number.');
}
