/**
 * `rollcall operator skip-entry`: lets a stopped server start without the Raft entry that it cannot apply.
 */
import { Command } from 'commander';
import { messageOf } from '../../../proto/errors.ts';
import { SkippedEntries } from '../../../server/raft/consensus/skipped-entries.ts';
import { openStoppedServer } from '../stopped-server.ts';
import { Exit, exitFailed, exitUsage, type Io } from '../terminal.ts';

export function skipEntryCommand(io: Io): Command {
  return new Command('skip-entry')
    .description('Let a stopped server start without the Raft log entry that it cannot apply.')
    .argument('<index>', 'index of the entry, from the notification or the log of the server')
    .requiredOption('--data-dir <folder>', 'data directory of the stopped server')
    .action((index: string, options: { dataDir: string }) => run(index, options.dataDir, io));
}

async function run(index: string, dataDir: string, io: Io): Promise<void> {
  if (!/^[1-9]\d{0,14}$/.test(index)) throw new Exit(exitUsage, 'the index must be a positive whole number');
  const folder = await openStoppedServer(dataDir);
  try {
    await new SkippedEntries(folder).skip(Number(index));
  } catch (error) {
    throw new Exit(exitFailed, messageOf(error));
  } finally {
    await folder.release();
  }
  await io.print(
    `This server will skip entry ${index}: start it. Do the same on each server that has stopped at this entry.\n`,
  );
}
