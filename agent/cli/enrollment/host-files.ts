/**
 * What `rollcall init` and `rollcall enroll` write. Each file is replaced atomically, and the configuration is the last one, so a
 * run that was interrupted leaves no agent that starts with a part of its keys, and the next run continues with the same ones.
 */

import { generateKeyPairSync } from 'node:crypto';
import { access, chmod, constants, mkdir, readFile, rm, rmdir, stat } from 'node:fs/promises';
import { dirname, join, relative } from 'node:path';
import { hashSecret } from '../../../proto/acl/secret.ts';
import type { Role } from '../../../proto/enrollment/join-token.ts';
import { ExpectedError } from '../../../proto/errors.ts';
import { hostRandom } from '../../../proto/host-random.ts';
import type { EnrollingHost } from '../../../proto/schema/rpc/enrollment.ts';
import { writeFileAtomically } from '../../../proto/store/atomic-file.ts';
import { inspectDataDir } from '../../../proto/store/data-dir.ts';
import { writeError } from '../../../proto/store/disk-errors.ts';
import { makeSecret } from '../../../proto/text/own-secrets.ts';
import { existingFolder } from '../../doctor/rights.ts';
import {
  adminTokenNames,
  type EnrollmentFiles,
  enrollmentFileName,
  enrollmentFiles,
  recoveryTokenName,
} from '../../enrollment/files.ts';
import { RealDisk } from '../../host/disk.ts';
import { folderLock } from '../../host/folder-lock.ts';
import { makeDataDirPrivate } from '../../host/private-data-dir.ts';

export interface HostSecrets {
  /** The private key, as PEM. */
  readonly key: string;
  readonly secretHashes: EnrollingHost['secretHashes'];
}

type Owner = { readonly uid: number; readonly gid: number };

export class HostFiles {
  readonly configDir: string;
  readonly dataDir: string;
  readonly paths: EnrollmentFiles;
  /** Whether a file was written or removed. */
  hasChanged = false;
  readonly #disk = new RealDisk();
  /** The user of the service, if this process is root and the data directory belongs to another user. */
  readonly #owner: Owner | null;
  /** Files and folders that did not exist before, in the order of their creation. */
  readonly #created: string[] = [];

  private constructor(configDir: string, dataDir: string, owner: Owner | null) {
    this.configDir = configDir;
    this.dataDir = dataDir;
    this.paths = enrollmentFiles(dataDir);
    this.#owner = owner;
  }

  /** Both paths are absolute. Writes nothing. Rejects with an `ExpectedError` if one of the directories cannot be used. */
  static async open(configDir: string, dataDir: string): Promise<HostFiles> {
    if (isInside(configDir, dataDir)) {
      throw new ExpectedError('BAD_REQUEST', '--config must be a directory outside of --data-dir');
    }
    for (const folder of [configDir, dataDir]) {
      await access(await existingFolder(folder), constants.W_OK).catch(({ code }: NodeJS.ErrnoException) => {
        const text = `cannot write ${folder} (${code}): use sudo, or choose directories with --config and --data-dir`;
        throw new ExpectedError('CANNOT_WRITE', text);
      });
    }
    const found = await stat(dataDir).catch(() => null);
    return new HostFiles(configDir, dataDir, process.geteuid?.() === 0 && found?.uid ? found : null);
  }

  /** '' if the data directory belongs to no cluster. Rejects if the agent could not use the directory. */
  async clusterId(): Promise<string> {
    return (await this.#as(this.dataDir, () => inspectDataDir(this.#disk, this.dataDir)))?.clusterId ?? '';
  }

  /** '' if no agent has used the data directory. */
  async nodeId(): Promise<string> {
    return (await this.#as(this.dataDir, () => inspectDataDir(this.#disk, this.dataDir)))?.nodeId ?? '';
  }

  /** Creates the directories, and runs `work` while no other `init` or `enroll` uses them. Call it after `clusterId`, which refuses a foreign directory. */
  async locked<T>(work: () => Promise<T>): Promise<T> {
    // The service must be able to read the configuration, whatever the umask of its administrator is.
    await this.#makeFolder(this.configDir, 0o755);
    await this.#makeFolder(this.dataDir, 0o700);
    await this.#makeFolder(this.paths.directory, 0o700);
    // If that fails, the new files are private all the same, and the agent warns when it starts.
    await this.#as(this.dataDir, () => makeDataDirPrivate(this.dataDir));
    const release = await folderLock.acquire(this.paths.directory);
    try {
      return await work();
    } finally {
      await release();
    }
  }

  /** Without the newline at its end; null if the file does not exist. */
  async read(path: string): Promise<string | null> {
    try {
      return (await this.#as(path, () => readFile(path, 'utf8'))).trimEnd();
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === 'ENOENT') return null;
      throw writeError(path, error);
    }
  }

  async write(path: string, text: string, mode = 0o600): Promise<void> {
    const before = await this.read(path);
    if (before === text.trimEnd()) return;
    await this.#change(path, () =>
      writeFileAtomically(this.#disk, path, Buffer.from(`${text.trimEnd()}\n`), { mode }),
    );
    if (before === null) this.#created.push(path);
  }

  /** The content of the file, which is written first if it does not exist. */
  async readOrCreate(path: string, make: () => string): Promise<string> {
    const text = (await this.read(path)) ?? make().trimEnd();
    await this.write(path, text);
    return text;
  }

  async remove(path: string): Promise<void> {
    if ((await this.read(path)) !== null) await this.#change(path, () => rm(path));
  }

  /** `text` null: the file is up to date. */
  async writeConfiguration(text: string | null): Promise<void> {
    if (text !== null) await this.write(join(this.configDir, enrollmentFileName), text, 0o644);
  }

  adminTokenPath(role: Role): string {
    return join(this.configDir, adminTokenNames[role]);
  }

  /** Generates what is missing. Only the hashes of the tokens leave this host. */
  async secrets(role: Role): Promise<HostSecrets> {
    const { paths } = this;
    const key = await this.readOrCreate(paths.key, generateKey);
    const hashOf = async (path: string) => hashSecret(await this.readOrCreate(path, generateToken));
    const recovery = await this.readOrCreate(paths.recoveryToken, generateToken);
    await this.write(join(this.configDir, recoveryTokenName), recovery);
    const secretHashes = {
      agent: await hashOf(paths.agentToken),
      dns: await hashOf(paths.dnsToken),
      admin: await hashOf(this.adminTokenPath(role)),
    };
    return { key, secretHashes };
  }

  /** For a host that was removed: whoever has its old secrets must not get its new rights. The key goes last, since it marks them as revoked. */
  async forgetSecrets(): Promise<void> {
    const { certificate, init, agentToken, dnsToken, recoveryToken, key } = this.paths;
    const adminTokens = [this.adminTokenPath('server'), this.adminTokenPath('client')];
    for (const path of [certificate, init, agentToken, dnsToken, recoveryToken, ...adminTokens, key])
      await this.remove(path);
  }

  /** Removes what this run has created, except for folders that have other files by now. */
  async undo(): Promise<void> {
    for (const path of this.#created.splice(0).reverse())
      await this.#change(path, () =>
        rmdir(path).catch(({ code }) => (code === 'ENOTDIR' ? rm(path) : undefined)),
      );
  }

  async #makeFolder(folder: string, mode: number): Promise<void> {
    if (await stat(folder).catch(() => null)) return;
    await this.#makeFolder(dirname(folder), 0o755);
    await this.#change(folder, async () => {
      await mkdir(folder, { recursive: true });
      await chmod(folder, mode);
    });
    this.#created.push(folder);
  }

  async #change(path: string, work: () => Promise<void>): Promise<void> {
    this.hasChanged = true;
    await this.#as(path, work).catch((error: unknown) => {
      throw writeError(path, error);
    });
  }

  /** In the data directory root acts as its owner: the files then belong to the service, and root follows no link that the service has made. */
  async #as<T>(path: string, work: () => Promise<T>): Promise<T> {
    if (this.#owner === null || !isInside(path, this.dataDir)) return work();
    const gid = process.getegid!();
    process.setegid!(this.#owner.gid);
    process.seteuid!(this.#owner.uid);
    try {
      return await work();
    } finally {
      process.seteuid!(0);
      process.setegid!(gid);
    }
  }
}

function isInside(path: string, folder: string): boolean {
  return !/^\.\.(\/|$)/.test(relative(folder, path));
}

function generateToken(): string {
  return makeSecret(hostRandom());
}

function generateKey(): string {
  const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
  return String(privateKey.export({ type: 'pkcs8', format: 'pem' }));
}
