/** Runs an agent, and on a server host its server, until it ends. */

import { findOpenFileError } from '../../../checks/open-file-limits.ts';
import { ExpectedError, isExpected } from '../../../proto/errors.ts';
import type { Logger } from '../../../proto/logger.ts';
import type { NodeIdHolder } from '../../../proto/rpc.ts';
import type { DataFolder } from '../../../proto/store/data-dir.ts';
import { type Agent, startAgent } from '../../agent.ts';
import type { AgentConfig } from '../../config/agent-config.ts';
import type { LoadedConfig } from '../../config/load-in-child.ts';
import { formatProblem } from '../../config/problems.ts';
import { signatureOf } from '../../config/sources/files.ts';
import { nameConflictAdvice } from '../../enrollment/advice.ts';
import type { OwnCertificate } from '../../enrollment/renewal.ts';
import { type AgentLogger, makeLogger } from '../../logger.ts';
import type { AgentHost } from '../../start/context.ts';
import { isUserError, oneLine } from '../../startup-errors.ts';
import { openOwnCertificate } from '../enrollment/own-certificate.ts';
import { Exit, exitFailed } from '../terminal.ts';
import { openCheckHost, openHost } from './real-host.ts';
import { type ServiceManager, serviceManager } from './service-manager.ts';
import { TlsReloader } from './tls-reloader.ts';

/** The process exits if stopping the agent takes longer. Everything on disk is valid at any time. */
const stopTimeoutMs = 5_000;

/** Resolves after a normal stop. Throws an `Exit` with a one-line message if the agent cannot start or has to stop. */
export async function runAgent(config: AgentConfig, reload: () => Promise<LoadedConfig>): Promise<void> {
  const logger = makeLogger(config);
  const manager = serviceManager(logger);
  const uncaught = handleUncaughtErrors(logger);
  const tls = new TlsReloader();
  let folder: DataFolder | undefined;
  try {
    const certificate = await openOwnCertificate(config, tls);
    await tls.use(config);
    const opened = await openHost(config, logger, tls);
    folder = opened.folder;
    const run: Run = { ...opened, config, reload, logger, tls, certificate, manager, uncaught };
    let failure = await runOnce(run);
    while (isExpected(failure, 'NODE_ID_IN_USE')) {
      await takeNewNodeId(folder, config, failure, logger);
      failure = await runOnce({ ...run, host: { ...run.host, checkHost: openCheckHost(folder, logger) } });
    }
    if (failure !== null) throw new Exit(exitFailed, oneLine(failure));
  } catch (error) {
    throw isUserError(error) ? new Exit(exitFailed, oneLine(error)) : error;
  } finally {
    await folder?.release();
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
  readonly uncaught: UncaughtErrors;
}

/** Returns the error that stopped the agent, or null after a signal or `rollcall leave`. */
async function runOnce({
  host,
  folder,
  config,
  reload,
  logger,
  tls,
  certificate,
  manager,
  uncaught,
}: Run): Promise<Error | null> {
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
        const next = configOrThrow(await reload(), logger);
        await tls.use(next);
        return next;
      },
      configSignature: () => signatureOf(config.configPaths),
      onEnd: (failure) => end(failure),
    });
    logger.info(`agent ${config.nodeName} started`, { nodeId: folder.meta.nodeId, server: config.server });
    const removeSignalHandlers = handleSignals(agent, logger, manager, () => end(null));
    manager.ready();
    uncaught.end = end;
    const failure = await ended;
    uncaught.end = null;
    // With a new node id the agent starts again in this process.
    if (!isExpected(failure, 'NODE_ID_IN_USE')) manager.stopping();
    const timer = setTimeout(() => process.exit(failure === null ? 0 : exitFailed), stopTimeoutMs);
    await agent.stop(failure);
    clearTimeout(timer);
    removeSignalHandlers();
    return failure;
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

/** SIGTERM and SIGINT stop the agent; a second one exits at once. SIGHUP reloads the configuration. */
function handleSignals(agent: Agent, logger: Logger, manager: ServiceManager, end: () => void): () => void {
  let isStopping = false;
  const onStop = (signal: NodeJS.Signals) => {
    if (isStopping) process.exit(exitFailed);
    isStopping = true;
    logger.info(`${signal}: leaving`);
    end();
  };
  const onReload = () => {
    manager.reloading();
    // The agent logs what is wrong with the configuration, and continues with the old one.
    agent.reload().then(
      () => manager.ready(),
      () => manager.ready(),
    );
  };
  process.on('SIGTERM', onStop).on('SIGINT', onStop).on('SIGHUP', onReload);
  return () => process.off('SIGTERM', onStop).off('SIGINT', onStop).off('SIGHUP', onReload);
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
