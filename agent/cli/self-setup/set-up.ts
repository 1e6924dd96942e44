/**
 * Does the work of `rollcall init` or `rollcall enroll` for an agent that sets itself up. A folder in the data
 * directory takes the place of the configuration directory, which may be read-only in a container.
 */
import { readFile } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { isInImage } from '../../../checks/host/image.ts';
import {
  fingerprintOf,
  type JoinToken,
  parseJoinToken,
  roleText,
} from '../../../proto/enrollment/join-token.ts';
import { messageOf } from '../../../proto/errors.ts';
import type { Logger } from '../../../proto/runtime/logger.ts';
import type { AgentConfig } from '../../config/agent-config.ts';
import { defaultDataDir, type PlanRequest } from '../../config/enrollment-file.ts';
import { enrollmentFileName, ownConfigDir } from '../../config/enrollment-paths.ts';
import { type LoadRequest, loadConfig } from '../../config/load.ts';
import { thisHost } from '../../config/sources/host-addresses.ts';
import { plainAt } from '../../config/sources/source-tree.ts';
import { validityOf } from '../../link/enrollment/renewal.ts';
import { makeLogger } from '../../logger.ts';
import { enrollHost } from '../commands/enroll.ts';
import { createCluster } from '../commands/init.ts';
import { NotYet } from '../enrollment/attempt.ts';
import { HostFiles } from '../enrollment/host-files.ts';
import { profileOf } from '../enrollment/host-profile.ts';
import { linkLocalTokens } from '../enrollment/local-tokens.ts';
import { defaultConfigDir, httpUrlOf } from '../enrollment/own-address.ts';
import { Exit, exitFailed, type Io } from '../terminal.ts';
import type { Setup } from './in-child.ts';

const firstRetryMs = 500;
const retryMsMax = 10_000;

/**
 * Returns the paths and flags with which the agent runs. It asks no server if the host is set up already.
 * Rejects with an `Exit` or an `ExpectedError` if waiting cannot help.
 */
export async function setUp({ request, enrollTokenFile, isRemoved }: Setup, io: Io): Promise<LoadRequest> {
  // Arguments such as `agent --init` replace the command of the image, and with it the option --config.
  const paths = request.paths.length === 0 && isInImage() ? [defaultConfigDir] : request.paths;
  const { tree } = await loadConfig({ ...request, paths, partial: true });
  const setting = (key: string) => plainAt(tree, key.split('.'));
  if (setting('enrollment.directory') !== undefined)
    throw new Exit(
      exitFailed,
      'the configuration already has an enrollment: leave out --init and --enroll-token-file',
    );
  const dataDir = resolve(String(setting('data_dir') ?? defaultDataDir));
  const logger = makeLogger({
    logLevel: 'info',
    logJson: setting('log_json') === true,
    nodeName: String(setting('node_name')),
  });
  const files = await HostFiles.open(ownConfigDir(dataDir), dataDir);
  const flags = { ...request.flags, dataDir };
  if (isRemoved) logger.warn('the servers no longer know this host, so it tries to enroll again');
  if (isRemoved || !(await isSetUp(files))) {
    await withFirstHostName(files, async (hostname) => {
      const plan = {
        configDir: files.configDir,
        agentPaths: paths,
        flags,
        host: { ...thisHost(), hostname },
      };
      if (enrollTokenFile !== undefined) return enroll(enrollTokenFile, plan, logger, io);
      await createCluster(plan);
      logger.info('created a new cluster: to add a host, run `rollcall join-token create` here');
    });
  } else if (enrollTokenFile !== undefined) await warnOfOtherCluster(enrollTokenFile, files, logger);
  const complete = { paths: [files.configDir, ...paths], flags };
  // The agent reports the errors of the configuration.
  const { config } = await loadConfig({ ...complete, isStarting: true });
  if (config !== null) await announceToken(config, files, logger, io);
  return complete;
}

/** A first setup writes `enrollment.yaml` last. A host that enrolls again deletes its certificate first. */
async function isSetUp(files: HostFiles): Promise<boolean> {
  const { paths, configDir } = files;
  const has = async (path: string) => (await files.read(path)) !== null;
  const certificate = await files.read(paths.certificate);
  if (certificate === null || !(await has(join(configDir, enrollmentFileName)))) return false;
  // Servers and remote agents renew an expired certificate without a join token.
  const isClient = (await has(paths.gossipKey)) && !(await has(paths.caKey));
  return !isClient || validityOf(certificate).untilWallMs > Date.now();
}

/**
 * Runs `work` with the host name of a setup that was killed, or else with the current one. A new container may
 * have another host name, while the key in its volume is already enrolled under the earlier one.
 */
async function withFirstHostName(files: HostFiles, work: (name: string) => Promise<void>): Promise<void> {
  const path = files.paths.hostName;
  // This call refuses a directory that belongs to another program.
  await files.meta();
  const name = await files.locked(() => files.readOrCreate(path, () => thisHost().hostname));
  await work(name).finally(() => files.remove(path));
}

async function enroll(tokenFile: string, plan: PlanRequest, logger: Logger, io: Io): Promise<void> {
  const request = { ...plan, profile: profileOf({}) };
  // The command's advice is for a person who has yet to start the agent, so only its warnings are logged.
  const output: Io = { ...io, print: async () => {}, printError: async (text) => logger.warn(text.trim()) };
  for (let retryMs = firstRetryMs; ; retryMs = Math.min(2 * retryMs, retryMsMax)) {
    // Kubernetes replaces the file when an operator corrects the token.
    const token = await readToken(tokenFile);
    try {
      await enrollHost({ token, request, proxy: undefined, waitMs: 0 }, output);
      return logger.info(`this host has enrolled as a ${roleText(token.role)}`);
    } catch (error) {
      if (!(error instanceof NotYet)) throw error;
      logger.warn(`this host cannot enroll yet, and keeps trying: ${error.message}`);
    }
    await pause(retryMs * (0.5 + Math.random() / 2));
  }
}

function readToken(file: string): Promise<JoinToken> {
  return readFile(file, 'utf8')
    .then(parseJoinToken)
    .catch((error: unknown) => {
      throw new Exit(exitFailed, `this host needs a join token in ${file}: ${messageOf(error)}`);
    });
}

/** A wrong token must neither stop the monitoring of an enrolled host, nor delete its data. */
async function warnOfOtherCluster(tokenFile: string, files: HostFiles, logger: Logger): Promise<void> {
  const token = await readToken(tokenFile).catch(() => null);
  const ca = await files.read(files.paths.ca);
  if (token === null || ca === null || fingerprintOf(ca) === token.caFingerprint) return;
  logger.warn(
    `the join token in ${tokenFile} is ignored, because this host belongs to another cluster: to move the host, stop the agent and empty ${files.dataDir}`,
  );
}

/** Tells commands and people where the token is. A new container has neither the old log nor the old link. */
async function announceToken(config: AgentConfig, files: HostFiles, logger: Logger, io: Io): Promise<void> {
  const url = httpUrlOf(config.clientHosts, config.ports.http);
  if (url !== null) await linkLocalTokens(files.configDir, url, io);
  if (!config.server) return;
  const path = files.adminTokenPath('server');
  logger.info(
    `the operator token, which has all rights, is in ${path}. In a container, read it with \`docker exec CONTAINER cat ${path}\``,
  );
  if (url !== null)
    logger.info(`to log in, open ${url}/ui (from elsewhere through an SSH tunnel) and paste that token`);
}
