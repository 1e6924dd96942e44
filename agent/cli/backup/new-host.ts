/**
 * Sets up this host as the only server of the cluster in a backup, like `rollcall init` does for a new
 * cluster.
 *
 *     check the host, and ask ──▶ write the configuration, and test it ──▶ note "restoring" in meta.json ──▶ write keys and state ──▶ done
 *
 * An error before the note leaves the host as it was. After the note, the server refuses to start until the
 * restore has been repeated.
 */

import { fingerprintOf } from '../../../proto/enrollment/join-token.ts';
import { messageOf } from '../../../proto/errors.ts';
import { formatAddress } from '../../../proto/parse/address.ts';
import { RealDisk } from '../../../proto/runtime/disk/disk.ts';
import { hostClock } from '../../../proto/runtime/host-clock.ts';
import { hostRandom } from '../../../proto/runtime/host-random.ts';
import type { Backup } from '../../../proto/runtime/store/backup-file.ts';
import { DataFolder } from '../../../proto/runtime/store/data-dir.ts';
import { quoted } from '../../../proto/text/shell-word.ts';
import { durationText } from '../../../proto/time/duration.ts';
import {
  requireFreeName,
  restoreCluster,
  restoringKey,
  type SavedCluster,
  serverNamesOf,
} from '../../../server/raft/consensus/restore-cluster.ts';
import { addressToSave, savedAddressPath } from '../../config/address/saved-address.ts';
import { type EnrollmentPlan, planEnrollment } from '../../config/enrollment-file.ts';
import type { AgentFlags } from '../../config/sources/flags.ts';
import { keyringPathIn, ringOf, saveKeyring } from '../../gossip/runtime/keyring-file.ts';
import { pinnedCa, readGreeting } from '../../link/enrollment/connect.ts';
import { type InvitationList, invitingMs } from '../../link/enrollment/invitations.ts';
import { loadAuthority } from '../../run/daemon/authority.ts';
import { publicKeyOf } from '../../run/daemon/own-certificate.ts';
import { folderLock, lockOwner } from '../../run/host/folder-lock.ts';
import { printJson, type SharedOptions } from '../common-options.ts';
import { HostFiles } from '../enrollment/host-files.ts';
import { addressAdvice, startAdvice, tokenAdvice } from '../enrollment/host-options.ts';
import { containerAccessNotes } from '../enrollment/host-profile.ts';
import { Exit, exitFailed, type Io } from '../terminal.ts';
import { hostForFiles } from '../validate/as-service.ts';
import { boundToOldServers } from './bound-checks.ts';
import { FilePlan } from './file-plan.ts';
import { confirmOutsideWrites, outsideWrites, outsideWritesText } from './outside-writes.ts';
import { type RemainingSteps, remainingSteps, remainingStepsText } from './remaining-steps.ts';
import { RestoredFiles } from './restored-files.ts';
import { restoredSilences, silencesText } from './restored-silences.ts';
import { eventsIn } from './saved-events.ts';

const defaultGossipPort = 8301;

export interface NewHostRestore extends Pick<SharedOptions, 'format'> {
  readonly backup: Backup;
  readonly saved: SavedCluster;
  readonly configDir: string;
  /** The flags of the command, with the absolute data directory. */
  readonly flags: AgentFlags & { readonly dataDir: string };
  /** `--data-dir` or the usual data directory, whatever the backup says. */
  readonly ownDataDir: string;
  readonly allowsOutsideWrites: boolean;
  readonly dryRun: boolean;
  readonly keepsConfig: boolean;
}

export async function restoreOnNewHost(request: NewHostRestore, io: Io): Promise<void> {
  const { saved, configDir, ownDataDir, flags } = request;
  const files = await HostFiles.open(configDir, flags.dataDir);
  await requireNewHost(files);
  await requireServersDown(request);
  const filePlan = await FilePlan.of(request).catch((error: unknown) => {
    throw refusal(messageOf(error));
  });
  const outside = await outsideWrites(filePlan, { configDir, ownDataDir, dataDir: flags.dataDir });
  const summarize = async (unwritten: readonly string[], newServer = flags.node ?? '') => ({
    ...summaryOf(request, outside),
    ...(await remainingSteps(
      request.backup,
      [...saved.state.cursors.keys()],
      { configDir, unwritten, boundToOldServers: boundToOldServers(saved.state, newServer) },
      io,
    )),
  });
  if (request.dryRun) return printDryRun(request, await summarize([...filePlan.changes.keys()]), io);
  if (!request.allowsOutsideWrites) await confirmOutsideWrites(outside, request.format, io);
  const restored = new RestoredFiles();
  let plan: EnrollmentPlan;
  try {
    await restored.write(filePlan);
    plan = await planServer(request, io);
    requireFreeName(saved.state, plan.config.nodeName);
  } catch (error) {
    await restored.undo();
    throw refusal(messageOf(error));
  }
  await files.locked(() => writeServer(files, plan, request));
  const summary = await summarize([], plan.config.nodeName);
  await printResult({ files, plan, restored, summary, format: request.format }, io);
}

function refusal(text: string): Exit {
  return new Exit(exitFailed, `${text}. Nothing was changed.`);
}

/** Throws unless the data directory belongs to no cluster, or has a restore that was interrupted. */
async function requireNewHost(files: HostFiles): Promise<void> {
  const { dataDir } = files;
  const meta = await files.meta();
  const isEnrolled = (meta?.clusterId ?? null) !== null || (await files.read(files.paths.ca)) !== null;
  if (isEnrolled && meta?.[restoringKey] !== true) {
    throw refusal(
      `${dataDir} already has the data of a cluster. To restore into that cluster, start its servers, and repeat this command when they have a leader. To replace that cluster with the backup, stop the agent, move everything in ${quoted(dataDir)} to another folder, and repeat this command`,
    );
  }
  if ((await lockOwner(dataDir)) !== null)
    throw refusal(`an agent uses ${dataDir}: stop it with \`sudo systemctl stop rollcall\``);
}

/**
 * Throws if a server of the backup still runs. The restored server would take the client agents away from it.
 */
async function requireServersDown({ backup, saved }: NewHostRestore): Promise<void> {
  const addresses = Object.values(saved.header.meta.membership.addresses);
  const greetings = await Promise.all(addresses.map((address) => readGreeting(address).catch(() => null)));
  const running = addresses.filter((_, at) => pinnedCa(greetings[at]?.ca ?? '', fingerprintOf(backup.ca)));
  if (running.length === 0) return;
  throw refusal(
    `a server of this cluster still runs at ${running.join(', ')}, and has newer data than the backup. If it has a leader, add this host with \`rollcall enroll\`. If the other servers are lost, use \`rollcall operator recover\` there. To use the backup anyway, stop that server first`,
  );
}

async function planServer({ configDir, flags }: NewHostRestore, io: Io): Promise<EnrollmentPlan> {
  const host = await hostForFiles([configDir], io);
  return planEnrollment({ configDir, flags: { ...flags, server: true }, host }).catch((error: unknown) => {
    const advice = `If the files must be changed, take them out of the backup with \`tar -xf\` (after \`age --decrypt\` if it is encrypted), put the corrected files into ${configDir}, and repeat this command with --keep-config`;
    throw new Exit(
      exitFailed,
      `the configuration does not work on this host:\n${messageOf(error)}\n${advice}`,
    );
  });
}

async function writeServer(files: HostFiles, plan: EnrollmentPlan, request: NewHostRestore): Promise<void> {
  const { backup, saved } = request;
  const { paths, dataDir } = files;
  const { config } = plan;
  const [disk, random, wallMs] = [new RealDisk(), hostRandom(), Date.now()];
  const inDataDir = <T>(work: () => Promise<T>) => files.asOwner(dataDir, work);
  // The lock keeps a service that systemd is restarting from using half of the files.
  const folder = await inDataDir(() =>
    DataFolder.open(dataDir, { disk, random, clock: hostClock(), lock: folderLock }),
  );
  try {
    await inDataDir(() => folder.update({ [restoringKey]: true }));
    await files.write(paths.caKey, backup.caKey);
    await files.write(paths.ca, backup.ca);
    await files.write(paths.gossipKey, backup.gossipKeys[0]!);
    const keyring = ringOf(backup.gossipKeys, backup.keyringVersion);
    await inDataDir(() => saveKeyring(disk, keyringPathIn(dataDir), keyring));
    const { key, secretHashes } = await files.secrets('server');
    const host = {
      node: config.nodeName,
      role: 'server',
      publicKey: publicKeyOf(key),
      secretHashes,
    } as const;
    const enrollment = { directory: paths.directory, certificateTtlMs: plan.certificateTtlMs };
    const authority = await loadAuthority({ ...config, enrollment });
    await files.write(paths.certificate, await authority.issue(host));
    const invitations: InvitationList = { untilWallMs: wallMs + invitingMs, clients: clientsOf(request) };
    await files.write(paths.invitations, JSON.stringify(invitations, null, 2));
    const chosen = config.addressChoice && addressToSave(config.addressChoice);
    if (chosen !== null) await files.write(savedAddressPath(dataDir), JSON.stringify(chosen, null, 2));
    const address = formatAddress({ host: config.advertise.host, port: config.ports.server });
    const server = { host, datacenter: config.datacenter, address, wallMs };
    await inDataDir(() => restoreCluster({ folder, disk, random }, saved, server, eventsIn(backup.events)));
    await files.writeConfiguration(plan.textWith({ join: null, dropsJoin: true }));
    await inDataDir(() => folder.update({ [restoringKey]: null }));
  } finally {
    await folder.release();
  }
}

/**
 * Returns the enrolled client agents with their gossip addresses. Gossip no longer lists a host that has been
 * down for days.
 */
function clientsOf({ backup, saved: { state } }: NewHostRestore): InvitationList['clients'] {
  const members = new Map(backup.members.map((member) => [member.name, member]));
  return [...state.enrolledNodes.values()].flatMap(({ node: name, role }) => {
    if (role !== 'client') return [];
    const host = state.catalog.node(name)?.address;
    return members.get(name) ?? (host === undefined ? [] : { name, host, port: defaultGossipPort });
  });
}

function summaryOf({ backup, saved: { state } }: NewHostRestore, OutsideWrites: readonly string[]) {
  const LostServers = serverNamesOf(state);
  const RemoteHosts = [...state.enrolledNodes.values()].filter(({ role }) => role === 'remote').length;
  const Created = `${new Date(backup.createdWallMs).toISOString().slice(0, 19)}Z`;
  return {
    Created,
    CreatedBy: backup.node,
    LostServers,
    Clients: state.enrolledNodes.size - LostServers.length - RemoteHosts,
    RemoteHosts,
    Silences: restoredSilences(state, Date.now()),
    OutsideWrites,
  };
}

type Summary = ReturnType<typeof summaryOf> & RemainingSteps;

function backupText({ Created, CreatedBy }: Summary): string {
  return `the backup that ${CreatedBy} wrote at ${Created}, ${durationText(Math.max(0, Date.now() - Date.parse(Created)))} ago`;
}

function printDryRun({ backup, format }: NewHostRestore, summary: Summary, io: Io): Promise<void> {
  const Files = backup.files.flatMap(({ path, content }) => (content === null ? [] : path));
  if (format === 'json') return printJson(io, { ...summary, Restored: false, Files });
  return io.print(
    `This host would become the only server of the cluster, in place of ${summary.LostServers.join(', ')}, from ${backupText(summary)}.\nThe file is complete, but rollcall cannot tell who wrote or changed it.\nClient agents: ${summary.Clients}. Remote hosts: ${summary.RemoteHosts}. Files:\n\n${Files.map((path) => `  ${path}\n`).join('')}\n${outsideWritesText(summary.OutsideWrites)}${remainingStepsText(summary)}${silencesText(summary.Silences)}Nothing was changed.\n`,
  );
}

async function printResult(
  result: {
    files: HostFiles;
    plan: EnrollmentPlan;
    restored: RestoredFiles;
    summary: Summary;
    format: string;
  },
  io: Io,
): Promise<void> {
  const { files, plan, restored, summary } = result;
  const { config } = plan;
  const notes = [...restored.notes, ...containerAccessNotes(config.appliedChecks.allow)];
  const tokens = await tokenAdvice(files, config, 'server', io);
  if (result.format === 'json') {
    return printJson(io, {
      ...summary,
      Restored: true,
      Node: config.nodeName,
      Address: config.advertise.host,
      RemoteURL: config.remoteAdvertiseUrl,
      OperatorTokenFile: files.adminTokenPath('server'),
      Files: restored.written,
      Notes: notes,
    });
  }
  const clients =
    summary.Clients === 0
      ? ''
      : `The client agents (${summary.Clients} in the backup) then return by themselves. `;
  const paragraphs = [
    `${config.nodeName} is now the only server of the cluster, restored from ${backupText(summary)}.\nThe old servers were removed: ${summary.LostServers.join(', ')}. Do not start them again with their old data.\n`,
    `Restored files:\n\n${restored.written.map((path) => `  ${path}\n`).join('')}`,
    ...(notes.length === 0 ? [] : [`${notes.join('\n')}\n`]),
    addressAdvice(config, 'set advertise_addr in enrollment.yaml before you start the agent'),
    ...(summary.RemoteHosts === 0 ? [] : [remoteHostsAdvice(summary.RemoteHosts, config)]),
    await startAdvice(files, true),
    `${remainingStepsText(summary)}${clients}A host that does not return is reported as failed after about a minute.\nFor more servers, run \`rollcall join-token create --role server\` here, and \`rollcall enroll TOKEN\` there.\n`,
    'Changes after the backup are lost. If you have deleted a token, removed a host or rotated the gossip key since, do that again.\nThe operator tokens of the old servers stay valid until you delete them with `rollcall acl token delete`.\n',
    silencesText(summary.Silences) + tokens,
  ];
  await io.print(paragraphs.join('\n'));
}

/** The server cannot tell remote hosts its new address, because they only connect out. */
function remoteHostsAdvice(
  count: number,
  { remoteAdvertiseUrl: url, ports }: EnrollmentPlan['config'],
): string {
  const port =
    ports.remote === -1
      ? 'set ports.remote and remote.advertise_url, which this configuration lacks'
      : `allow TCP port ${ports.remote} in the firewall`;
  return `The remote hosts (${count} in the backup) return only when ${url ?? 'a URL in their remote.urls'} leads to this host.\nBefore you start the agent, point the name of that URL or its reverse proxy to this host, and ${port}.\nIf the URL has an IP address that this host cannot take over, change remote.advertise_url here, and remote.urls on each remote host.\n`;
}
