/**
 * Finds what would stop an agent after it has loaded a valid configuration: errors with certificates, keys,
 * the data directory and ports. It calls the same functions as a starting agent, but writes nothing.
 */

import { existsSync } from 'node:fs';
import { access, constants, readdir, realpath, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { messageOf } from '../../../proto/errors.ts';
import { RealDisk } from '../../../proto/runtime/disk/disk.ts';
import { inspectDataDir, subfolders } from '../../../proto/runtime/store/data-dir.ts';
import { refuseOldData } from '../../../server/raft/consensus/old-data.ts';
import type { AgentConfig } from '../../config/agent-config.ts';
import { openNetworkProblem, refuseOpenNetwork } from '../../config/open-network.ts';
import { type Problem, Problems } from '../../config/problems.ts';
import { type ReadText, readText } from '../../config/sources/files.ts';
import { loadAuthority } from '../../run/daemon/authority.ts';
import { openOwnCertificate } from '../../run/daemon/own-certificate.ts';
import { TlsReloader } from '../../run/daemon/tls-reloader.ts';
import { savedKeys } from '../../run/doctor/diagnose.ts';
import { listenProblems } from '../../run/doctor/ports.ts';
import { existingFolder } from '../../run/doctor/rights.ts';
import { lockOwner } from '../../run/host/folder-lock.ts';
import { testWithPortLock } from '../../run/host/port-lock.ts';
import { hostOfService } from './as-service.ts';
import type { ServiceUnit } from './service-unit.ts';

const at = { file: 'start', line: 0, column: 0 };

/**
 * Returns the problems that an agent would meet when starting with this configuration. `dataDir` is null if
 * the agent has none or if it is unknown. `unit` is the systemd service that starts the agent, if any.
 */
export async function startProblemsOf(given: AgentConfig, unit?: ServiceUnit): Promise<readonly Problem[]> {
  const { stateDirectories = [], writableFolders = null, mayUseLowPorts = false } = unit ?? {};
  const read = (unit && hostOfService(unit).read) ?? readText;
  const isCreatedBySystemd = stateDirectories.some((path) => path === given.dataDir && !existsSync(path));
  const dataDir = isCreatedBySystemd ? null : given.dataDir;
  const config = { ...given, dataDir };
  const problems = new Problems();
  const attempt = (work: Promise<unknown>) =>
    work.catch((error: unknown) => problems.error(at, [], messageOf(error)));
  await attempt(examineNetwork(config, problems));
  await attempt(readCertificates(config, read));
  if (config.server && config.enrollment !== null) await attempt(loadAuthority(config));
  if (dataDir !== null) {
    await attempt(examineDataDir(config, dataDir, problems));
    await attempt(savedKeys(config));
    if (writableFolders !== null && !(await isBelowOneOf(dataDir, writableFolders))) {
      const text = `${dataDir} is read-only for the service (ProtectSystem=strict): add ReadWritePaths=${dataDir} with \`systemctl edit rollcall\``;
      problems[config.server ? 'error' : 'warning'](at, [], text);
    }
  }
  const ofPorts = await testWithPortLock(config, async () => {
    // Ignore ports in use if the agent may be running, because it would hold those ports itself.
    const mayBeRunning = dataDir === null || (await lockOwner(dataDir)) !== null;
    const ignored = [...(mayBeRunning ? ['EADDRINUSE'] : []), ...(mayUseLowPorts ? ['EACCES'] : [])];
    return listenProblems(config, ignored);
  });
  if (ofPorts === null)
    problems.warning(
      at,
      [],
      'the ports were not tested: an agent is starting, or another command is testing them',
    );
  for (const { Message } of ofPorts ?? []) problems.error(at, [], Message);
  return problems.sorted([]);
}

async function examineNetwork(config: AgentConfig, problems: Problems): Promise<void> {
  const { dataDir } = config;
  // `examineDataDir` reports a directory that cannot be used.
  const meta =
    dataDir === null ? undefined : await inspectDataDir(new RealDisk(), dataDir).catch(() => undefined);
  refuseOpenNetwork(config, meta);
  const problem = openNetworkProblem(config);
  if (problem !== null) problems.warning(at, [], problem);
}

/**
 * Loads the certificates as a starting agent would. A server renews its own expired certificate at the start,
 * but here the new certificate is kept in memory and not written.
 */
async function readCertificates(config: AgentConfig, read: ReadText): Promise<void> {
  let renewed: string | undefined;
  const tls = new TlsReloader(async (path) => (path === config.tls?.certFile && renewed) || read(path));
  await openOwnCertificate(config, tls, async (certificate) => {
    renewed = certificate;
  });
  await tls.use(config);
}

async function examineDataDir(
  { server, nodeId }: AgentConfig,
  dataDir: string,
  problems: Problems,
): Promise<void> {
  const folder = await existingFolder(dataDir);
  const parts = subfolders.map((name) => join(dataDir, name));
  const files = await Promise.all(
    parts.map(async (part) => (await readdir(part).catch(() => [])).map((name) => join(part, name))),
  );
  const advice = `give ${dataDir} and its files to the user of the agent (chown -R)`;
  const unreadable = await firstDenied([...parts, ...files.flat()], constants.R_OK);
  if (unreadable !== undefined) throw new Error(`cannot read ${unreadable}: ${advice}`);
  // Files in `local` need not be writable. The agent replaces them instead of modifying them, which needs
  // write access only to the folder.
  const changed = files.flat().filter((path) => !path.startsWith(join(dataDir, 'local/')));
  const unwritable = await firstDenied([folder, ...parts, ...changed], constants.W_OK);
  if (unwritable !== undefined) {
    const text = `cannot write ${unwritable}${server ? '' : ', so the agent would keep its state only in memory'}: ${advice}`;
    problems[server ? 'error' : 'warning'](at, [], text);
  }
  if (await stat(dataDir).catch(() => null))
    await inspectDataDir(new RealDisk(), dataDir, nodeId ?? undefined);
  if (server) await refuseOldData(new RealDisk(), dataDir);
}

async function isBelowOneOf(path: string, folders: readonly string[]): Promise<boolean> {
  const real = async (each: string) => join(await realpath(each).catch(() => each), '/');
  const own = await real(path);
  return (await Promise.all(folders.map(real))).some((folder) => own.startsWith(folder));
}

async function firstDenied(paths: readonly string[], mode: number): Promise<string | undefined> {
  for (const path of paths) {
    const code = await access(path, mode).catch((error: NodeJS.ErrnoException) => error.code);
    if (code !== undefined && code !== 'ENOENT') return path;
  }
  return undefined;
}
