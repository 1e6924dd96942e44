/**
 * `rollcall init`: prepares the first server of a secure cluster, and prints the commands for the other
 * hosts.
 */
import { randomBytes } from 'node:crypto';
import { Command } from 'commander';
import { fingerprintOf, formatJoinToken, makeJoinSecret } from '../../../proto/enrollment/join-token.ts';
import { formatAddress } from '../../../proto/parse/address.ts';
import { hostRandom } from '../../../proto/runtime/host-random.ts';
import { hostZone, hostZoneAdvice } from '../../../proto/runtime/host-zone.ts';
import { addressToSave, savedAddressPath } from '../../config/address/saved-address.ts';
import { type EnrollmentPlan, type PlanRequest, planEnrollment } from '../../config/enrollment-file.ts';
import { createCa } from '../../link/enrollment/x509.ts';
import {
  type InitFile,
  type InitialRole,
  initialServerUses,
  loadAuthority,
} from '../../run/daemon/authority.ts';
import { publicKeyOf } from '../../run/daemon/own-certificate.ts';
import { lockOwner } from '../../run/host/folder-lock.ts';
import { printJson, type SharedOptions, withFormat } from '../common-options.ts';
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
import { httpUrlOf } from '../enrollment/own-address.ts';
import { Exit, exitFailed, exitUsage, type Io } from '../terminal.ts';
import { hostForFiles } from '../validate/as-service.ts';

interface Options extends HostOptions, ProfileOptions, Pick<SharedOptions, 'format'> {
  readonly datacenter?: string;
  readonly certificateTtl?: string;
}

/** Lifetime of the cluster's CA. It is long because the CA cannot be replaced in a running cluster. */
const caDays = 20 * 365;
const joinTokenTtlMs = 24 * 3_600_000;

export function command(io: Io): Command {
  return withFormat(withProfileOptions(withHostOptions(new Command(), 'datacenter')))
    .option(
      '--certificate-ttl <time>',
      'lifetime of the certificates, which renew themselves (default: 2160h)',
    )
    .addHelpText(
      'after',
      '\nRun this command on one host only. If you run it there again, it keeps all keys, and prints the next steps again.',
    )
    .action(async ({ config: configDir, format, certificateTtl, meta, allow, ...flags }: Options) => {
      const profile = profileOf({ meta, allow });
      const { plan, files, init } = await createCluster({
        configDir,
        host: await hostForFiles([configDir], io),
        flags,
        profile,
        certificateTtl,
      });
      const access = await finishProfile(configDir, plan, profile, io);
      files.hasChanged ||= access.hasChanged;
      await printResult(files, plan, init, format, io);
      for (const text of access.paragraphs)
        await (format === 'json' ? io.printError(text) : io.print(`\n${text}`));
      const { doubt } = hostZone();
      if (doubt) await io.printError(`warning: ${doubt} ${hostZoneAdvice}\n`);
    });
}

/** Writes the files of the first server, or completes those of an earlier run. */
export async function createCluster(request: PlanRequest) {
  const plan = await planEnrollment({ ...request, flags: { ...request.flags, server: true } });
  if (plan.config.ports.server === 0)
    throw new Exit(exitUsage, 'a join token needs a fixed port: set --server-port');
  const files = await HostFiles.open(request.configDir, plan.config.dataDir);
  await requireFirstServer(files, plan);
  const init = await files.locked(() => writeFiles(files, plan, request.certificateTtl));
  return { plan, files, init };
}

/**
 * Throws unless this host is new, or was set up by an earlier `rollcall init` and still has all its files.
 * Running the command again must not create a second cluster or a second CA.
 */
async function requireFirstServer(files: HostFiles, { config, exists }: EnrollmentPlan): Promise<void> {
  const { paths, dataDir } = files;
  const refuse = (text: string) => new Exit(exitFailed, `${text}. Nothing was changed.`);
  const hasStarted = (await files.clusterId()) !== '';
  const init = await readInit(files);
  if (init === null) {
    if (hasStarted || (await files.read(paths.ca)) !== null)
      throw refuse(
        `this host already belongs to a cluster: for a new one, empty ${dataDir} and remove enrollment.yaml`,
      );
    if (exists) {
      throw refuse(
        `${files.configDir}/enrollment.yaml is from an earlier cluster, whose keys are not in ${dataDir}: use \`rollcall enroll\` to join it again, or remove that file for a new cluster`,
      );
    }
  } else if (init.host.node !== config.nodeName || init.datacenter !== config.datacenter) {
    throw refuse(
      `this host was set up as ${init.host.node} in ${init.datacenter}, and its certificate and tokens are for these names`,
    );
  } else if (hasStarted) {
    for (const path of [
      paths.ca,
      paths.caKey,
      paths.key,
      paths.gossipKey,
      paths.agentToken,
      paths.dnsToken,
    ]) {
      if ((await files.read(path)) === null)
        throw refuse(`${path} is lost: restore it from a backup, or remove this server and enroll it again`);
    }
    if ((await files.read(files.adminTokenPath('server'))) === null) {
      throw refuse(
        `the cluster has started, and ${files.adminTokenPath('server')} is lost: use the operator token of another server, or \`rollcall acl bootstrap\` as docs/how-to/give-access.md describes`,
      );
    }
  }
}

async function readInit(files: HostFiles): Promise<InitFile | null> {
  const text = await files.read(files.paths.init);
  try {
    return JSON.parse(text ?? 'null');
  } catch {
    throw new Exit(
      exitFailed,
      `${files.paths.init} is damaged: remove it if the cluster has started, or else empty ${files.dataDir}`,
    );
  }
}

async function writeFiles(
  files: HostFiles,
  plan: EnrollmentPlan,
  certificateTtl: string | undefined,
): Promise<InitFile> {
  const { paths } = files;
  const { key, secretHashes } = await files.secrets('server');
  const host = {
    node: plan.config.nodeName,
    role: 'server',
    publicKey: publicKeyOf(key),
    secretHashes,
  } as const;
  const { datacenter } = plan.config;
  let init = await readInit(files);
  // The init file tells the first server which join tokens to create. Write it only before that server's
  // first start: afterwards the tokens are stored in Raft, and changing the file has no effect.
  if (init === null || (await files.clusterId()) === '') {
    const random = hostRandom();
    const joinSecrets = { server: makeJoinSecret(random), client: makeJoinSecret(random) };
    const isUsable = init !== null && init.expiresWallMs > Date.now();
    init = {
      joinSecrets,
      expiresWallMs: Date.now() + joinTokenTtlMs,
      ...(isUsable && init),
      host,
      datacenter,
    };
    await files.write(paths.init, JSON.stringify(init, null, 2));
  }
  if ((await files.read(paths.ca)) === null) {
    const ca = await createCa('rollcall cluster CA', caDays);
    await files.write(paths.caKey, ca.key);
    await files.write(paths.ca, ca.cert);
  }
  await files.readOrCreate(paths.gossipKey, () => randomBytes(32).toString('base64'));
  const text = plan.textWith({ join: null, certificateTtl });
  if (text !== null || (await files.read(paths.certificate)) === null) {
    const enrollment = { directory: paths.directory, certificateTtlMs: plan.certificateTtlMs };
    const authority = await loadAuthority({ ...plan.config, enrollment });
    await files.write(paths.certificate, await authority.issue(host));
  }
  // Save the chosen IP address, because the join tokens contain it. The agent must advertise the same
  // address, even if a VPN comes up before its first start.
  const address = plan.config.addressChoice && addressToSave(plan.config.addressChoice);
  if (address !== null)
    await files.readOrCreate(savedAddressPath(files.dataDir), () => JSON.stringify(address, null, 2));
  await files.writeConfiguration(text);
  return init;
}

async function printResult(
  files: HostFiles,
  { config }: EnrollmentPlan,
  init: InitFile,
  format: string,
  io: Io,
) {
  const caFingerprint = fingerprintOf((await files.read(files.paths.ca))!);
  const servers = [formatAddress({ host: config.advertise.host, port: config.ports.server })];
  const tokenFor = (role: InitialRole) =>
    formatJoinToken({ role, caFingerprint, servers, secret: init.joinSecrets[role] });
  const isValid = init.expiresWallMs > Date.now();
  const expires = `${new Date(init.expiresWallMs).toISOString().slice(0, 19)}Z`;
  const tokens = await tokenAdvice(files, config, 'server', io);
  if (format === 'json') {
    return printJson(io, {
      Node: config.nodeName,
      Address: config.advertise.host,
      Interface: config.addressChoice?.interface ?? '',
      AddressReason: config.addressChoice?.reason ?? 'it is configured',
      AddressWarnings: config.addressChoice?.warnings ?? [],
      Changed: files.hasChanged,
      OperatorTokenFile: files.adminTokenPath('server'),
      ServerToken: isValid ? tokenFor('server') : '',
      ClientToken: isValid ? tokenFor('client') : '',
      Expires: expires,
    });
  }
  // Print no join tokens if this server has run before but is stopped. The tokens contain only this server's
  // address, and it may have been removed from the cluster in the meantime, which only the other servers
  // know.
  if ((await files.clusterId()) !== '' && (await lockOwner(files.dataDir)) === null) {
    const paragraphs = [
      `${config.nodeName} was set up as the first server, and its agent is not running. ${files.hasChanged ? 'Its files were updated' : 'Nothing was changed'}.\n`,
      'If it was removed with `rollcall leave` or `force-leave`, its agent cannot start and its tokens do not work. To add it again,\nrun `rollcall join-token create --role server` on a running server, and `rollcall enroll TOKEN` here.\n',
      `Otherwise it still belongs to the cluster. ${await startAdvice(files, false)}`,
    ];
    return io.print(paragraphs.join('\n'));
  }
  const url = httpUrlOf(config.clientHosts, config.ports.http);
  const paragraphs = [
    files.hasChanged
      ? `${config.nodeName} is the first server of the cluster. Its configuration is ${files.configDir}/enrollment.yaml.\n`
      : `${config.nodeName} is already set up as the first server. Nothing was changed.\n`,
    addressAdvice(config),
    await startAdvice(files, files.hasChanged),
    discoverAdvice(files),
    ...(isValid
      ? [
          `On two or four more servers, run as root (or with --config and --data-dir):\n\n  rollcall enroll ${tokenFor('server')}\n`,
          `On every other host:\n\n  rollcall enroll ${tokenFor('client')}\n`,
          `Both tokens are secrets. They expire at ${expires}; the first is for ${initialServerUses} hosts, and gives all rights.\n\`rollcall join-token\` shows whether they still work, revokes them, and creates new ones.\nThese two work only while this server runs.\n`,
        ]
      : ['The first join tokens have expired. For further hosts, run `rollcall join-token create`.\n']),
    tokens,
    ...(url === null
      ? []
      : [
          `To log in to the web page, open ${url}/ui (from elsewhere through an SSH tunnel) and paste that token.\n`,
        ]),
  ];
  await io.print(paragraphs.join('\n'));
}
