/**
 * Writes the files of `rollcall init` and `rollcall enroll`. Each file is replaced atomically, and the
 * configuration is written last. After an interrupted run, no agent can start with only some of its keys, and
 * the next run continues with the same keys.
 */

import { generateKeyPairSync } from 'node:crypto';
import { access, chmod, constants, mkdir, readFile, rm, rmdir, stat } from 'node:fs/promises';
import { dirname, join, relative } from 'node:path';
import { isInImage } from '../../../checks/host/image.ts';
import { hashSecret } from '../../../proto/acl/secret.ts';
import type { Role } from '../../../proto/enrollment/join-token.ts';
import { ExpectedError } from '../../../proto/errors.ts';
import { RealDisk } from '../../../proto/runtime/disk/disk.ts';
import { hostRandom } from '../../../proto/runtime/host-random.ts';
import { writeFileAtomically } from '../../../proto/runtime/store/atomic-file.ts';
import { inspectDataDir, type Meta } from '../../../proto/runtime/store/data-dir.ts';
import { writeError } from '../../../proto/runtime/store/disk-errors.ts';
import { withChecksum } from '../../../proto/runtime/store/json-checksum.ts';
import type { EnrollingHost } from '../../../proto/schema/rpc/enrollment.ts';
import { makeSecret } from '../../../proto/secrets/own-secrets.ts';
import {
  adminTokenPath,
  type EnrollmentFiles,
  enrollmentFileName,
  enrollmentFiles,
  ownConfigDir,
  recoveryTokenName,
} from '../../config/enrollment-paths.ts';
import { existingFolder } from '../../run/doctor/rights.ts';
import { folderLock } from '../../run/host/folder-lock.ts';
import { makeDataDirPrivate } from '../../run/host/private-data-dir.ts';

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
  /**
   * The owner of the data directory, as whom files in it are written. Null unless this process is root and
   * the directory belongs to another user.
   */
  readonly #owner: Owner | null;
  /** Files and folders that did not exist before, in the order of their creation. */
  readonly #created: string[] = [];

  private constructor(configDir: string, dataDir: string, owner: Owner | null) {
    this.configDir = configDir;
    this.dataDir = dataDir;
    this.paths = enrollmentFiles(dataDir);
    this.#owner = owner;
  }

  /**
   * Checks that both directories are writable, without writing anything. Both paths must be absolute. Rejects
   * with an `ExpectedError` if a directory cannot be used.
   */
  static async open(configDir: string, dataDir: string): Promise<HostFiles> {
    if (isInside(configDir, dataDir) && configDir !== ownConfigDir(dataDir)) {
      throw new ExpectedError('BAD_REQUEST', '--config must be a directory outside of --data-dir');
    }
    const advice = isInside(configDir, dataDir)
      ? `${dataDir} must be a writable directory or volume of user ${process.geteuid?.()}${isInImage() ? '. A new volume needs the group 10001, as in --user 65534:10001' : ''}`
      : 'use sudo, or choose directories with --config and --data-dir';
    for (const folder of [configDir, dataDir]) {
      await access(await existingFolder(folder), constants.W_OK).catch(({ code }: NodeJS.ErrnoException) => {
        const text = `cannot write ${folder} (${code}): ${advice}`;
        throw new ExpectedError('CANNOT_WRITE', text);
      });
    }
    return HostFiles.forReading(configDir, dataDir);
  }

  /** Like `open`, for a command that writes nothing. */
  static async forReading(configDir: string, dataDir: string): Promise<HostFiles> {
    const found = await stat(dataDir).catch(() => null);
    return new HostFiles(configDir, dataDir, process.geteuid?.() === 0 && found?.uid ? found : null);
  }

  /**
   * Returns `meta.json`, or undefined if no agent has used the data directory. Rejects if the agent could not
   * use the directory.
   */
  meta(): Promise<Meta | undefined> {
    return this.asOwner(this.dataDir, () => inspectDataDir(this.#disk, this.dataDir));
  }

  /**
   * Returns the id of the cluster that the data directory belongs to, or '' if it belongs to none. Rejects if
   * the agent could not use the directory.
   */
  async clusterId(): Promise<string> {
    return (await this.meta())?.clusterId ?? '';
  }

  /** Returns the node id stored in the data directory, or '' if no agent has used the directory. */
  async nodeId(): Promise<string> {
    return (await this.meta())?.nodeId ?? '';
  }

  /**
   * Creates the directories, and runs `work` under a lock that excludes other runs of `init` or `enroll`.
   * Call `clusterId` first, which refuses a directory that the agent could not use.
   */
  async locked<T>(work: () => Promise<T>): Promise<T> {
    // The service must be able to read the configuration, whatever the umask of its administrator is.
    await this.#makeFolder(this.configDir, 0o755);
    await this.#makeFolder(this.dataDir, 0o700);
    await this.#makeFolder(this.paths.directory, 0o700);
    // Try to make the data directory private. If that fails, the new files are still private through their
    // own modes, and the agent warns when it starts.
    await this.asOwner(this.dataDir, () => makeDataDirPrivate(this.dataDir));
    const release = await folderLock.acquire(this.paths.directory);
    try {
      return await work();
    } finally {
      await release();
    }
  }

  /** Returns a file's text without the trailing newline, or null if the file does not exist. */
  async read(path: string): Promise<string | null> {
    try {
      return (await this.asOwner(path, () => readFile(path, 'utf8'))).trimEnd();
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

  /**
   * Returns the content of the file. If the file does not exist, it is first created with the text from
   * `make`.
   */
  async readOrCreate(path: string, make: () => string): Promise<string> {
    const text = (await this.read(path)) ?? make().trimEnd();
    await this.write(path, text);
    return text;
  }

  async remove(path: string): Promise<void> {
    if ((await this.read(path)) !== null) await this.#change(path, () => rm(path));
  }

  /** Lets an agent run again that was refused as a copy. */
  async forgetRefusal(): Promise<void> {
    const found = await this.meta();
    if (!found?.isRefusedCopy) return;
    const { isRefusedCopy: _, ...meta } = found;
    await this.write(join(this.dataDir, 'meta.json'), JSON.stringify(withChecksum(meta)));
  }

  /** Writes `enrollment.yaml`. Does nothing if `text` is null, which means that the file is up to date. */
  async writeConfiguration(text: string | null): Promise<void> {
    if (text !== null) await this.write(join(this.configDir, enrollmentFileName), text, 0o644);
  }

  /** The file in which the agent keeps the gossip keys after a rotation. */
  get keyringPath(): string {
    return join(this.dataDir, 'local', 'gossip.keyring');
  }

  adminTokenPath(role: Role): string {
    return adminTokenPath(this.configDir, this.dataDir, role);
  }

  /**
   * Returns this host's private key and the hashes of its tokens, generating any that are missing. The tokens
   * themselves never leave this host.
   */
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
    if (role !== 'server') await this.write(paths.tokenHashes, JSON.stringify(secretHashes, null, 2));
    return { key, secretHashes };
  }

  /**
   * Deletes the old key and tokens of a host that was removed from the cluster, so that whoever has copies of
   * them gains nothing when the host enrolls again. The key is deleted last. If this cleanup is interrupted,
   * the next run still presents the old key, and the servers' refusal of that key starts the cleanup again.
   */
  async forgetSecrets(): Promise<void> {
    const { certificate, init, agentToken, dnsToken, recoveryToken, key } = this.paths;
    const adminTokens = [this.adminTokenPath('server'), this.adminTokenPath('client')];
    for (const path of [certificate, init, agentToken, dnsToken, recoveryToken, ...adminTokens, key])
      await this.remove(path);
  }

  /** Removes the files and folders that this run has created. A folder that contains other files is kept. */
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
    await this.asOwner(path, work).catch((error: unknown) => {
      throw writeError(path, error);
    });
  }

  /**
   * Runs the callback as the owner of the data directory if this process is root and `path` is inside that
   * directory. New files then belong to the agent's user, and a symlink that this user has created cannot
   * make root read or overwrite other files.
   */
  async asOwner<T>(path: string, work: () => Promise<T>): Promise<T> {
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

/** Whether `path` is `folder` or is below it. Both must be absolute. */
export function isInside(path: string, folder: string): boolean {
  return !/^\.\.(\/|$)/.test(relative(folder, path));
}

function generateToken(): string {
  return makeSecret(hostRandom());
}

function generateKey(): string {
  const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
  return String(privateKey.export({ type: 'pkcs8', format: 'pem' }));
}
