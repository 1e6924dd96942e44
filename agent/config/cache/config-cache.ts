/**
 * Keeps the loaded configuration in the data directory, so that a start with the same inputs needs no child process.
 *
 * The file has two parts: the lookups, and the result. Each is encrypted with a key that is derived from the inputs which
 * are known by then, and from the installed program. So a stale or damaged file cannot be decrypted, and a copy of the file
 * tells nothing to somebody who cannot read the configuration. See "The configuration cache" in docs/reference/security.md.
 */
import { createCipheriv, createDecipheriv, randomBytes } from 'node:crypto';
import { constants, type Stats } from 'node:fs';
import { open, rename, rm, stat, writeFile } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { deserialize, serialize } from 'node:v8';
import { configCacheFile } from '../../../proto/store/data-dir.ts';
import { programVersion } from '../../../proto/version.ts';
import { hostNetwork } from '../../address/host-network.ts';
import { diskOperations } from '../../host/disk-operations.ts';
import { deepFreeze } from '../deep-freeze.ts';
import type { LoadRequest } from '../load.ts';
import type { LoadedConfig } from '../load-in-child.ts';
import type { ConfigFile } from '../sources/files.ts';
import { thisHost } from '../sources/host-addresses.ts';
import { hashOf, type Lookups, lookUpAgain, readGiven } from './inputs.ts';

const cacheBytesMax = 64 * 1024 * 1024;
const [lengthBytes, nonceBytes, tagBytes] = [4, 12, 16];

export class ConfigCache {
  /** Changes with each installation or build of rollcall, also if its version stays the same. */
  readonly #program: Promise<string | null>;
  #writing = Promise.resolve();

  /** `loader` is the path of the program that loads configurations. If that file is missing, nothing is cached. */
  constructor(loader: string) {
    this.#program = stat(loader, { bigint: true }).then(
      ({ size, ctimeNs }) => hashOf([programVersion, process.versions, `${size} ${ctimeNs}`]),
      () => null,
    );
  }

  /** Returns what the loader would return now, or null if that is not known. Never rejects. */
  async read(request: LoadRequest, host = thisHost(), network = hostNetwork()): Promise<LoadedConfig | null> {
    try {
      const [program, read] = await Promise.all([this.#program, readGiven(request, host)]);
      const named = read && (request.flags.dataDir ?? guessDataDir(read.files));
      if (program === null || read === null || !named) return null;
      const dataDir = resolve(host.folder, named);
      const bytes = await readOwnFile(dataDir);
      if (bytes === null) return null;
      const resultAt = lengthBytes + bytes.readUInt32BE();
      const lookups = decrypt(bytes.subarray(lengthBytes, resultAt), [program, read.given]) as Lookups;
      const found = await lookUpAgain(lookups, dataDir, host, network);
      return deepFreeze(decrypt(bytes.subarray(resultAt), [program, read.given, found]) as LoadedConfig);
    } catch {
      return null;
    }
  }

  /**
   * Replaces the cache in `dataDir`, which this agent must have locked. Only removes the old cache if `loaded` must not
   * be stored. Never rejects.
   */
  write(dataDir: string, { config, problems, inputs }: LoadedConfig): Promise<void> {
    const path = join(dataDir, configCacheFile);
    const replace = async () => {
      const program = await this.#program;
      for (const old of [path, `${path}.tmp`]) await rm(old, { force: true });
      if (program === null || !inputs || config?.dataDir !== dataDir) return;
      const lookups = encrypt(inputs.lookups, [program, inputs.given]);
      const result = encrypt({ config, problems }, [program, inputs.given, inputs.found]);
      const length = Buffer.alloc(lengthBytes);
      length.writeUInt32BE(lookups.length);
      // No fsync, because a damaged file only costs time.
      await writeFile(`${path}.tmp`, Buffer.concat([length, lookups, result]), { flag: 'wx', mode: 0o600 });
      await rename(`${path}.tmp`, path);
    };
    this.#writing = this.#writing.then(() => diskOperations.run(replace)).catch(() => {});
    return this.#writing;
  }
}

/** Finds `data_dir` in YAML, JSON or HCL without a parser. After a wrong guess, no cache with the right key is found. */
function guessDataDir(files: readonly ConfigFile[]): string | undefined {
  const setting = /(?:^|[{,])[ \t]*"?data_dir"?[ \t]*[:=][ \t]*["']?([^\s"',}]+)/gm;
  return files.flatMap(({ text }) => [...text.matchAll(setting)]).at(-1)?.[1];
}

/** Returns null if another user could have written the cache. Rejects if it is missing. */
async function readOwnFile(dataDir: string): Promise<Buffer | null> {
  const isOwn = ({ uid }: Stats) => uid === process.geteuid?.();
  const isProtected = (facts: Stats) => isOwn(facts) && (facts.mode & 0o022) === 0;
  const path = join(dataDir, configCacheFile);
  const file = await open(path, constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK);
  try {
    const facts = await file.stat();
    if (isProtected(facts) && isProtected(await stat(dataDir)))
      return facts.isFile() && facts.size <= cacheBytesMax ? await file.readFile() : null;
    // The agent is about to make its data directory private, and the file would then look safe.
    if (isOwn(facts)) await rm(path);
    return null;
  } finally {
    await file.close();
  }
}

function keyOf(inputs: readonly string[]): Buffer {
  return Buffer.from(hashOf(inputs), 'hex');
}

function encrypt(value: unknown, inputs: readonly string[]): Buffer {
  const nonce = randomBytes(nonceBytes);
  const cipher = createCipheriv('aes-256-gcm', keyOf(inputs), nonce);
  return Buffer.concat([nonce, cipher.update(serialize(value)), cipher.final(), cipher.getAuthTag()]);
}

/** Throws if `bytes` are damaged, or were encrypted with other inputs. */
function decrypt(bytes: Buffer, inputs: readonly string[]): unknown {
  const nonce = bytes.subarray(0, nonceBytes);
  const decipher = createDecipheriv('aes-256-gcm', keyOf(inputs), nonce, { authTagLength: tagBytes });
  decipher.setAuthTag(bytes.subarray(-tagBytes));
  return deserialize(
    Buffer.concat([decipher.update(bytes.subarray(nonceBytes, -tagBytes)), decipher.final()]),
  );
}
