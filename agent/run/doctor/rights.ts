/** Permissions of the data directory, of private keys, and of the programs of script checks. */
import { access, constants, readdir, stat } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { hostFacts } from '../../../checks/host/host-facts.ts';
import { accessPath, type PathOperation } from '../../../checks/host/path-access.ts';
import { hostProcesses } from '../../../checks/host/process/processes.ts';
import { defaultPath, verifyProgram } from '../../../checks/script/verify-program.ts';
import { diskOperations } from '../../../proto/runtime/disk/disk-operations.ts';
import type { CheckDefinition } from '../../../proto/schema/definitions.ts';
import { codeOf, critical, orPassing, type Result, warning } from '../../../proto/schema/doctor-finding.ts';
import { joinNames } from '../../../proto/wording/join-names.ts';
import type { AgentConfig } from '../../config/agent-config.ts';

export async function examineRights(config: AgentConfig): Promise<readonly Result[]> {
  const { dataDir, tls, https, checks, services } = config;
  const problems = dataDir === null ? [] : await examineDataDir(dataDir);
  for (const path of new Set([tls?.keyFile, https?.keyFile])) {
    if (path && (await hasMode(path, constants.S_IROTH)))
      problems.push(warning(`The private key ${path} is readable by others.`, `chmod o-r ${path}`));
  }
  for (const path of config.configPaths) {
    if ((await hasMode(path, constants.S_IWOTH)) && !(await isConfigMap(path)))
      problems.push(warning(`The configuration ${path} is writable by others.`, `chmod o-w ${path}`));
  }
  for (const check of [...checks, ...services.flatMap((service) => service.checks)])
    problems.push(...(await examineScript(check)));
  return orPassing(problems, `Uid ${process.getuid?.()} may write the data and run the scripts.`);
}

/** `path`, or the nearest folder above it that exists. The agent creates the rest. */
export async function existingFolder(path: string): Promise<string> {
  return (await diskOperations.run(() => access(path)).catch(codeOf)) === 'ENOENT'
    ? existingFolder(dirname(path))
    : path;
}

/**
 * Reports paths in the data directory that this user cannot write. A single start of the agent as root is
 * enough to leave such files behind.
 */
async function examineDataDir(dataDir: string): Promise<Result[]> {
  // Skip this test while the disk hangs, because the test would hang too. `examineDisk` reports the hang.
  if (diskOperations.isHanging) return [];
  const folder = await existingFolder(dataDir);
  const denied = await unwritable(folder, folder === dataDir ? 2 : 0);
  if (denied.length === 0) return [];
  const advice = `Make ${dataDir} a writable directory of the agent's user (chown -R), or choose another data_dir.`;
  return [critical(`Uid ${process.getuid?.()} cannot write ${joinNames(denied)}.`, advice)];
}

async function unwritable(path: string, depth: number): Promise<string[]> {
  const code = await diskOperations.run(() => access(path, constants.W_OK)).catch(codeOf);
  // Ignore files that a running agent has just deleted, and `lost+found`, which belongs to the file system.
  if (code === 'ENOENT' || path.endsWith('/lost+found')) return [];
  if (code !== undefined) return [`${path} (${code})`];
  const names = depth === 0 ? [] : await diskOperations.run(() => readdir(path)).catch(() => []);
  return (await Promise.all(names.map((name) => unwritable(join(path, name), depth - 1)))).flat();
}

const mayExecute: PathOperation<void> = {
  direct: (path) => access(path, constants.X_OK),
  command: ['test', '-x'],
  parse: () => {},
};

async function examineScript({ id, spec }: CheckDefinition): Promise<Result[]> {
  if (spec.type !== 'script') return [];
  const path = spec.env.PATH ?? process.env.PATH ?? defaultPath;
  const found = await verifyProgram(
    { argv: spec.args, cwd: spec.cwd, path, sha256: spec.sha256 ?? '' },
    hostFacts(hostProcesses()),
  );
  if (!found.ok) return [critical(`The check ${id} cannot run: ${found.reason}`, '')];
  const program = found.argv[0]!;
  return accessPath(program, mayExecute).then(
    () => [],
    () => [critical(`The check ${id} cannot run: ${program} is not executable.`, `chmod +x ${program}`)],
  );
}

/**
 * Kubernetes mounts a ConfigMap read-only, but with the mode 0777. Outside a pod, a read-only mount proves
 * nothing: systemd makes /etc read-only for the agent alone.
 */
async function isConfigMap(path: string): Promise<boolean> {
  if (process.env.KUBERNETES_SERVICE_HOST === undefined) return false;
  return (await diskOperations.run(() => access(path, constants.W_OK)).catch(codeOf)) === 'EROFS';
}

function hasMode(path: string, bit: number): Promise<boolean> {
  return diskOperations
    .run(() => stat(path))
    .then(
      ({ mode }) => (mode & bit) !== 0,
      () => false,
    );
}
