/** Runs an agent until it ends, including the embedded server if the agent is a server. */

import { existsSync } from 'node:fs';
import { findOpenFileError } from '../../../checks/open-file-limits.ts';
import { ExpectedError, isExpected } from '../../../proto/errors.ts';
import { RealDisk } from '../../../proto/runtime/disk/disk.ts';
import { hostZone, hostZoneAdvice } from '../../../proto/runtime/host-zone.ts';
import { timeBudget } from '../../../proto/runtime/listeners/time-budget.ts';
import type { Logger } from '../../../proto/runtime/logger.ts';
import type { DataFolder } from '../../../proto/runtime/store/data-dir.ts';
import { startTask } from '../../../proto/runtime/tasks/tasks.ts';
import type { AddressChoice } from '../../config/address/choose-address.ts';
import type { AgentConfig } from '../../config/agent-config.ts';
import type { LoadRequest } from '../../config/load.ts';
import type { LoadedConfig } from '../../config/load-in-child.ts';
import { openingsOf, refuseOpenNetwork } from '../../config/open-network.ts';
import { formatProblem } from '../../config/problems.ts';
import { applyReloadable } from '../../config/reload/config-diff.ts';
import { signatureOf } from '../../config/sources/files.ts';
import { startThreadEarly } from '../../gossip/runtime/new-thread.ts';
import type { OwnCertificate } from '../../link/enrollment/renewal.ts';
import { type AgentLogger, makeLogger } from '../../logger.ts';
import { isUserError, oneLine } from '../../startup-errors.ts';
import { type Agent, startAgent } from '../agent.ts';
import { startWithPortLock } from '../host/port-lock.ts';
import type { AgentHost, AgentOptions } from '../start/context.ts';
import { exitCodeAfterLeave, exitCodeOf, exitFailed, exitProcess } from './exit.ts';
import { takeNewNodeId } from './new-node-id.ts';
import { followAddress, withAddress } from './own-address.ts';
import { openOwnCertificate } from './own-certificate.ts';
import { openCheckHost, openHost } from './real-host.ts';
import { type ServiceManager, serviceManager } from './service-manager.ts';
import { Signals } from './signals.ts';
import { TlsReloader } from './tls-reloader.ts';

type Reload = (options: Pick<LoadRequest, 'files' | 'isStarting'>) => Promise<LoadedConfig>;

/**
 * If stopping the agent takes longer than this, the process exits anyway. That is safe because the files on
 * disk are valid at all times. The time in which a server moves its agents away does not count.
 */
const stopTimeoutMs = 5_000;
/**
 * The same for a server that takes its last snapshot, and for an agent that restarts with a new address. No
 * member answers the old address, so each step of that shutdown runs into its own timeout.
 */
const longStopTimeoutMs = 30_000;

/** How long the process may stay alive after the agent has stopped. */
const lingerMsMax = 3_000;

/**
 * Resolves with the exit code, and with a one-line reason if the agent cannot start or has to stop. After a
 * normal stop the reason is ''. `enrollAgain` is called when the servers no longer know this host, and the
 * agent then starts with the new keys. Rejects only with the error of that call, or because of a bug.
 */
export async function runAgent(
  config: AgentConfig,
  reload: Reload,
  enrollAgain?: () => Promise<unknown>,
): Promise<{ reason: string; exitCode: number }> {
  if (config.remote === null) startThreadEarly();
  const logger = makeLogger(config);
  const { doubt } = hostZone();
  if (doubt) logger.warn(`${doubt} ${hostZoneAdvice}`);
  const manager = serviceManager(logger);
  const uncaught = handleUncaughtErrors(logger);
  const tls = new TlsReloader();
  const signals = new Signals(logger);
  let folder: DataFolder | undefined;
  let exitCode = exitFailed;
  const failWith = (error: Error) => {
    exitCode = exitCodeOf(error);
    return { reason: oneLine(error), exitCode };
  };
  try {
    // This comes first, because even opening the certificate can write to the data directory.
    if (config.server && config.dataDir !== null) {
      const { refuseOldData } = await import('../../../server/raft/consensus/old-data.ts');
      await refuseOldData(new RealDisk(), config.dataDir);
    }
    // Without this, a refused agent would leave a data directory behind.
    if (config.dataDir === null || !existsSync(`${config.dataDir}/meta.json`))
      refuseOpenNetwork(config, undefined);
    const certificate = await openOwnCertificate(config, tls);
    await tls.use(config);
    const opened = await openHost(config, logger, tls);
    folder = opened.folder;
    const endsIfRemoved = enrollAgain !== undefined;
    let run: Run = {
      ...opened,
      endsIfRemoved,
      config,
      reload,
      logger,
      tls,
      certificate,
      manager,
      signals,
      uncaught,
    };
    let end = await runOnce(run);
    while (typeof end !== 'number') {
      if (isExpected(end, 'NODE_ID_IN_USE')) await takeNewNodeId(folder, config, end, logger);
      else if (enrollAgain && isExpected(end, 'NODE_REMOVED')) {
        signals.close();
        await enrollAgain();
        run = { ...run, config: configOrThrow(await reload({ isStarting: true }), logger) };
        await tls.use(run.config);
      } else if (end instanceof Error) return failWith(end);
      else run = { ...run, config: end };
      // The agent starts again inside the same process. Clear `previousKill`, because the run that has just
      // ended was not killed by a signal.
      const host = { ...run.host, checkHost: openCheckHost(run.config, folder, logger), previousKill: null };
      end = await runOnce({ ...run, host });
    }
    exitCode = end;
    return { reason: '', exitCode };
  } catch (error) {
    if (isUserError(error)) return failWith(error);
    throw error;
  } finally {
    // Force the exit if the process has not ended by itself in time. A file operation or a script that hangs
    // would otherwise keep the process alive.
    setTimeout(exitProcess, lingerMsMax, exitCode).unref();
    await folder?.release();
    signals.close();
  }
}

interface UncaughtErrors {
  /**
   * Function that stops the agent because of an uncaught error. Null while the agent is starting or stopping.
   */
  end: ((error: Error) => void) | null;
}

/**
 * Installs the handler for uncaught errors. When the process has no free file descriptors, a library may
 * throw an error that nothing catches. The agent logs that error and continues, because it retries whatever
 * it could not open. Every other uncaught error ends the process, and a running agent first announces the
 * reason to the cluster.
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
  readonly reload: Reload;
  readonly logger: AgentLogger;
  readonly tls: TlsReloader;
  readonly certificate: OwnCertificate | undefined;
  readonly manager: ServiceManager;
  readonly signals: Signals;
  readonly uncaught: UncaughtErrors;
  readonly endsIfRemoved: boolean;
}

/**
 * Starts the agent and waits until it ends. Returns the error that stopped it, or the exit code after
 * SIGTERM, SIGINT or `rollcall leave`. If the host's address has changed, returns the configuration with
 * which to start again, because gossip, Raft and the catalog learn a new address only when the agent starts.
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
  endsIfRemoved,
}: Run): Promise<Error | AgentConfig | number> {
  let normalExitCode = 0;
  let current = config;
  let newAddress: AddressChoice | null = null;
  const { promise: ended, resolve: end } = Promise.withResolvers<Error | null>();
  let mayRestart = false;
  const drainEnd = new AbortController();
  timeBudget.isEnabled = config.server;
  refuseOpenNetwork(config, folder.meta);
  // If the disk is full, the next start tries again.
  if (!folder.meta.refusesOpenNetwork && openingsOf(config).length === 0)
    await folder.update({ refusesOpenNetwork: true }).catch(() => {});
  try {
    const options: AgentOptions = {
      config,
      host,
      folder,
      logger,
      // Only servers import the server code, which saves memory on client agents.
      startServer: config.server ? (await import('./start-server.ts')).startServer : null,
      keys: config.encrypt === null ? [] : [config.encrypt],
      certificate,
      endsIfRemoved,
      readConfig: async (files) => {
        // Files that are already in effect must load as they did at the start.
        const loaded = configOrThrow(await reload({ files, isStarting: files !== undefined }), logger);
        refuseOpenNetwork(loaded, folder.meta);
        await tls.use(loaded);
        // Keep an automatically chosen address during a reload. The agent follows network changes by itself,
        // so the reload must not report that a restart is needed.
        const choice = loaded.addressChoice && config.addressChoice;
        const next = choice === null ? loaded : withAddress(loaded, choice);
        current = { ...applyReloadable(current, next), addressChoice: config.addressChoice };
        return next;
      },
      configSignature: () => signatureOf(config.configPaths),
      onEnd: (failure) => {
        if (failure === null) normalExitCode = exitCodeAfterLeave();
        drainEnd.abort();
        end(failure);
      },
    };
    const agent = await startWithPortLock(config, logger, () => {
      signals.listen();
      return startAgent(options);
    });
    logger.info(`agent ${config.nodeName} started`, { nodeId: folder.meta.nodeId, server: config.server });
    const removeSignalHandlers = handleSignals({ signals, logger, manager }, agent, (signal) => {
      // A service manager restarts with SIGTERM. But the first process of a container takes all others with it.
      mayRestart = signal === 'SIGTERM' && process.pid !== 1;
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
    uncaught.end = end;
    if ((await Promise.race([ended, agent.ready().then(() => 'ready')])) === 'ready') manager.ready();
    const failure = await ended;
    uncaught.end = null;
    // With a new node id, address or enrollment, the agent starts again in this process.
    const startsAgain =
      newAddress !== null ||
      isExpected(failure, 'NODE_ID_IN_USE') ||
      (endsIfRemoved && isExpected(failure, 'NODE_REMOVED'));
    if (!startsAgain) manager.stopping();
    const exitCode = startsAgain ? exitFailed : failure === null ? normalExitCode : exitCodeOf(failure);
    const followingEnded = stopFollowing();
    if (failure === null && !startsAgain)
      await signals.interruptible(drainEnd, () => agent.drain(drainEnd.signal));
    const timer = setTimeout(
      () => exitProcess(exitCode),
      newAddress !== null || (current.server && failure === null) ? longStopTimeoutMs : stopTimeoutMs,
    );
    await Promise.all([followingEnded, agent.stop(failure, mayRestart && failure === null)]);
    clearTimeout(timer);
    removeSignalHandlers();
    return failure ?? (newAddress === null ? normalExitCode : withAddress(current, newAddress));
  } catch (error) {
    if (isExpected(error, 'NODE_ID_IN_USE') || isExpected(error, 'NODE_REMOVED')) return error;
    throw error;
  }
}

/**
 * Stops or reloads the agent when the process receives a Unix signal. Returns a function that removes the
 * handlers.
 */
function handleSignals(
  { signals, logger, manager }: Pick<Run, 'signals' | 'logger' | 'manager'>,
  agent: Agent,
  end: (signal: string) => void,
): () => void {
  return signals.handle({
    onStop(signal) {
      logger.info(`received ${signal}: the agent is stopping`);
      end(signal);
    },
    onReload() {
      manager.reloading();
      // Report readiness to systemd even if the reload fails. The agent then logs the errors and continues
      // with its old configuration.
      agent.reload().then(
        () => manager.ready(),
        () => manager.ready(),
      );
    },
  });
}

/**
 * Returns the loaded configuration and logs its warnings. Throws BAD_REQUEST with all errors, one per line.
 */
export function configOrThrow({ config, problems }: LoadedConfig, logger: Logger): AgentConfig {
  if (config !== null) {
    for (const problem of problems) logger.warn(formatProblem(problem));
    return config;
  }
  const errors = problems.filter(({ level }) => level === 'error').map(formatProblem);
  throw new ExpectedError('BAD_REQUEST', errors.join('\n'), { status: 500 });
}
