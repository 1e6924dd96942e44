/**
 * The data directory of an agent.
 *
 *   meta.json    format, node id, cluster id, creation time
 *   address.json the address that the agent has chosen to advertise
 *   journal/  local/                    on every agent
 *   raft/  events/  snapshots/          on servers
 *   enrollment/                         after `rollcall init` or `rollcall enroll`
 *   config/  operator.token             after `rollcall agent --init` or `--enroll-token-file`
 *
 * The node id is created with the directory, so an agent with an emptied directory is a new node. When a
 * directory was copied and both agents run, the copy gets a new id (`takeNewId`).
 */

import { isRecord } from '../../encoding/type-guards.ts';
import { enrollmentFolder, ownConfigFolder } from '../../enrollment/folder.ts';
import { ExpectedError, messageOf } from '../../errors.ts';
import { isUuid, makeUuid } from '../../parse/uuid.ts';
import { commandLevels, earlyFormatAdvice, programVersion } from '../../version.ts';
import type { Clock, Disk, Random } from '../host.ts';
import { readJson, writeJsonAtomically } from './atomic-file.ts';
import { readError, writeError } from './disk-errors.ts';
import { verifiedContent, withChecksum, wrongChecksumText } from './json-checksum.ts';

/**
 * Version of the data directory's layout. Increase it when older versions of rollcall cannot read the
 * directory any more, and when the stored Raft entries would now write other events than those in the stored
 * event log.
 */
export const layoutFormat = 8;

/** The content of `meta.json`. Unknown keys, which a newer version may have added, are preserved. */
export interface Meta {
  readonly [key: string]: unknown;
  readonly format: typeof layoutFormat;
  readonly nodeId: string;
  /** ID of the cluster, or null until this node belongs to one. */
  readonly clusterId: string | null;
  /** When the directory was created, in RFC 3339 format. For information only. */
  readonly createdAt: string;
  /** The previous node ID, if the directory is a copy that was given a new ID by `takeNewId`. */
  readonly copyOf?: string;
  /**
   * Set when an enrolled agent has found its name in use. The agent then does not run until the host enrolls
   * again, because it would otherwise report the recovery of its original as soon as that host fails.
   */
  readonly isRefusedCopy?: boolean;
  /**
   * Whether the agent refuses to run open to the network without `trust_network`. Missing in a directory of an
   * earlier release, until its agent has started with a secure configuration.
   */
  readonly refusesOpenNetwork?: boolean;
  /**
   * Subfolders that `takeNewId` has not finished emptying. If the agent crashes before it has finished, the
   * next start empties them.
   */
  readonly emptying?: readonly Subfolder[];
  /**
   * The command level that the cluster of this server has reached, and the version of rollcall that has noted
   * it. A program that supports only a lower level refuses the directory before it changes anything. Missing
   * at level 1.
   */
  readonly finalized?: { readonly level: number; readonly version: string };
}

/** Prevents two processes from using one directory. Not needed in the simulator. */
export interface FolderLock {
  /**
   * Locks the directory and resolves to a function that releases the lock. If another process holds the lock,
   * rejects with DISK_IN_USE, naming that process.
   */
  acquire(folder: string): Promise<() => Promise<void>>;
}

export interface DataFolderPorts {
  readonly disk: Disk;
  readonly random: Random;
  readonly clock: Clock;
  readonly lock?: FolderLock;
  /** The configured `node_id`. If the directory already exists, its node ID must match. */
  readonly nodeId?: string;
}

export const subfolders = ['raft', 'events', 'snapshots', 'journal', 'local'] as const;
type Subfolder = (typeof subfolders)[number];
/**
 * The subfolders that `takeNewId` empties, because Raft votes and acknowledgements belong to the old node ID.
 * The event log is kept, because it is the same on all servers.
 */
const boundToNodeId: readonly Subfolder[] = ['raft', 'snapshots'];
/**
 * Files that do not prevent a directory from counting as empty. Dot files such as `.ssh` are allowed, because
 * the directory is also the home of the service's user.
 */
const ignoredNames = /^(meta\.json\.tmp|(address\.json|operator\.token)(\.tmp)?|lost\+found|\..+)$/;
/**
 * File with the address that the agent advertises. `rollcall init` writes it before the agent first starts.
 */
export const savedAddressFile = 'address.json';

export class DataFolder {
  /**
   * True once this process has given the directory a new random node ID (`takeNewId`). No other agent can
   * then have the same ID.
   */
  hasNewId = false;
  readonly path: string;
  readonly #disk: Disk;
  readonly #random: Random;
  readonly #release: () => Promise<void>;
  #meta: Meta;

  private constructor(path: string, ports: DataFolderPorts, meta: Meta, release: () => Promise<void>) {
    this.path = path;
    this.#disk = ports.disk;
    this.#random = ports.random;
    this.#meta = meta;
    this.#release = release;
  }

  /**
   * Opens or creates the directory. Rejects with CANNOT_WRITE, DISK_IN_USE, DISK_FOREIGN, DISK_DAMAGED or
   * VERSION_TOO_OLD.
   */
  static async open(path: string, ports: DataFolderPorts): Promise<DataFolder> {
    const { disk, lock } = ports;
    try {
      await disk.makeFolder(path);
    } catch (error) {
      throw writeError(`data_dir ${path}`, error);
    }
    const release = (await lock?.acquire(path)) ?? (async () => {});
    try {
      const meta = (await readMeta(disk, path)) ?? (await createMeta(path, ports));
      requireNodeId(path, meta, ports.nodeId);
      const folder = new DataFolder(path, ports, meta, release);
      await folder.#finishEmptying();
      return folder;
    } catch (error) {
      await release();
      throw error;
    }
  }

  get meta(): Meta {
    return this.#meta;
  }

  /** Path of a subfolder. */
  part(name: Subfolder): string {
    return `${this.path}/${name}`;
  }

  /** Changes `meta.json`; durable when it resolves. */
  async update(change: Partial<Omit<Meta, 'format' | 'nodeId'>>): Promise<void> {
    const meta = { ...this.#meta, ...change };
    await storeMeta(this.#disk, this.path, meta);
    this.#meta = meta;
  }

  /**
   * Gives a copied data directory a new node ID. Deletes the Raft log and snapshots, which belong to the
   * server with the old ID. No other code may use the directory until this resolves. Rejects with
   * CANNOT_WRITE.
   */
  async takeNewId(): Promise<void> {
    const { nodeId: copyOf } = this.#meta;
    const meta = { ...this.#meta, nodeId: makeUuid(this.#random), copyOf, emptying: boundToNodeId };
    await storeMeta(this.#disk, this.path, meta);
    this.#meta = meta;
    this.hasNewId = true;
    await this.#finishEmptying();
  }

  async release(): Promise<void> {
    await this.#release();
  }

  async #finishEmptying(): Promise<void> {
    const { emptying, ...meta } = this.#meta;
    if (emptying === undefined) return;
    for (const folder of emptying.map((name) => this.part(name))) {
      try {
        const names = await this.#disk.list(folder);
        for (const name of names) await this.#disk.remove(`${folder}/${name}`);
        if (names.length > 0) await this.#disk.syncFolder(folder);
      } catch (error) {
        throw writeError(folder, error);
      }
    }
    await storeMeta(this.#disk, this.path, meta as Meta);
    this.#meta = meta as Meta;
  }
}

async function readMeta(disk: Disk, folder: string): Promise<Meta | undefined> {
  const path = `${folder}/meta.json`;
  let raw: unknown;
  try {
    raw = await readJson(disk, path);
  } catch (error) {
    if (error instanceof SyntaxError) throw unreadableMeta(path, error.message);
    throw readError(path, error);
  }
  if (raw === undefined) return undefined;
  if (!isRecord(raw)) throw unreadableMeta(path, 'it holds no JSON object');
  const { format } = raw;
  if (typeof format === 'number' && format !== layoutFormat) {
    const advice = format > layoutFormat ? 'start the newer version again' : earlyFormatAdvice;
    const text = `${folder} has format ${format} and this program knows ${layoutFormat}: ${advice}. Nothing was changed.`;
    throw new ExpectedError(format > layoutFormat ? 'VERSION_TOO_OLD' : 'DISK_FOREIGN', text);
  }
  const wrong = wrongKeyOf(raw);
  if (wrong !== undefined) throw unreadableMeta(path, `${wrong} is missing or invalid`);
  // The checksum is optional, so that an operator can repair the file by hand and delete the checksum.
  const meta = 'checksum' in raw ? verifiedContent(raw) : raw;
  if (meta === undefined) throw unreadableMeta(path, wrongChecksumText);
  requireLevel(folder, meta as Meta);
  return meta as Meta;
}

function requireLevel(folder: string, { finalized }: Meta): void {
  if (finalized === undefined || finalized.level <= commandLevels.supported) return;
  const text = `the upgrade of this cluster to rollcall ${finalized.version} is finalized, so ${folder} cannot be used with rollcall ${programVersion}: install ${finalized.version} or newer, and start the agent again. Nothing was changed.`;
  throw new ExpectedError('VERSION_TOO_OLD', text);
}

function wrongKeyOf(meta: Readonly<Record<string, unknown>>) {
  const { format, nodeId, clusterId, createdAt, emptying = [] } = meta;
  if (format !== layoutFormat) return 'format';
  if (!isUuid(nodeId)) return 'nodeId';
  if (clusterId !== null && !isUuid(clusterId)) return 'clusterId';
  if (!Array.isArray(emptying) || emptying.some((name) => !boundToNodeId.includes(name))) return 'emptying';
  return typeof createdAt === 'string' ? undefined : 'createdAt';
}

function unreadableMeta(path: string, reason: string): ExpectedError {
  const text = `${path} is unreadable (${reason}): restore it from a backup, or give this host an empty data_dir and let it join as a new node`;
  return new ExpectedError('DISK_DAMAGED', text);
}

/**
 * Reads the metadata of a data directory without writing anything. Returns undefined if no agent has used the
 * directory yet. Rejects with DISK_FOREIGN or DISK_DAMAGED if `open` would do so with this `nodeId`.
 */
export async function inspectDataDir(disk: Disk, folder: string, nodeId?: string): Promise<Meta | undefined> {
  const meta = await readMeta(disk, folder);
  if (meta === undefined) await requireUnused(disk, folder);
  else requireNodeId(folder, meta, nodeId);
  return meta;
}

function requireNodeId(folder: string, meta: Meta, nodeId: string | undefined): void {
  if (nodeId === undefined || meta.nodeId === nodeId.toLowerCase()) return;
  const text = `${folder} belongs to node ${meta.nodeId}, and node_id is ${nodeId}: correct node_id, or choose another data_dir`;
  throw new ExpectedError('DISK_FOREIGN', text);
}

async function requireUnused(disk: Disk, folder: string): Promise<void> {
  const names = await disk.list(folder).catch((error: unknown) => {
    throw new ExpectedError('DISK_DAMAGED', `cannot read ${folder}: ${messageOf(error)}`, { cause: error });
  });
  const ours = names.filter((name) => (subfolders as readonly string[]).includes(name));
  if (ours.length > 0) {
    const text = `${folder} holds ${ours.join(', ')} but no meta.json: restore it from a backup, or choose an empty data_dir`;
    throw new ExpectedError('DISK_DAMAGED', text);
  }
  const strange = names.filter(
    (name) => !ignoredNames.test(name) && ![enrollmentFolder, ownConfigFolder].includes(name),
  );
  if (strange.length > 0) {
    const text = `${folder} is not empty and not a data directory of rollcall (${strange.slice(0, 3).join(', ')}): choose an empty data_dir`;
    throw new ExpectedError('DISK_FOREIGN', text);
  }
}

async function createMeta(folder: string, ports: DataFolderPorts): Promise<Meta> {
  const { disk, random, clock } = ports;
  await requireUnused(disk, folder);
  const createdAt = new Date(clock.wallMs()).toISOString();
  const nodeId = ports.nodeId?.toLowerCase() ?? makeUuid(random);
  const meta: Meta = { format: layoutFormat, nodeId, clusterId: null, createdAt, refusesOpenNetwork: true };
  await storeMeta(disk, folder, meta);
  return meta;
}

async function storeMeta(disk: Disk, folder: string, meta: Meta): Promise<void> {
  try {
    await writeJsonAtomically(disk, `${folder}/meta.json`, withChecksum(meta));
  } catch (error) {
    throw writeError(`${folder}/meta.json`, error);
  }
}
