/**
 * `rollcall snapshot …`. The checksums of each file are verified before it is used. `inspect` and `restore` also
 * accept the snapshots in a server's data directory.
 */

import { createHash } from 'node:crypto';
import { createReadStream, createWriteStream } from 'node:fs';
import { open, rename, rm } from 'node:fs/promises';
import type { Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { Command } from 'commander';
import { messageOf } from '../../../proto/errors.ts';
import { closing } from '../../../proto/runtime/closing.ts';
import { RealDisk } from '../../../proto/runtime/disk/disk.ts';
import { type ArchiveHandler, writeArchive } from '../../../proto/runtime/store/snapshot-archive.ts';
import { SnapshotReader } from '../../../proto/runtime/store/snapshot-file.ts';
import { encryptionMarkBytes, isEncrypted } from '../backup/encryption.ts';
import { type ConfirmOptions, restoreIntoCluster, withConfirmation } from '../backup/running-cluster.ts';
import {
  downloadSnapshot,
  factsOf,
  inArchive,
  requireRestorable,
  type SnapshotSummary,
  summarize,
} from '../backup/saved-snapshot.ts';
import { apiOf, printJson, type SharedOptions, withAgent, withFormat } from '../common-options.ts';
import { requireReplaceable } from '../file-arguments.ts';
import { printTable } from '../output/table.ts';
import { Exit, exitFailed, type Io } from '../terminal.ts';

export function command(io: Io): Command {
  const snapshot = new Command();
  withAgent(snapshot.command('save'))
    .description('Save a snapshot of the server state to a file.')
    .argument('<file>', 'new file; an existing one is replaced')
    .option('--stale', 'read from any server, also without a leader')
    .action((file: string, options: SharedOptions & { stale?: boolean }) => save(file, options, io));
  withFormat(snapshot.command('inspect'))
    .description('Verify a snapshot and show its metadata.')
    .argument('<file>', 'saved snapshot, or a file in data_dir/snapshots')
    .action(async (file: string, options: Pick<SharedOptions, 'format'>) => {
      await show(factsOf(await load(file, io)), options, io);
    });
  withAgent(withConfirmation(snapshot.command('restore')))
    .description('Restore a snapshot (replaces tokens, cron jobs, keys and locks).')
    .addHelpText(
      'after',
      '\nIt first lists what returns and disappears. In a terminal it then asks; in a script it goes on, as in Consul.',
    )
    .argument('<file>', 'saved snapshot, or a file in data_dir/snapshots')
    .action((file: string, options: ConfirmOptions) => restore(file, options, io));
  return snapshot;
}

const largeReads = { highWaterMark: 1024 * 1024 };

type Facts = Record<string, string | number>;

async function save(file: string, options: SharedOptions & { stale?: boolean }, io: Io): Promise<void> {
  await requireReplaceable(file);
  const archive = await downloadSnapshot(apiOf(options, io), options.stale);
  // Download to a temporary file, so that an incomplete download does not replace an older snapshot.
  const partial = `${file}.partial`;
  try {
    const output = createWriteStream(partial, { mode: 0o600 });
    await io.progress(
      () => `Saving ${file}: ${(output.bytesWritten / 2 ** 20).toFixed(1)} MiB`,
      () => pipeline(archive, output),
    );
    const facts = factsOf(await load(partial, io));
    await syncFile(partial);
    await rename(partial, file);
    await show(facts, options, io);
  } catch (error) {
    await rm(partial, { force: true });
    throw error instanceof Exit ? error : new Exit(exitFailed, `${file}: ${messageOf(error)}`);
  }
}

async function restore(file: string, options: ConfirmOptions, io: Io): Promise<void> {
  const saved = await load(file, io);
  requireRestorable(file, saved);
  const archive = async () =>
    (await isArchive(file)) ? createReadStream(file, largeReads) : archiveOf(file);
  await restoreIntoCluster({ file, saved, archive, needsYes: false }, options, io);
}

async function show(facts: Facts, { format }: Pick<SharedOptions, 'format'>, io: Io): Promise<void> {
  if (format === 'json') return printJson(io, facts);
  await printTable(
    io,
    ['Key', 'Value'],
    Object.entries(facts).map(([key, value]) => [key, String(value)]),
  );
}

/** Reads and verifies the whole snapshot file. Throws `Exit` if it is damaged. */
async function load(file: string, io: Io): Promise<SnapshotSummary> {
  const isSaved = await isArchive(file);
  return io.progress(`Verifying ${file}`, () =>
    summarize(
      file,
      isSaved ? inArchive(createReadStream(file, largeReads)) : (handler) => readSnapshot(file, handler),
    ),
  );
}

async function readSnapshot(file: string, handler: ArchiveHandler): Promise<void> {
  const { reader, header } = await SnapshotReader.open(new RealDisk(), file);
  await using _ = closing(reader);
  await handler.header(header, await reader.size());
  for (let piece = await reader.next(); piece; piece = await reader.next()) await handler.piece(piece);
}

/** Wraps a snapshot of a server's data directory in the archive format of the API. */
async function archiveOf(file: string): Promise<Readable> {
  const hash = createHash('sha256');
  let size = 0;
  for await (const chunk of createReadStream(file)) {
    hash.update(chunk as Buffer);
    size += (chunk as Buffer).length;
  }
  const { reader, header } = await SnapshotReader.open(new RealDisk(), file);
  await reader.close();
  const bytes = createReadStream(file) as AsyncIterable<Uint8Array>;
  return writeArchive({ meta: header.meta, size, sha256: hash.digest('hex'), bytes });
}

/**
 * Whether the file is a saved archive rather than a snapshot from a data directory. Archives begin with
 * gzip's magic bytes. Throws `Exit` for an encrypted file, which would otherwise be called damaged.
 */
async function isArchive(file: string): Promise<boolean> {
  try {
    await using handle = await open(file);
    const { buffer } = await handle.read(Buffer.alloc(encryptionMarkBytes), 0, encryptionMarkBytes, 0);
    if (isEncrypted(buffer))
      throw new Error(
        'the file is encrypted: use `rollcall restore --identity KEY_FILE`, with --dry-run to change nothing',
      );
    return buffer[0] === 0x1f && buffer[1] === 0x8b;
  } catch (error) {
    throw new Exit(exitFailed, `${file}: ${messageOf(error)}`);
  }
}

async function syncFile(file: string): Promise<void> {
  await using handle = await open(file, 'r+');
  await handle.sync();
}
