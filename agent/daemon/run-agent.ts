/** Runs an agent, and on a server host its server, until it ends. */

import { findOpenFileError } from '../../checks/open-file-limits.ts';
import { ExpectedError, isExpected } from '../../proto/errors.ts';
import type { Logger } from '../../proto/logger.ts';
import type { NodeIdHolder } from '../../proto/rpc.ts';
import type { DataFolder } from '../../proto/store/data-dir.ts';
import { startTask } from '../../proto/tasks.ts';
import type { AddressChoice } from '../address/choose-address.ts';
import { type Agent, startAgent } from '../agent.ts';
import { Exit, exitFailed } from '../cli/terminal.ts';
import type { AgentConfig } from '../config/agent-config.ts';
import type { LoadedConfig } from '../config/load-in-child.ts';
import { formatProblem } from '../config/problems.ts';
import { applyReloadable } from '../config/reload/config-diff.ts';
import { signatureOf } from '../config/sources/files.ts';
import { nameConflictAdvice } from '../enrollment/advice.ts';
import type { OwnCertificate } from '../enrollment/renewal.ts';
import { type AgentLogger, makeLogger } from '../logger.ts';
import type { AgentHost } from '../start/context.ts';
import { isUserError, oneLine } from '../startup-errors.ts';
import { followAddress, withAddress } from './own-address.ts';
import { openOwnCertificate } from './own-certificate.ts';
import { openCheckHost, openHost } from './real-host.ts';
import { type ServiceManager, serviceManager } from './service-manager.ts';
import { Signals } from './signals.ts';
import { TlsReloader } from './tls-reloader.ts';

/** The process exits if stopping the agent takes longer. Everything on disk is valid at any time. */
const stopTimeoutMs = 5_000;
/** The same for a restart with a new address. Nobody waits for it, and no member answers the old address, so each step takes its full time. */
const restartTimeoutMs = 30_000;

/** Resolves after a normal stop. Throws an `Exit` with a one-line message if the agent cannot start or has to stop. */
export async function runAgent(config: AgentConfig, reload: () => Promise<LoadedConfig>): Promise<void> {
  const logger = makeLogger(config);
  const manager = serviceManager(logger);
  const uncaught = handleUncaughtErrors(logger);
  const tls = new TlsReloader();
  const signals = new Signals();
  let folder: DataFolder | undefined;
  try {
    const certificate = await openOwnCertificate(config, tls);
    await tls.use(config);
    const opened = await openHost(config, logger, tls);
    folder = opened.folder;
    let run: Run = { ...opened, config, reload, logger, tls, certificate, manager, signals, uncaught };
    let end = await runOnce(run);
    while (end !== null) {
      if (isExpected(end, 'NODE_ID_IN_USE')) await takeNewNodeId(folder, config, end, logger);
      else if (end instanceof Error) throw new Exit(exitFailed, oneLine(end));
      else run = { ...run, config: end };
      // The previous run is now the one in this process, and no signal has killed that run.
      const host = { ...run.host, checkHost: openCheckHost(folder, logger), previousKill: null };
      end = await runOnce({ ...run, host });
    }
  } catch (error) {
    throw isUserError(error) ? new Exit(exitFailed, oneLine(error)) : error;
  } finally {
    await folder?.release();
    signals.close();
  }
}

interface UncaughtErrors {
  /** Stops the agent; null while it starts or stops. */
  end: ((error: Error) => void) | null;
}

/**
 * Without free file descriptors a library may throw an error that nothing catches. The agent logs it and continues, since it
 * retries what it could not open. Every other uncaught error ends the process; a running agent first announces the reason.
 */
function handleUncaughtErrors(logger: Logger): UncaughtErrors {
  const uncaught: UncaughtErrors = { end: null };
  process.on('uncaughtException', (error) => {
    const openFileError = findOpenFileError(error);
    if (openFileError !== undefined) return logger.error(`${openFileError}: ${error.message}`);
    if (uncaught.end === null) throw error;
    const failure = new Error(`internal error: ${oneLine(error)}`);
    logger.error(failure.message, { stack: error?.stack });
    uncaught.end(failure);
  });
  return uncaught;
}

interface Run {
  readonly host: AgentHost;
  readonly folder: DataFolder;
  readonly config: AgentConfig;
  readonly reload: () => Promise<LoadedConfig>;
  readonly logger: AgentLogger;
  readonly tls: TlsReloader;
  readonly certificate: OwnCertificate | undefined;
  readonly manager: ServiceManager;
  readonly signals: Signals;
  readonly uncaught: UncaughtErrors;
}

/**
 * Returns the error that stopped the agent, or null after a signal or `rollcall leave`. If the address of the host has changed, it
 * returns the configuration with which the agent must start again: gossip, Raft and the catalog learn a new address only from a start.
 */
async function runOnce({
  host,
  folder,
  config,
  reload,
  logger,
  tls,
  certificate,
  manager,
  signals,
  uncaught,
}: Run): Promise<Error | AgentConfig | null> {
  let current = config;
  let newAddress: AddressChoice | null = null;
  let end: (failure: Error | null) => void = () => {};
  const ended = new Promise<Error | null>((resolve) => {
    end = resolve;
  });
  try {
    const agent = await startAgent({
      config,
      host,
      folder,
      logger,
      // Loaded only by servers: a client agent would need more memory for it.
      startServer: config.server ? (await import('./start-server.ts')).startServer : null,
      keys: config.encrypt === null ? [] : [config.encrypt],
      certificate,
      readConfig: async () => {
        const loaded = configOrThrow(await reload(), logger);
        await tls.use(loaded);
        // A chosen address follows the network by itself, so a reload must not ask for a restart because of it.
        const choice = loaded.addressChoice && config.addressChoice;
        const next = choice === null ? loaded : withAddress(loaded, choice);
        current = { ...applyReloadable(current, next), addressChoice: config.addressChoice };
        return next;
      },
      configSignature: () => signatureOf(config.configPaths),
      onEnd: (failure) => end(failure),
    });
    logger.info(`agent ${config.nodeName} started`, { nodeId: folder.meta.nodeId, server: config.server });
    const removeSignalHandlers = handleSignals({ signals, logger, manager }, agent, () => {
      newAddress = null;
      end(null);
    });
    const stopFollowing = startTask(async (signal) => {
      newAddress = await followAddress(() => current, host, logger, signal);
      if (newAddress === null) return;
      logger.warn(
        `the network has changed: the agent restarts to advertise ${newAddress.address} instead of ${config.advertise.host}`,
      );
      end(null);
    });
    manager.ready();
    uncaught.end = end;
    const failure = await ended;
    uncaught.end = null;
    // With a new node id or a new address the agent starts again in this process.
    const startsAgain = newAddress !== null || isExpected(failure, 'NODE_ID_IN_USE');
    if (!startsAgain) manager.stopping();
    const exitCode = failure === null && !startsAgain ? 0 : exitFailed;
    const timer = setTimeout(
      () => process.exit(exitCode),
      newAddress === null ? stopTimeoutMs : restartTimeoutMs,
    );
    await Promise.all([stopFollowing(), agent.stop(failure)]);
    clearTimeout(timer);
    removeSignalHandlers();
    return failure ?? (newAddress && withAddress(current, newAddress));
  } catch (error) {
    if (isExpected(error, 'NODE_ID_IN_USE')) return error;
    throw error;
  }
}

/**
 * The data directory is a copy of another running agent's: this agent takes a new node id. Throws an `Exit` if the other agent
 * also has the same node name, or if the configuration sets `node_id`.
 */
async function takeNewNodeId(
  folder: DataFolder,
  config: AgentConfig,
  { data }: ExpectedError,
  logger: Logger,
): Promise<void> {
  const { nodeName, nodeId } = config;
  const { node, address } = data as NodeIdHolder;
  const other = `the agent ${node} (${address})`;
  if (nodeId !== null) {
    const text = `node_id ${nodeId} is in use by ${other}: remove node_id from the configuration, or set another one`;
    throw new Exit(exitFailed, text);
  }
  await folder.takeNewId();
  const { nodeId: id, copyOf } = folder.meta;
  logger.warn(`the data directory is a copy of that of ${other}: this agent takes the new node id ${id}`, {
    copyOf,
  });
  if (node !== nodeName) return;
  const text = `the node name ${nodeName} is in use by ${other}, from which this data directory was copied: ${nameConflictAdvice(config)}`;
  throw new Exit(exitFailed, text);
}

/** Returns the function that ends the handling. */
function handleSignals(
  { signals, logger, manager }: Pick<Run, 'signals' | 'logger' | 'manager'>,
  agent: Agent,
  end: () => void,
): () => void {
  return signals.handle({
    onStop(signal) {
      logger.info(`received ${signal}: the agent is stopping`);
      end();
    },
    onReload() {
      manager.reloading();
      // The agent logs what is wrong with the configuration, and continues with the old one.
      agent.reload().then(
        () => manager.ready(),
        () => manager.ready(),
      );
    },
  });
}

/** Logs warnings. Throws BAD_REQUEST with all errors, one per line. */
export function configOrThrow({ config, problems }: LoadedConfig, logger: Logger): AgentConfig {
  if (config !== null) {
    for (const problem of problems) logger.warn(formatProblem(problem));
    return config;
  }
  const errors = problems.filter(({ level }) => level === 'error').map(formatProblem);
  throw new ExpectedError('BAD_REQUEST', errors.join('\n'), { status: 500 });
}
