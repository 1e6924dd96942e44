/**
 * `rollcall operator recover`: recovers from quorum loss. Changes the data directory of one stopped server.
 */
import { readFile } from 'node:fs/promises';
import { Command } from 'commander';
import * as z from 'zod';
import { messageOf } from '../../../proto/errors.ts';
import { tryParseJson } from '../../../proto/parse/try-parse-json.ts';
import { makeUuid } from '../../../proto/parse/uuid.ts';
import { RealDisk } from '../../../proto/runtime/disk/disk.ts';
import { MemoryDisk } from '../../../proto/runtime/disk/memory-disk.ts';
import { hostRandom } from '../../../proto/runtime/host-random.ts';
import {
  type DiskReport,
  inspectDisk,
  isRecovering,
  oldLogFolder,
  type RemainingServers,
  recover,
} from '../../../server/raft/consensus/recover-quorum.ts';
import { printJson, type SharedOptions, withFormat } from '../common-options.ts';
import { openStoppedServer } from '../stopped-server.ts';
import { Exit, exitFailed, exitUsage, type Io, stripControlChars } from '../terminal.ts';

interface Options extends Pick<SharedOptions, 'format'> {
  readonly dataDir: string;
  readonly peers?: string;
  readonly dryRun?: boolean;
  readonly yes?: boolean;
}

export function recoverCommand(io: Io): Command {
  return withFormat(new Command('recover'))
    .description('Recover from quorum loss using one stopped server.')
    .requiredOption('--data-dir <folder>', 'data directory of the stopped server with the newest log')
    .option(
      '--peers <file>',
      "remaining servers, as in Consul's peers.json: this one as voter, all others as non-voters",
    )
    .option('--dry-run', 'show what would be kept and lost, and change nothing')
    .option('--yes', 'confirm the recovery')
    .action((options: Options) => run(options, io));
}

async function run(options: Options, io: Io): Promise<void> {
  const disk = new RealDisk();
  const random = hostRandom();
  const folder = await openStoppedServer(options.dataDir);
  try {
    const remaining = await readPeers(options.peers, folder.meta.nodeId);
    if (!isRecovering(folder)) {
      // Opening the real Raft log would truncate an incomplete last entry.
      const copy = await MemoryDisk.copyOf(disk, [folder.part('raft'), folder.part('snapshots')]);
      const found = await inspectDisk(folder, copy);
      if (options.format === 'json') await printJson(io, found);
      else await io.print(formatReport(found, remaining));
    }
    if (options.dryRun) return;
    if (!options.yes) {
      throw new Exit(exitUsage, 'nothing was changed: add --yes to recover');
    }
    await io.progress('Writing the new Raft configuration', () =>
      recover(folder, disk, makeUuid(random), Date.now(), remaining),
    );
    if (options.format === 'json') return;
    const sentences = [
      `\nThis server is now the only one of cluster ${folder.meta.clusterId}: start it.`,
      'Start the other servers with empty data directories. Client agents reconnect by themselves.',
      `The old log was moved to ${oldLogFolder(folder)}.`,
    ];
    await io.print(`${sentences.join('\n')}\n`);
  } catch (error) {
    throw error instanceof Exit ? error : new Exit(exitFailed, messageOf(error));
  } finally {
    await folder.release();
  }
}

const peers = z
  .array(
    z.object({
      id: z.string().min(1),
      address: z.string().min(1),
      non_voter: z.boolean().default(false),
    }),
  )
  .min(1);

/**
 * Reads a `peers.json` file in Consul's format. Unlike in Consul, only this server may be listed as a voter.
 * In Consul all listed voters keep their Raft logs, which may differ. In rollcall only this server keeps its
 * log, and the other servers copy that log before they vote.
 */
async function readPeers(file: string | undefined, nodeId: string): Promise<RemainingServers> {
  if (file === undefined) return { address: '', learners: {} };
  const text = await readFile(file, 'utf8').catch((error: unknown) => {
    throw new Exit(exitUsage, `--peers: ${messageOf(error)}`);
  });
  const parsed = peers.safeParse(tryParseJson(text) ?? null);
  if (!parsed.success) {
    throw new Exit(
      exitUsage,
      `--peers: ${file} is not a list of id, address and non_voter: ${z.prettifyError(parsed.error)}`,
    );
  }
  const own = parsed.data.find(({ id }) => id === nodeId);
  const others = parsed.data.filter(({ id }) => id !== nodeId);
  if (own === undefined || own.non_voter) {
    throw new Exit(
      exitUsage,
      `--peers: ${file} must have the server of this data directory, ${nodeId}, as a voter`,
    );
  }
  const voter = others.find((other) => !other.non_voter);
  if (voter !== undefined) {
    const advice = 'set "non_voter": true and start it with an empty data directory';
    throw new Exit(
      exitUsage,
      `--peers: ${voter.id} cannot be a voter before it has copied the log: ${advice}`,
    );
  }
  return {
    address: own.address,
    learners: Object.fromEntries(others.map(({ id, address }) => [id, address])),
  };
}

function formatReport(found: DiskReport, { address, learners }: RemainingServers): string {
  const expected = Object.entries(learners);
  const others = found.servers.filter(({ id }) => id !== found.nodeId && learners[id] === undefined);
  const own = found.servers.find(({ id }) => id === found.nodeId);
  const removed = others.map(({ name, id, voter }) => `  ${name} (${id})${voter ? '' : ', non-voter'}`);
  const events =
    found.lastOffset < found.firstOffset ? 'none' : `${found.firstOffset} to ${found.lastOffset}`;
  const lines = [
    `Remaining voter: ${own?.name ?? 'this server'} (${found.nodeId}${address === '' ? '' : `, at ${address}`}), of cluster ${found.clusterId}`,
    ...expected.map(([id, at]) => `Expected learner: ${id}, at ${at}`),
    `Removed servers: ${others.length === 0 ? 'none' : ''}`,
    ...removed,
    `Last log entry: ${found.lastIndex}, term ${found.lastTerm} (current term: ${found.hardState.term})`,
    `Events: ${events}. Nodes in the catalog: ${found.nodes}`,
    `Kept, but possibly never committed: ${found.uncertain} entries`,
    'Lost: entries after the last one. If another server has a newer log, recover that server.',
    'The event log continues after a gap, so that lost offsets and fencing tokens are not used again.',
  ];
  return `${lines.map((line) => stripControlChars(line).trimEnd()).join('\n')}\n`;
}
