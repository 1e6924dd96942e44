/**
 * `rollcall snapshot …`. Each file is verified completely before it is used. `inspect` and `restore` also accept the snapshots in
 * a server's data directory.
 */
import { createHash } from 'node:crypto';
import { createReadStream, createWriteStream } from 'node:fs';
import { open, rename, rm } from 'node:fs/promises';
import type { Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { Command } from 'commander';
import { messageOf } from '../../../proto/errors.ts';
import { type ArchiveHandler, readArchive, writeArchive } from '../../../proto/store/snapshot-archive.ts';
import { type SnapshotHeader, SnapshotReader } from '../../../proto/store/snapshot-file.ts';
import { StateBuilder } from '../../../server/fsm/snapshot.ts';
import { RealDisk } from '../../host/disk.ts';
import { apiOf, printJson, type SharedOptions, withAgent, withFormat } from '../common-options.ts';
import { printTable } from '../output/table.ts';
import { Exit, exitFailed, type Io } from '../terminal.ts';

/** A restore request has no timeout, because it takes as long as the servers need. */
const noTimeout = 0;
/**
 * How long a snapshot download may receive no data before it fails. The servers need some time before they send the
 * first bytes.
 */
const idleTimeoutMs = 60_000;

export function command(io: Io): Command {
  const snapshot = new Command();
  snapshot.addCommand(
    withAgent(new Command('save'))
      .description('Save a snapshot of the server state to a file.')
      .argument('<file>', 'new file; an existing one is replaced')
      .option('--stale', 'read from any server, also without a leader')
      .action((file: string, options: SharedOptions & { stale?: boolean }) => save(file, options, io)),
  );
  snapshot.addCommand(
    withFormat(new Command('inspect'))
      .description('Verify a snapshot and show its metadata.')
      .argument('<file>', 'saved snapshot, or a file in data_dir/snapshots')
      .action(async (file: string, options: Pick<SharedOptions, 'format'>) => {
        await show(await inspect(file, io), options, io);
      }),
  );
  snapshot.addCommand(
    withAgent(new Command('restore'))
      .description('Restore a snapshot (replaces catalog, keys and locks).')
      .argument('<file>', 'saved snapshot, or a file in data_dir/snapshots')
      .action((file: string, options: SharedOptions) => restore(file, options, io)),
  );
  return snapshot;
}

type Facts = Record<string, string | number>;

async function save(file: string, options: SharedOptions & { stale?: boolean }, io: Io): Promise<void> {
  const query = options.stale ? { stale: '' } : {};
  const api = apiOf(options, io);
  const archive = await api.download('/v1/snapshot', query, idleTimeoutMs);
  // Download to a temporary file, so that an incomplete download does not replace an older snapshot.
  const partial = `${file}.partial`;
  try {
    const output = createWriteStream(partial, { mode: 0o600 });
    await io.progress(
      () => `Saving ${file}: ${(output.bytesWritten / 2 ** 20).toFixed(1)} MiB`,
      () => pipeline(archive, output),
    );
    const facts = await inspect(partial, io);
    await syncFile(partial);
    await rename(partial, file);
    await show(facts, options, io);
  } catch (error) {
    await rm(partial, { force: true });
    throw error instanceof Exit ? error : new Exit(exitFailed, `${file}: ${messageOf(error)}`);
  }
}

async function restore(file: string, options: SharedOptions, io: Io): Promise<void> {
  const facts = await inspect(file, io);
  const archive = (await isArchive(file)) ? createReadStream(file) : await archiveOf(file);
  await io.progress(`Restoring ${file}`, () =>
    apiOf(options, io).put('/v1/snapshot', {}, archive, noTimeout),
  );
  if (options.format === 'json') return printJson(io, facts);
  await io.print(
    `Restored ${facts.Nodes} nodes, ${facts.Checks} checks, ${facts.Keys} keys and ${facts.Sessions} sessions (Raft index ${facts.Index}). Agents that are connected keep their current services and checks.\n`,
  );
}

async function show(facts: Facts, { format }: Pick<SharedOptions, 'format'>, io: Io): Promise<void> {
  if (format === 'json') return printJson(io, facts);
  await printTable(
    io,
    ['Key', 'Value'],
    Object.entries(facts).map(([key, value]) => [key, String(value)]),
  );
}

/** Verifies the whole snapshot file and returns its metadata and counts. Throws `Exit` if it is damaged. */
async function inspect(file: string, io: Io): Promise<Facts> {
  const builder = new StateBuilder();
  let read: { readonly header: SnapshotHeader; readonly size: number } | undefined;
  const handler: ArchiveHandler = {
    header: (header, size) => {
      read = { header, size };
    },
    piece: (piece) => builder.addPiece(piece),
  };
  try {
    await io.progress(`Verifying ${file}`, async () => {
      if (await isArchive(file)) await readArchive(createReadStream(file), handler);
      else await readSnapshot(file, handler);
    });
    const { catalog, keys, sessions } = builder.finish();
    const nodes = catalog.nodes();
    const { meta, clusterId, nodeId, logId, firstOffset, lastOffset } = read!.header;
    return {
      Index: meta.index,
      Term: meta.term,
      Cluster: clusterId,
      TakenBy: nodeId,
      Log: logId,
      FirstOffset: firstOffset,
      LastOffset: lastOffset,
      Voters: meta.membership.voters.length,
      Nodes: nodes.length,
      Checks: nodes.reduce((sum, { name }) => sum + catalog.checksOf(name).length, 0),
      Keys: keys.rows.size,
      Sessions: sessions.size,
      Bytes: read!.size,
    };
  } catch (error) {
    throw new Exit(exitFailed, `${file}: ${messageOf(error)}`);
  }
}

async function readSnapshot(file: string, handler: ArchiveHandler): Promise<void> {
  const { reader, header } = await SnapshotReader.open(new RealDisk(), file);
  try {
    await handler.header(header, await reader.size());
    for (let piece = await reader.next(); piece; piece = await reader.next()) await handler.piece(piece);
  } finally {
    await reader.close();
  }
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
 * Whether the file is a saved archive rather than a snapshot from a data directory. Archives begin with gzip's magic
 * bytes.
 */
async function isArchive(file: string): Promise<boolean> {
  try {
    const handle = await open(file);
    try {
      const { buffer } = await handle.read(Buffer.alloc(2), 0, 2, 0);
      return buffer[0] === 0x1f && buffer[1] === 0x8b;
    } finally {
      await handle.close();
    }
  } catch (error) {
    throw new Exit(exitFailed, `${file}: ${messageOf(error)}`);
  }
}

async function syncFile(file: string): Promise<void> {
  const handle = await open(file, 'r+');
  try {
    await handle.sync();
  } finally {
    await handle.close();
  }
}
