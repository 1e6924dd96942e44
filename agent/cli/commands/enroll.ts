/** `rollcall enroll TOKEN`: gets the certificate, keys and tokens of this host from a server, and writes its configuration. */
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { Command } from 'commander';
import type { Grant } from '../../../proto/enrollment/exchange.ts';
import {
  fingerprintOf,
  type JoinToken,
  parseJoinToken,
  type Role,
} from '../../../proto/enrollment/join-token.ts';
import { isExpected, messageOf } from '../../../proto/errors.ts';
import { formatDuration } from '../../../proto/text/duration.ts';
import { type EnrollmentPlan, planEnrollment } from '../../config/enrollment-file.ts';
import { isDue, validityOf } from '../../enrollment/renewal.ts';
import { durationMs } from '../common-options.ts';
import { type Cluster, findCluster, requestEnrollment } from '../enrollment/ask-servers.ts';
import { HostFiles } from '../enrollment/host-files.ts';
import {
  addressAdvice,
  type HostOptions,
  startAdvice,
  tokenAdvice,
  withHostOptions,
} from '../enrollment/host-options.ts';
import { isCertificateFor } from '../enrollment/own-certificate.ts';
import { Exit, exitFailed, exitUsage, type Io, stripControlChars } from '../terminal.ts';
import { selfSign } from '../tls/x509.ts';

interface Options extends HostOptions {
  readonly tokenFile?: string;
  readonly wait?: number;
}

interface Attempt {
  readonly token: JoinToken;
  readonly cluster: Cluster;
  readonly plan: EnrollmentPlan;
  readonly files: HostFiles;
  readonly clusterId: string;
  readonly waitMs: number;
}

const defaultWaitMs = 10_000;

export function command(io: Io): Command {
  return withHostOptions(new Command())
    .argument(
      '[token]',
      'join token from `rollcall init` or `rollcall join-token create` (default: ROLLCALL_JOIN_TOKEN)',
    )
    .option('--token-file <file>', 'file with the join token (default: ROLLCALL_JOIN_TOKEN_FILE)')
    .option('--wait <time>', 'how long to try again while no server answers (default: 10s)', durationMs)
    .addHelpText(
      'after',
      '\nIt can be repeated, also after an interruption, and then uses no further place of the token.',
    )
    .action(async (given: string | undefined, options: Options) => {
      const { config: configDir, tokenFile, wait: waitMs = defaultWaitMs, ...hostFlags } = options;
      const token = parseJoinToken(await tokenText(given, tokenFile, io));
      const cluster = await io
        .progress('Looking for a server', () => findCluster(token, waitMs))
        .catch(explainNoServer);
      const flags = { ...hostFlags, server: token.role === 'server', datacenter: cluster.datacenter };
      const plan = await planEnrollment({ configDir, flags, servers: cluster.servers });
      const files = await HostFiles.open(configDir, plan.config.dataDir);
      const clusterId = await files.clusterId();
      await requireSameCluster(files, token);
      const attempt = { token, cluster, plan, files, clusterId, waitMs };
      const note = await io.progress('Enrolling this host', () => files.locked(() => enroll(attempt)));
      const who = `${plan.config.nodeName} is${files.hasChanged ? '' : ' already'} enrolled as a ${token.role}`;
      const paragraphs = [
        files.hasChanged
          ? `${who}. Its configuration is ${configDir}/enrollment.yaml.\n`
          : `${who}. Nothing was changed.\n${note}`,
        addressAdvice(plan.config),
        await startAdvice(files, files.hasChanged),
        await tokenAdvice(files, plan.config, token.role, io),
      ];
      await io.print(paragraphs.join('\n'));
    });
}

async function tokenText(
  given: string | undefined,
  tokenFile: string | undefined,
  { env }: Io,
): Promise<string> {
  if (given !== undefined && tokenFile !== undefined)
    throw new Exit(exitUsage, 'give either a token or --token-file');
  const file = tokenFile ?? (given === undefined ? env.ROLLCALL_JOIN_TOKEN_FILE : undefined);
  if (file) {
    return readFile(file, 'utf8').catch((error: unknown) => {
      throw new Exit(exitUsage, `cannot read the join token: ${messageOf(error)}`);
    });
  }
  const text = given ?? env.ROLLCALL_JOIN_TOKEN;
  if (text) return text;
  throw new Exit(
    exitUsage,
    'a join token is missing: give it as an argument, with --token-file, or in ROLLCALL_JOIN_TOKEN',
  );
}

function explainNoServer(error: unknown): never {
  if (!isExpected(error, 'NO_SERVERS')) throw error;
  const advice =
    'start the service there and open that port for this host, or run `rollcall join-token create` on a running server for a token with the addresses of the current servers';
  throw new Exit(
    exitFailed,
    `cannot connect to a server of the join token (${stripControlChars(error.message)}): ${advice}`,
  );
}

async function requireSameCluster(files: HostFiles, { caFingerprint }: JoinToken): Promise<void> {
  const ca = await files.read(files.paths.ca);
  if (ca === null || attempted(() => fingerprintOf(ca) === caFingerprint) !== false) return;
  const text = `this host belongs to another cluster than the join token: to move it, stop its agent and empty ${files.dataDir}`;
  throw new Exit(exitFailed, text);
}

/** Returns a line for the output, or ''. */
async function enroll(attempt: Attempt): Promise<string> {
  const { cluster, plan, files } = attempt;
  let answer = await ask(attempt);
  if (answer.outcome === 'keyRevoked') {
    await files.forgetSecrets();
    answer = await ask(attempt);
  }
  if (answer.outcome === 'granted') {
    await install(attempt, answer);
    return '';
  }
  const reason =
    answer.outcome === 'refused'
      ? stripControlChars(answer.message)
      : 'the servers refuse the key of this host';
  const validity = await certificateValidity(files, cluster.ca);
  const isComplete = plan.exists && !files.hasChanged && validity !== null && validity.untilMs > Date.now();
  const isEnrolled = answer.outcome === 'refused' && answer.isEnrolled;
  // Configuration management repeats the command long after the token has expired.
  if (isEnrolled && isComplete)
    return `The token was not needed, and works for no other host (${reason.replace(/: run .*/, '')}).\n`;
  if (!isEnrolled) await files.undo();
  throw new Exit(exitFailed, reason);
}

async function ask({ token, cluster, plan, files, clusterId, waitMs }: Attempt) {
  // They are on disk before the request, so that a repetition after a lost answer is recognized by its key.
  const { key, secretHashes } = await files.secrets(token.role);
  const host = { node: plan.config.nodeName, role: token.role, secretHashes };
  const own = { key, cert: await selfSign(key) };
  return requestEnrollment(cluster, own, { host, secret: token.secret, clusterId }, waitMs).catch(
    (error: unknown) => {
      if (!isExpected(error, 'NO_SERVERS')) throw error;
      const text = `no server has confirmed the enrollment (${stripControlChars(error.message)}): run the same command again`;
      throw new Exit(exitFailed, text);
    },
  );
}

async function install({ token: { role }, cluster, plan, files }: Attempt, grant: Grant): Promise<void> {
  const { paths } = files;
  await files.write(paths.ca, cluster.ca);
  if (grant.caKey === null) await files.remove(paths.caKey);
  else await files.write(paths.caKey, grant.caKey);
  const formerRole: Role = role === 'server' ? 'client' : 'server';
  await files.remove(files.adminTokenPath(formerRole));
  // The keyring of an earlier run replaces the configured key, and may be from before a rotation.
  const keyringPath = join(files.dataDir, 'local', 'gossip.keyring');
  const keyring = await files.read(keyringPath);
  if (!keyring?.includes(JSON.stringify(grant.gossipKey))) {
    await files.remove(keyringPath);
    await files.write(paths.gossipKey, grant.gossipKey);
  } else await files.readOrCreate(paths.gossipKey, () => grant.gossipKey);
  const validity = await certificateValidity(files, cluster.ca);
  const isCurrent = validity !== null && !isDue(validity, Date.now());
  if (!isCurrent) await files.write(paths.certificate, grant.certificate);
  // The list of servers changes, but a host that works needs no restart for that.
  const keepsJoin = plan.exists && !files.hasChanged;
  const certificateTtl =
    role === 'server' && !plan.exists ? formatDuration(grant.certificateTtlMs) : undefined;
  await files.writeConfiguration(plan.textWith({ join: keepsJoin ? undefined : grant.join, certificateTtl }));
}

/** Null if the host has no certificate for its key. */
async function certificateValidity(files: HostFiles, ca: string) {
  const certificate = (await files.read(files.paths.certificate)) ?? '';
  const key = (await files.read(files.paths.key)) ?? '';
  return attempted(() => isCertificateFor(certificate, { ca, key })) ? validityOf(certificate) : null;
}

/** Undefined for a damaged file, which is then written again. */
function attempted<T>(parse: () => T): T | undefined {
  try {
    return parse();
  } catch {
    return undefined;
  }
}
