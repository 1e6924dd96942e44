/**
 * `rollcall backup FILE`: writes everything that `rollcall restore` needs to bring the cluster back on a new
 * host.
 */

import { access, constants, readFile } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { Command } from 'commander';
import { fingerprintOf } from '../../../proto/enrollment/join-token.ts';
import { messageOf } from '../../../proto/errors.ts';
import { keyToBase64 } from '../../../proto/gossip/encryption.ts';
import { RealDisk } from '../../../proto/runtime/disk/disk.ts';
import { writeFileAtomically } from '../../../proto/runtime/store/atomic-file.ts';
import { type Backup, packBackup, unpackBackup } from '../../../proto/runtime/store/backup-file.ts';
import { programVersion } from '../../../proto/version.ts';
import { enrollmentFileName } from '../../config/enrollment-paths.ts';
import { keyringPathIn, loadKeyring } from '../../gossip/runtime/keyring-file.ts';
import { loadAuthority } from '../../run/daemon/authority.ts';
import {
  collectFiles,
  readConfiguration,
  type ServerConfiguration,
  withAppliedFiles,
} from '../backup/collect-files.ts';
import { encryptionTo } from '../backup/encryption.ts';
import { judgeLoss } from '../backup/lost-events.ts';
import { cursorsText, cursorsWithoutSubscriber } from '../backup/remaining-steps.ts';
import { downloadEvents } from '../backup/saved-events.ts';
import { downloadSnapshot, factsOf, inArchive, summarize } from '../backup/saved-snapshot.ts';
import { apiOf, collect, printJson, type SharedOptions, withAgent } from '../common-options.ts';
import { HostFiles, isInside } from '../enrollment/host-files.ts';
import { findEnrolledConfig } from '../enrollment/local-tokens.ts';
import { defaultConfigDir } from '../enrollment/own-address.ts';
import { requireReplaceable } from '../file-arguments.ts';
import type { Api } from '../http-api.ts';
import { writeAll } from '../output/write-all.ts';
import { Exit, exitFailed, exitUsage, type Io, isTerminal } from '../terminal.ts';

interface Options extends SharedOptions {
  readonly config?: string;
  readonly encryptTo?: readonly string[];
  readonly stale?: boolean;
}

const plainWarning = `Warning: this file is secret. Anybody who has it can take over the cluster, and read the passwords in its configuration.
Encrypt it with --encrypt-to, or keep its copies where only the administrators of the servers can read them.\n`;
const encryptedNote =
  'The file is encrypted, and a restore needs the secret key. Keep that key and a copy of the file away from the servers.\n';

export function command(io: Io): Command {
  const backup = new Command()
    .argument(
      '<file>',
      'new file; an incomplete backup goes to FILE.incomplete instead; - writes to standard output',
    )
    .option('-c, --config <folder>', `configuration directory of this server (default: ${defaultConfigDir})`)
    .option(
      '--encrypt-to <recipient>',
      'encrypt with age to this public key (age1...); may be repeated',
      collect,
    )
    .option('--stale', 'take the state of this server, also without a leader');
  return withAgent(backup)
    .addHelpText(
      'after',
      '\nRun it on a server, with sudo. Without --encrypt-to, the file is secret: it has the key of the CA.',
    )
    .action((file: string, options: Options) => run(file === '-' ? file : resolve(file), options, io));
}

async function run(file: string, options: Options, io: Io): Promise<void> {
  if (file === '-' && isTerminal(io.display))
    throw new Exit(
      exitUsage,
      'a backup cannot be written to a terminal: redirect the output, and use ssh without -t',
    );
  if (file === '-' && options.format === 'json')
    throw new Exit(exitUsage, 'the backup and --format json cannot both use standard output: name a file');
  const encrypt = options.encryptTo && (await encryptionTo(options.encryptTo));
  const api = apiOf(options, io);
  const configDir = resolve(options.config ?? findEnrolledConfig(api.base, io) ?? defaultConfigDir);
  const { configuration, host } = await openServer(configDir, io);
  if (file !== '-') {
    if (isInside(file, configDir) || isInside(file, host.dataDir))
      throw new Exit(exitUsage, `write the backup to a folder outside of ${configDir} and ${host.dataDir}`);
    await requireReplaceable(file);
  }
  const node = await requireOwnAgent(api, host);
  const members = (await api.json('/v1/agent/members')) ?? [];
  const createdWallMs = Date.now();
  const snapshot = await io.progress('Saving the snapshot', async () =>
    buffer(await downloadSnapshot(api, options.stale)).catch((error: unknown) => {
      throw new Exit(exitFailed, `the snapshot was cut off (${messageOf(error)}): repeat the command`);
    }),
  );
  const saved = await summarize('the snapshot of the servers', inArchive(snapshot));
  const events = await io.progress('Saving the events', () => downloadEvents(api, saved.head.events));
  const keys = await readKeys(host);
  if (fingerprintOf(keys.ca) !== saved.caFingerprint)
    throw new Exit(exitFailed, `${host.paths.ca} is not the CA of the running cluster: use another server`);
  const applied = withAppliedFiles(configuration, saved.appliedNotify);
  const { unread, beyondLimits, ...collected } = await collectFiles(host, applied, io);
  const archive = await packBackup({
    version: programVersion,
    createdWallMs,
    node,
    configDir,
    dataDir: host.dataDir,
    ...keys,
    members: members.map(({ Name, Addr, Port }) => ({ name: Name, host: Addr, port: Port })),
    snapshot,
    events: events.bytes,
    ...collected,
  });
  // An older backup is replaced only with an archive that can be read again. After encryption, this host
  // could not check that.
  await unpackBackup(archive);
  const leftOut = [...unread, ...(events.lacking === '' ? [] : [events.lacking])];
  const loss = await judgeLoss(events.lost, file);
  // An error in the configuration can hide the files that it names.
  const lacks = [...configuration.errors, ...leftOut.map((text) => `left out ${text}`)];
  if (loss.refusal !== '') lacks.push(`left out ${loss.leftOut}. ${loss.refusal}`);
  const written = lacks.length === 0 || file === '-' ? file : `${file}.incomplete`;
  await writeBackup(written, encrypt ? await encrypt(archive) : archive);
  const facts = factsOf(saved);
  const cursors = cursorsWithoutSubscriber(collected.subscribers, saved.cursors);
  const Files = collected.files.flatMap(({ path, content }) => (content === null ? [] : path));
  if (options.format === 'json')
    await printJson(io, {
      File: written,
      Complete: lacks.length === 0,
      Encrypted: encrypt !== undefined,
      ...facts,
      Events: events.count,
      Files,
      LeftOut: [...leftOut, ...(loss.leftOut === '' ? [] : [loss.leftOut]), ...beyondLimits],
      CursorsWithoutSubscriber: cursors,
    });
  else {
    await io[file === '-' ? 'printError' : 'print'](
      `Wrote ${file === '-' ? 'to standard output' : written}: the snapshot (nodes: ${facts.Nodes}, checks: ${facts.Checks}, keys: ${facts.Keys}), ${events.count} events, the CA, the gossip key, and these files:\n\n${Files.map((path) => `  ${path}\n`).join('')}\n${cursorsText(cursors)}`,
    );
  }
  const limitNotes = beyondLimits.map((text) => `Warning: left out ${text}. Keep a copy of it yourself.\n`);
  const lossNote =
    loss.leftOut !== '' && loss.refusal === ''
      ? `The backup lacks ${loss.leftOut}. Only an older backup can have them.\n`
      : '';
  await io.printError(
    [...limitNotes, lossNote, events.note, encrypt ? encryptedNote : plainWarning].join(''),
  );
  if (lacks.length === 0) return;
  // Fail, so that a nightly job reports this now, and not the operator who needs the backup.
  const place = written === file ? '' : `, so it was written to ${written}, and not to ${file}`;
  throw new Exit(exitFailed, `the backup is incomplete${place}:\n${lacks.join('\n')}`);
}

/**
 * Throws `Exit` unless the directory is the configuration of an enrolled server whose keys this user may
 * read.
 */
async function openServer(
  configDir: string,
  io: Io,
): Promise<{ configuration: ServerConfiguration; host: HostFiles }> {
  const requireReadable = (path: string, ifMissing: string) =>
    access(path, constants.R_OK).catch(({ code }: NodeJS.ErrnoException) => {
      throw new Exit(exitFailed, code === 'ENOENT' ? ifMissing : `cannot read ${path} (${code}): use sudo`);
    });
  await requireReadable(
    join(configDir, enrollmentFileName),
    `${configDir} has no ${enrollmentFileName}: run this command on a server that was set up with \`rollcall init\` or \`rollcall enroll\`. In a cluster that was set up by hand, use \`rollcall snapshot save\`, and copy your configuration and keys`,
  );
  const configuration = await readConfiguration(configDir, io);
  const { server, data_dir: dataDir } = configuration.settings;
  if (typeof dataDir !== 'string')
    throw new Exit(exitFailed, [`${configDir} sets no data_dir`, ...configuration.errors].join('\n'));
  if (server !== true) {
    const text =
      'this host is a client agent, and only servers have the key of the CA: run this command on a server';
    throw new Exit(exitFailed, text);
  }
  const host = await HostFiles.forReading(configDir, resolve(dataDir));
  await requireReadable(host.paths.caKey, `${host.paths.caKey} is lost: run this command on another server`);
  return { configuration, host };
}

/**
 * Returns the name of the agent. Throws `Exit` if it is not the agent of this data directory, whose keys go
 * into the backup.
 */
async function requireOwnAgent(api: Api, host: HostFiles): Promise<string> {
  const { NodeID, NodeName } = (await api.json('/v1/agent/self')).Config;
  if (NodeID === (await host.nodeId())) return String(NodeName);
  const text = `the agent at ${api.base} is ${NodeName}, and does not use ${host.dataDir}: set --http-addr to the agent of this server`;
  throw new Exit(exitFailed, text);
}

function readKeys(host: HostFiles): Promise<Pick<Backup, 'ca' | 'caKey' | 'gossipKeys' | 'keyringVersion'>> {
  const { paths, dataDir } = host;
  return host.asOwner(dataDir, async () => {
    const enrollment = { directory: paths.directory, certificateTtlMs: 0 };
    const { ca, caKey } = await loadAuthority({ enrollment, datacenter: '' });
    const firstKey = (await readFile(paths.gossipKey, 'utf8')).trim();
    const { keys, version } = await loadKeyring(new RealDisk(), keyringPathIn(dataDir), [firstKey]);
    return { ca, caKey, gossipKeys: keys.map(keyToBase64), keyringVersion: version };
  });
}

/** Replaces the file atomically, or writes to standard output for `-`. */
async function writeBackup(file: string, bytes: Uint8Array): Promise<void> {
  if (file === '-') {
    return writeAll(process.stdout.fd, bytes).catch((error: unknown) => {
      throw new Exit(exitFailed, `the backup on standard output is incomplete: ${messageOf(error)}`);
    });
  }
  const disk = new RealDisk();
  try {
    await writeFileAtomically(disk, file, bytes, { mode: 0o600 });
  } catch (error) {
    await disk.remove(`${file}.tmp`).catch(() => {});
    throw new Exit(exitFailed, `cannot write ${file}: ${messageOf(error)}`);
  }
}
