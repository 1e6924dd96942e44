/**
 * The file of `rollcall backup`: a gzipped tar, so that an operator can take single files out of it with
 * `tar`.
 *
 *     backup.json      the format, the server that wrote the backup, the CA, the gossip keys and the addresses of the members
 *     snapshot.snap    the same file that `rollcall snapshot save` writes
 *     events.jsonl.gz  the event log up to the snapshot
 *     files/PATH       the server's configuration, the files that it refers to, and its subscribers, each under its absolute path
 *
 * The checksum of gzip covers all of it. It detects damage, but not a deliberate change.
 */

import { isAbsolute, resolve } from 'node:path';
import { promisify } from 'node:util';
import { constants, createGunzip, gzip } from 'node:zlib';
import { packTar, type TarHeader } from 'modern-tar';
import * as z from 'zod';
import { countJson } from '../../encoding/count-values.ts';
import { isRecord } from '../../encoding/type-guards.ts';
import { ExpectedError, messageOf } from '../../errors.ts';
import { tryParseJson } from '../../parse/try-parse-json.ts';
import { parseUntrusted } from '../../schema/parse-untrusted.ts';
import { earlyFormatAdvice } from '../../version.ts';
import { tarFiles } from './tar-files.ts';

/** Version of the backup file. Increase it when an older rollcall would misread a newer file. */
export const backupFormat = 5;
/** The format of old backups, which have no events. They are still read. */
export const formatWithoutEvents = 4;
/** Limit for the snapshot, of up to 1 GiB, and the events. A backup is held in memory. */
const compressedBytesMax = 1.25 * 1024 ** 3;
/** Compressed data can shrink again if it is very repetitive. But then it is small, at most this size. */
const repetitiveBytesMax = 32 * 1024 * 1024;
/** Limit for all saved files of the server together. */
export const savedFilesBytesMax = 128 * 1024 * 1024;
/** The manifest of 30,000 members with the longest names has half of these bytes and values. */
const manifestBytesMax = 16 * 1024 * 1024;
const manifestValuesMax = 420_000;
/** An archive may have this many files more than it would have room for without compression. */
const compressibleEntriesMax = 10_000;
const headerBytes = 512;

/** Each chunk of zlib costs a turn of the event loop. */
const chunkBytes = 1024 * 1024;
/** The name of the first file of a tar archive is within this many bytes, also after an extended header. */
const firstNameBytes = 1_536;

const manifestName = 'backup.json';
const snapshotName = 'snapshot.snap';
const eventsName = 'events.jsonl.gz';
const filesFolder = 'files';

/**
 * Without `..` and without a final slash, so that comparing two paths as text tells whether one is inside the
 * other.
 */
const absolutePath = z.string().refine((path) => isAbsolute(path) && resolve(path) === path);

/** Something that must exist on a server for a receiver, watch or subscriber to work. */
const requirement = z.object({
  kind: z.enum(['file', 'program', 'variable', 'user', 'server']),
  /** A path, a name, or the HOST:PORT of a server on the same host. */
  name: z.string(),
  /** Words for the operator, such as "the receiver pager". */
  usedBy: z.string(),
});
export type Requirement = z.infer<typeof requirement>;

/** The content of `backup.json`. */
export const backupManifest = z.object({
  format: z.literal([formatWithoutEvents, backupFormat]),
  /** The version of rollcall that wrote the backup. For information only. */
  version: z.string(),
  createdWallMs: z.number(),
  /** The name and the directories of the server that wrote the backup. */
  node: z.string(),
  configDir: absolutePath,
  dataDir: absolutePath,
  /** The certificate of the cluster's CA and its private key, as PEM. */
  ca: z.string(),
  caKey: z.string(),
  /** The gossip keys in base64, the primary key first. */
  gossipKeys: z.array(z.string()).min(1),
  keyringVersion: z.number(),
  /** The gossip address of each member. The snapshot has no gossip ports. */
  members: z.array(z.object({ name: z.string(), host: z.string(), port: z.number() })),
  /** The files outside of `configDir` that configure the systemd services, such as /etc/default/rollcall. */
  serviceFiles: z.array(absolutePath),
  /** The instances of `rollcall-subscriber@` whose files are in the backup. */
  subscribers: z
    .array(z.object({ name: z.string(), cursor: z.string(), isEnabled: z.boolean() }))
    .default([]),
  /** A restore names those of these requirements that its host lacks. */
  requirements: z.array(requirement).default([]),
});

/** A file or folder of the server. */
export interface SavedFile {
  /** The absolute path on the server that wrote the backup. */
  readonly path: string;
  /** Null for a folder. */
  readonly content: Uint8Array | null;
  readonly mode: number;
  /**
   * The names of the owner and the group, or '' if they have none. Their numeric ids differ between hosts.
   */
  readonly user: string;
  readonly group: string;
}

export interface Backup extends Omit<z.infer<typeof backupManifest>, 'format'> {
  /** An archive in the format of `snapshot-archive.ts`. */
  readonly snapshot: Uint8Array;
  readonly events?: Uint8Array | undefined;
  /** Each folder comes before its content. */
  readonly files: readonly SavedFile[];
}

/** Returns the bytes of a backup file. */
export async function packBackup({
  snapshot,
  events,
  files,
  ...manifest
}: Backup & { readonly events: Uint8Array }): Promise<Buffer> {
  const mtime = new Date(manifest.createdWallMs);
  const secret = (name: string, body: Uint8Array) => ({
    header: { name, size: body.length, mode: 0o600, mtime },
    body,
  });
  const text = `${JSON.stringify({ format: backupFormat, ...manifest }, null, 2)}\n`;
  const tar = await packTar([
    secret(manifestName, Buffer.from(text)),
    secret(snapshotName, snapshot),
    secret(eventsName, events),
    ...files.map(({ path, content, mode, user: uname, group: gname }) => {
      const header = { name: filesFolder + path, size: content?.length ?? 0, mode, uname, gname, mtime };
      if (content !== null) return { header, body: content };
      return { header: { ...header, name: `${header.name}/`, type: 'directory' as const } };
    }),
  ]);
  // Almost all of it is compressed already.
  return promisify(gzip)(tar, { level: constants.Z_NO_COMPRESSION, chunkSize: chunkBytes });
}

/**
 * Verifies and reads a backup file. Returns null for a file of `rollcall snapshot save`. The caller verifies
 * the content of the snapshot. Rejects with BAD_REQUEST if the file is damaged, is something else, or has the
 * format of another version.
 */
export async function unpackBackup(bytes: Uint8Array): Promise<Backup | null> {
  const start = await startOf(bytes);
  if (!start.includes(`${manifestName}\0`)) {
    if (start.includes('meta.json\0')) return null;
    throw notBackup();
  }
  const [first, second, ...rest] = await entriesOf(bytes);
  if (first?.header.name !== manifestName || second?.header.name !== snapshotName) throw notBackup();
  if (countJson(first.data, manifestValuesMax) > manifestValuesMax)
    throw damaged(`${manifestName} has too many values`);
  const json = tryParseJson(first.data);
  if (
    isRecord(json) &&
    typeof json.format === 'number' &&
    ![formatWithoutEvents, backupFormat].includes(json.format)
  ) {
    const advice =
      json.format > backupFormat ? `install rollcall ${String(json.version)} or newer` : earlyFormatAdvice;
    const text = `the backup has format ${json.format}, and this program knows format ${backupFormat}: ${advice}`;
    throw new ExpectedError('BAD_REQUEST', text);
  }
  const { data: manifest, error } = parseUntrusted(backupManifest, json, { abortEarly: true });
  if (error !== undefined) throw damaged(`${manifestName}: ${z.prettifyError(error)}`);
  const events = rest[0]?.header.name === eventsName && { events: rest.shift()!.data };
  const files = rest.map(({ header, data }): SavedFile => {
    const path = header.name.slice(filesFolder.length).replace(/\/$/, '');
    if (!header.name.startsWith(`${filesFolder}/`) || !absolutePath.safeParse(path).success)
      throw damaged(`unexpected file ${JSON.stringify(header.name)}`);
    if (header.type !== 'file' && header.type !== 'directory')
      throw damaged(`${JSON.stringify(header.name)} is neither a regular file nor a folder`);
    const { mode = 0o600, uname: user = '', gname: group = '' } = header;
    return { path, content: header.type === 'directory' ? null : data, mode: mode & 0o777, user, group };
  });
  const { format: _, ...fields } = manifest;
  return { ...fields, snapshot: second.data, ...events, files };
}

/** Decompresses only the start of the file. */
async function startOf(bytes: Uint8Array): Promise<Buffer> {
  if (bytes[0] !== 0x1f || bytes[1] !== 0x8b) throw notBackup();
  try {
    const chunks: Buffer[] = await createGunzip({ chunkSize: firstNameBytes }).end(bytes).take(1).toArray();
    return Buffer.concat(chunks).subarray(0, firstNameBytes);
  } catch (error) {
    throw damaged(messageOf(error));
  }
}

interface Entry {
  readonly header: TarHeader;
  readonly data: Uint8Array;
}

/** Refuses a file by the size in its header, so that a small archive cannot take much memory or time. */
async function entriesOf(bytes: Uint8Array): Promise<Entry[]> {
  // The snapshot and the events are compressed already, so gzip cannot have made them much smaller.
  const compressed = { bytes: Math.min(compressedBytesMax, 2 * bytes.length + repetitiveBytesMax) };
  const room = new Map([
    [manifestName, { bytes: manifestBytesMax }],
    [snapshotName, compressed],
    [eventsName, compressed],
  ]);
  const forFiles = { bytes: savedFilesBytesMax };
  const entriesMax = compressibleEntriesMax + bytes.length / headerBytes;
  const entries: Entry[] = [];
  try {
    for await (const { header, body } of tarFiles(createGunzip({ chunkSize: chunkBytes }).end(bytes))) {
      const left = room.get(header.name) ?? forFiles;
      left.bytes -= header.size;
      if (left.bytes < 0) throw new Error(`${JSON.stringify(header.name)} is too large`);
      if (entries.length >= entriesMax) throw new Error('it has too many files');
      entries.push({ header, data: await contentOf(body, header.size) });
    }
    return entries;
  } catch (error) {
    throw damaged(messageOf(error));
  }
}

/** Collecting the chunks and joining them would take twice the memory. */
async function contentOf(body: AsyncIterable<Uint8Array>, size: number): Promise<Uint8Array> {
  const content = new Uint8Array(size);
  let at = 0;
  for await (const chunk of body) {
    content.set(chunk, at);
    at += chunk.length;
  }
  return content;
}

function notBackup(): ExpectedError {
  return new ExpectedError('BAD_REQUEST', 'this is not a file of `rollcall backup`');
}

function damaged(reason: string): ExpectedError {
  const text = `the file is damaged or incomplete (${reason}): copy it again, or use an earlier backup`;
  return new ExpectedError('BAD_REQUEST', text);
}
