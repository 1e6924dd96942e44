/**
 * `rollcall restore FILE`: brings a cluster back on a new host, or restores the snapshot of a backup into a
 * running cluster.
 */
import { readFile } from 'node:fs/promises';
import { resolve } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { Command } from 'commander';
import { messageOf } from '../../../proto/errors.ts';
import { unpackBackup } from '../../../proto/runtime/store/backup-file.ts';
import { defaultDataDir } from '../../config/enrollment-file.ts';
import { lockOwner } from '../../run/host/folder-lock.ts';
import { decrypt, isEncrypted } from '../backup/encryption.ts';
import { remainingSteps } from '../backup/remaining-steps.ts';
import { type ConfirmOptions, restoreIntoCluster, withConfirmation } from '../backup/running-cluster.ts';
import { inArchive, requireRestorable, summarize } from '../backup/saved-snapshot.ts';
import { apiOf, collect, withAgent } from '../common-options.ts';
import { type HostOptions, hostFlagsOf, withHostOptions } from '../enrollment/host-options.ts';
import { findEnrolledConfig } from '../enrollment/local-tokens.ts';
import { Exit, exitFailed, exitUsage, type Io } from '../terminal.ts';

interface Options extends HostOptions, ConfirmOptions {
  readonly identity?: readonly string[];
  readonly allowOutsideWrites?: boolean;
  readonly keepConfig?: boolean;
}

const help = `
On a host that belongs to no cluster, this command sets up the only server of the cluster in the backup. Use this after the loss of all servers, in
place of \`rollcall init\`, and then start the agent. The data directory is by default that of the old server.
The command asks before it writes outside of --config and --data-dir (or ${defaultDataDir}).

If the agent of this host has a leader, it lists the tokens, cron jobs, silences and other things that would return or disappear in that
cluster, and asks before it restores them. The keys and the configuration of the running servers stay as they are.`;

export function command(io: Io): Command {
  const restore = withConfirmation(
    new Command().argument('<file>', 'a file of `rollcall backup`; - reads standard input'),
  )
    .option('--keep-config', 'use the configuration files that this host has, and not those in the backup')
    .option(
      '--identity <file>',
      'file of age-keygen with the secret key of an encrypted backup; may be repeated',
      collect,
    )
    .option('--allow-outside-writes', "write outside of rollcall's own folders without asking");
  return withAgent(withHostOptions(restore))
    .addHelpText('after', help)
    .action(async (path: string, options: Options) => {
      if (path === '-' && process.stdin.isTTY)
        throw new Exit(
          exitUsage,
          'a backup cannot be read from a terminal: redirect the input, or name a file',
        );
      const file = path === '-' ? 'standard input' : path;
      const read = () => (path === '-' ? buffer(process.stdin) : readFile(path));
      const { bytes, backup } = await io.progress(`Verifying ${file}`, () =>
        readBackup(file, read, options.identity ?? [], io),
      );
      const snapshot = backup?.snapshot ?? bytes;
      const saved = await summarize(file, inArchive(snapshot));
      requireRestorable(file, saved);
      const namesConfig = restore.getOptionValueSource('config') === 'cli';
      if (await isForRunningCluster(options, namesConfig, io)) {
        const [unused] = options.allowOutsideWrites
          ? ['allowOutsideWrites']
          : Object.keys(hostFlagsOf(options));
        if (unused !== undefined) {
          const { long } = restore.options.find((option) => option.attributeName() === unused)!;
          throw new Exit(
            exitUsage,
            `${long} is for a restore on a new server, but this agent belongs to a running cluster. Nothing was changed.`,
          );
        }
        const archive = async () => Buffer.from(snapshot.buffer, snapshot.byteOffset, snapshot.length);
        const configDir = findEnrolledConfig(apiOf(options, io).base, io) ?? options.config;
        const steps = backup && (await remainingSteps(backup, saved.cursors, { configDir }, io));
        return restoreIntoCluster({ file, saved, archive, steps, needsYes: true }, options, io);
      }
      if (backup === null) {
        const text = `${file} is a snapshot without the CA and the keys, so it can only be restored into a running cluster: run \`rollcall init\`, start the agent, and repeat this command. All hosts must then enroll again`;
        throw new Exit(exitFailed, text);
      }
      const { config: configDir, format, dryRun = false, keepConfig: keepsConfig = false } = options;
      const flags = { ...hostFlagsOf(options), dataDir: resolve(options.dataDir ?? backup.dataDir) };
      const ownDataDir = resolve(options.dataDir ?? defaultDataDir);
      const allowsOutsideWrites = options.allowOutsideWrites ?? false;
      // Only a new server needs the code of the state machine.
      const { loadArchive } = await import('../backup/saved-state.ts');
      const { restoreOnNewHost } = await import('../backup/new-host.ts');
      await restoreOnNewHost(
        {
          backup,
          saved: await loadArchive(file, snapshot),
          configDir,
          ownDataDir,
          allowsOutsideWrites,
          flags,
          format,
          dryRun,
          keepsConfig,
        },
        io,
      );
    });
}

async function readBackup(
  file: string,
  read: () => Promise<Buffer>,
  identityFiles: readonly string[],
  io: Io,
) {
  try {
    const stored = await read();
    const bytes = isEncrypted(stored) ? await decrypt(stored, identityFiles) : stored;
    if (bytes === stored && identityFiles.length > 0)
      await io.printError(`Warning: ${file} is not encrypted, so --identity is not used.\n`);
    return { bytes, backup: await unpackBackup(bytes) };
  } catch (error) {
    const advice = (error as NodeJS.ErrnoException).code === 'EACCES' ? ': use sudo' : '';
    throw new Exit(exitFailed, `${file}: ${messageOf(error)}${advice}. Nothing was changed.`);
  }
}

/**
 * Whether the command is meant for a running cluster: it names an agent with `--http-addr`, or the usual
 * agent has a leader. Directories that no running agent uses always mean a new server, even if another agent
 * runs on this host.
 */
async function isForRunningCluster(options: Options, namesConfig: boolean, io: Io): Promise<boolean> {
  if (options.dataDir !== undefined && (await lockOwner(options.dataDir)) === null) return false;
  if (options.httpAddr !== undefined) return true;
  // The leader is public. Send no token file of this host, which may be left over from a lost server.
  const api = apiOf({ ...options, token: 'anonymous', tokenFile: '' }, io);
  if (namesConfig && findEnrolledConfig(api.base, io) === undefined && options.dataDir === undefined)
    return false;
  return (await api.json('/v1/status/leader').catch(() => '')) !== '';
}
