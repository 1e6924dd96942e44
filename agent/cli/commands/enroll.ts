/**
 * `rollcall enroll TOKEN`: gets the certificate, keys and tokens of this host from a server, and writes its
 * configuration.
 */
import { readFile } from 'node:fs/promises';
import { Command } from 'commander';
import type { Grant, RunningMember, ServerAddresses } from '../../../proto/enrollment/exchange.ts';
import { parseJoinToken, type Role } from '../../../proto/enrollment/join-token.ts';
import { ExpectedError, isExpected, messageOf } from '../../../proto/errors.ts';
import { keyFromBase64 } from '../../../proto/gossip/encryption.ts';
import { formatDuration } from '../../../proto/time/duration.ts';
import { type ProfileChange, planEnrollment } from '../../config/enrollment-file.ts';
import { loadConfig } from '../../config/load.ts';
import { askToRejoin } from '../../link/enrollment/ask-to-rejoin.ts';
import { formatServerList } from '../../link/enrollment/server-list.ts';
import { examineReachability } from '../../run/doctor/reachability.ts';
import { lockOwner } from '../../run/host/folder-lock.ts';
import { durationMs } from '../common-options.ts';
import { findCluster } from '../enrollment/ask-servers.ts';
import {
  type Attempt,
  type Enrollment,
  NotYet,
  obtainGrant,
  requireSameCluster,
  storeCertificate,
} from '../enrollment/attempt.ts';
import { enrollRemote } from '../enrollment/enroll-remote.ts';
import { HostFiles } from '../enrollment/host-files.ts';
import {
  addressAdvice,
  discoverAdvice,
  type HostOptions,
  startAdvice,
  tokenAdvice,
  withHostOptions,
} from '../enrollment/host-options.ts';
import {
  finishProfile,
  type ProfileOptions,
  profileOf,
  withProfileOptions,
} from '../enrollment/host-profile.ts';
import { Exit, exitFailed, exitUsage, type Io, stripControlChars } from '../terminal.ts';
import { hostForFiles } from '../validate/as-service.ts';

interface Options extends HostOptions, ProfileOptions {
  readonly tokenFile?: string;
  readonly wait?: number;
  readonly proxy?: string;
}

interface Outcome {
  /** Whether the agent must be restarted, because more than the list of servers has changed. */
  readonly needsRestart: boolean;
  /** An extra line for the command's output, or ''. */
  readonly note: string;
  readonly gossipKeys: readonly string[];
  readonly servers: readonly ServerAddresses[];
  readonly member: RunningMember | null;
}

const defaultWaitMs = 10_000;

export function command(io: Io): Command {
  return withProfileOptions(withHostOptions(new Command()))
    .argument(
      '[token]',
      'join token from `rollcall init` or `rollcall join-token create` (default: ROLLCALL_JOIN_TOKEN)',
    )
    .option('--token-file <file>', 'file with the join token (default: ROLLCALL_JOIN_TOKEN_FILE)')
    .option(
      '--proxy <url>',
      'HTTP proxy through which a remote agent connects; the setting is saved, and `none` removes it (default: HTTPS_PROXY)',
    )
    .option('--wait <time>', 'how long to try again while no server answers (default: 10s)', durationMs)
    .addHelpText(
      'after',
      '\nYou can run this command again, for example after an interruption. That does not count as another use of the token.\nOn a host that is already enrolled, --meta and --allow work without a token. They add to what earlier runs have set.',
    )
    .action(async (given: string | undefined, options: Options) => {
      const {
        config: configDir,
        tokenFile,
        proxy,
        wait: waitMs = defaultWaitMs,
        meta,
        allow,
        ...hostFlags
      } = options;
      const profile = profileOf({ meta, allow });
      const text = await tokenText(given, tokenFile, io);
      if (text === undefined) {
        const isOnlyProfile =
          (meta ?? allow) !== undefined && proxy === undefined && Object.keys(hostFlags).length === 0;
        if (!isOnlyProfile)
          throw new Exit(
            exitUsage,
            'a join token is missing: give it as an argument, with --token-file, or in ROLLCALL_JOIN_TOKEN',
          );
        return changeProfile(configDir, profile, io);
      }
      const token = parseJoinToken(text);
      if (proxy !== undefined && token.role !== 'remote')
        throw new Exit(exitUsage, '--proxy needs a token from `rollcall join-token create --role remote`');
      const request = { configDir, host: await hostForFiles([configDir], io), profile };
      await enrollHost({ token, request: { ...request, flags: hostFlags }, proxy, waitMs }, io);
    });
}

/** Enrolls this host with the role of the token. Rejects with `NotYet` if a later attempt may succeed. */
export function enrollHost(enrollment: Enrollment, io: Io): Promise<void> {
  const { token, request } = enrollment;
  const flags = { ...request.flags, server: token.role === 'server' };
  const enrollAs = token.role === 'remote' ? enrollRemote : enrollMember;
  return enrollAs({ ...enrollment, request: { ...request, flags } }, io);
}

/** Enrolls a client agent or a server. */
async function enrollMember({ token, request, waitMs }: Enrollment, io: Io): Promise<void> {
  const { configDir } = request;
  const cluster = await io
    .progress('Looking for a server', () => findCluster(token, waitMs))
    .catch(explainNoServer);
  const flags = { ...request.flags, datacenter: cluster.datacenter };
  const plan = await planEnrollment({ ...request, flags, servers: cluster.servers });
  const files = await HostFiles.open(configDir, plan.config.dataDir);
  const clusterId = await files.clusterId();
  await requireSameCluster(files, token);
  const attempt = { token, request, cluster, plan, files, clusterId, waitMs };
  const outcome = await io.progress('Enrolling this host', () => files.locked(() => enroll(attempt)));
  const access = await finishProfile(configDir, plan, request.profile, io);
  const needsRestart = outcome.needsRestart || access.hasChanged;
  const reachability = await io.progress('Testing whether the servers can reach this host', () =>
    testReachability(attempt, outcome),
  );
  const who = `${plan.config.nodeName} is${needsRestart ? '' : ' already'} enrolled as a ${token.role}`;
  const change = files.hasChanged ? 'Its list of servers was updated' : 'Nothing was changed';
  const paragraphs = [
    needsRestart
      ? `${who}. Its configuration is ${configDir}/enrollment.yaml.\n`
      : `${who}. ${change}.\n${outcome.note}`,
    ...access.paragraphs,
    addressAdvice(plan.config),
    await startAdvice(files, needsRestart),
    discoverAdvice(files),
    await tokenAdvice(files, plan.config, token.role, io),
  ];
  await io.print(paragraphs.join('\n'));
  if (reachability !== '') await io.printError(`\n${stripControlChars(reachability)}\n`);
}

/** Applies `--meta` and `--allow` to a host that is already enrolled. No server takes part. */
async function changeProfile(configDir: string, profile: ProfileChange, io: Io): Promise<void> {
  const plan = await planEnrollment({
    configDir,
    host: await hostForFiles([configDir], io),
    flags: {},
    profile,
  });
  const files = await HostFiles.open(configDir, plan.config.dataDir);
  await files.locked(() => files.writeConfiguration(plan.textWith(null)));
  const access = await finishProfile(configDir, plan, profile, io);
  const hasChanged = files.hasChanged || access.hasChanged;
  const paragraphs = [
    `${plan.config.nodeName} is already enrolled. ${hasChanged ? 'Its settings were updated' : 'Nothing was changed'}.\n`,
    ...access.paragraphs,
    await startAdvice(files, hasChanged),
  ];
  await io.print(paragraphs.join('\n'));
}

async function tokenText(
  given: string | undefined,
  tokenFile: string | undefined,
  { env }: Io,
): Promise<string | undefined> {
  if (given !== undefined && tokenFile !== undefined)
    throw new Exit(exitUsage, 'give either a token or --token-file');
  const file = tokenFile ?? (given === undefined ? env.ROLLCALL_JOIN_TOKEN_FILE : undefined);
  if (file) {
    return readFile(file, 'utf8').catch((error: unknown) => {
      throw new Exit(exitUsage, `cannot read the join token: ${messageOf(error)}`);
    });
  }
  return (given ?? env.ROLLCALL_JOIN_TOKEN) || undefined;
}

function explainNoServer(error: unknown): never {
  if (!isExpected(error, 'NO_SERVERS')) throw error;
  const advice =
    'start the service there and open that port for this host, or run `rollcall join-token create` on a running server for a token with the addresses of the current servers. If this host is behind NAT or a proxy, use a token from `rollcall join-token create --role remote`';
  throw new NotYet(
    `cannot connect to a server of the join token (${stripControlChars(error.message)}): ${advice}`,
  );
}

async function enroll(attempt: Attempt): Promise<Outcome> {
  const { token, plan, files } = attempt;
  const answer = await obtainGrant(attempt);
  if (answer.outcome === 'grantedRemote') throw new ExpectedError('PROTOCOL');
  if (answer.outcome === 'granted') {
    await install(attempt, answer);
    const certificateTtl =
      token.role === 'server' && !plan.exists ? formatDuration(answer.certificateTtlMs) : undefined;
    const needsRestart = files.hasChanged || plan.textWith({ join: undefined }) !== null;
    await storeServers(attempt, answer.servers, certificateTtl);
    await files.remove(files.paths.proxy);
    return {
      needsRestart,
      note: '',
      gossipKeys: [answer.gossipKey],
      servers: answer.servers,
      member: answer.member,
    };
  }
  const reply = await askWithOwnCertificate(attempt);
  if (reply.outcome === 'lockedOut')
    throw new Exit(exitFailed, stripControlChars(`${reply.message} ${reply.advice}`));
  const needsRestart = plan.textWith({ join: undefined }) !== null;
  await storeServers(attempt, reply.servers);
  return { ...reply, needsRestart, note: answer.note };
}

async function askWithOwnCertificate({ token: { role }, cluster, plan, files, clusterId }: Attempt) {
  const { configDir, dataDir, paths } = files;
  const [cert, key] = [(await files.read(paths.certificate))!, (await files.read(paths.key))!];
  const host = { ...cluster, configDir, dataDir, role, cert, key, node: plan.config.nodeName, clusterId };
  return askToRejoin(cluster.servers, host);
}

async function install(attempt: Attempt, grant: Grant): Promise<void> {
  const {
    token: { role },
    plan,
    files,
  } = attempt;
  const { paths } = files;
  await storeCertificate(attempt, grant.certificate);
  if (grant.caKey === null) await files.remove(paths.caKey);
  else await files.write(paths.caKey, grant.caKey);
  const formerRole: Role = role === 'server' ? 'client' : 'server';
  await files.remove(files.adminTokenPath(formerRole));
  // Do not overwrite an existing gossip key file. If the cluster's key has been rotated since, the agent
  // fetches the new key from the servers and stores it in its own keyring.
  await files.readOrCreate(paths.gossipKey, () => grant.gossipKey);
  // A keyring file overrides the configured key. If there is no `enrollment.yaml` yet, that keyring is left
  // over from a cluster that was set up by hand. On a remote agent, it is from the host's time as a client
  // agent.
  if (!plan.exists || plan.wasRemote) await files.remove(files.keyringPath);
}

/**
 * Writes the list of servers and then `enrollment.yaml`. That file is written last, so that an agent cannot
 * start before all the files that it refers to exist. A running agent picks up the new server list by itself.
 */
async function storeServers(
  { plan, files }: Attempt,
  servers: readonly ServerAddresses[],
  certificateTtl?: string,
): Promise<void> {
  const stored = (await files.read(files.paths.servers))?.split('\n') ?? [];
  const addresses = servers.map(({ rpc }) => rpc);
  // Rewrite the server list only if an address is missing from it. Ignore the order, because the agent also
  // writes this file and orders it differently.
  if (!addresses.every((address) => stored.includes(address)))
    await files.write(files.paths.servers, formatServerList(addresses));
  // Write no addresses to join if this host is the only server of its cluster. Its configuration then keeps
  // `bootstrap_expect`.
  const join = servers.length === 0 && plan.exists ? undefined : servers.map(({ gossip }) => gossip);
  await files.writeConfiguration(plan.textWith({ join, certificateTtl }));
}

/**
 * Tests whether other hosts can reach this host. Returns a warning if they cannot or if the test was not
 * possible, and otherwise ''.
 */
async function testReachability({ request, plan, files }: Attempt, outcome: Outcome): Promise<string> {
  if (outcome.servers.length === 0) return '';
  const { paths } = files;
  const isAgentRunning = (await lockOwner(files.dataDir)) !== null;
  const later =
    'Run `rollcall doctor` when the agent has joined, to test whether other hosts can reach this one.';
  // Skip the test while an agent is running with the configuration from before this enrollment. That agent
  // occupies the ports, and may use a different gossip key or address than the server would test.
  if (isAgentRunning && (outcome.needsRestart || outcome.member === null)) return later;
  // Load the configuration again, because `plan.config` was built without the certificate files.
  const { agentPaths = [], flags } = request;
  const { config } = await loadConfig({ paths: [files.configDir, ...agentPaths], flags });
  const { Status, Message, Advice } = await examineReachability({
    config: config ?? plan.config,
    keys: outcome.gossipKeys.map(keyFromBase64),
    token: (await files.read(paths.agentToken)) ?? '',
    servers: outcome.servers.map(({ rpc }) => rpc),
    isAgentRunning,
  });
  if (Status === 'passing') return '';
  return Status === 'skipped' ? `${Message} ${later}` : `Warning: ${Message} ${Advice}`;
}
