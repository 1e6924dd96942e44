/** `rollcall discover`: prints a file of checks for the programs that listen on this host. */
import { existsSync } from 'node:fs';
import { userInfo } from 'node:os';
import { Command } from 'commander';
import { messageOf } from '../../../proto/errors.ts';
import { loadConfig } from '../../config/load.ts';
import { formatProblem } from '../../config/problems.ts';
import { allChecks } from '../../config/reload/config-diff.ts';
import { valueAt } from '../../config/sources/source-tree.ts';
import { storedChecks } from '../discover/existing-checks.ts';
import { realProbes } from '../discover/probes.ts';
import { ProposalFile } from '../discover/proposals.ts';
import { proposeChecks } from '../discover/propose.ts';
import { outputOf, readSites, webServerName } from '../discover/read-sites.ts';
import { findServers, type Server } from '../discover/servers.ts';
import type { Site } from '../discover/site-lists.ts';
import { defaultConfigDir } from '../enrollment/local-tokens.ts';
import { Exit, exitFailed, type Io } from '../terminal.ts';
import { becomeServiceUser, hostForFiles, type Service, serviceWith } from '../validate/as-service.ts';

const help = `
It finds the sites and certificates of nginx, Apache, Caddy and HAProxy, and PostgreSQL, MariaDB, MySQL, Redis, Valkey, memcached,
Postfix, Dovecot and sshd. It tries each check first, and leaves out what the agent checks already. To use the checks:

  sudo rollcall discover | sudo tee -a ${defaultConfigDir}/discovered-$(date +%F-%H%M%S).yaml
  sudo rollcall reload`;

export function command(io: Io): Command {
  return new Command()
    .option('--config <path>', 'configuration of the agent', defaultConfigDir)
    .addHelpText('after', help)
    .action(({ config }: { config: string }) => discover(config, io));
}

async function discover(path: string, io: Io): Promise<void> {
  if (!existsSync('/proc/net/tcp')) throw new Exit(exitFailed, 'discover needs the /proc of Linux');
  const service = await serviceWith([path], io);
  const { warnings, ...known } = await readAgent(path, service, io);
  if (process.geteuid?.() !== 0)
    warnings.unshift(
      'Without root, the programs and configuration files of other users could not be read. Use sudo.',
    );
  const servers = await findServers(await outputOf('systemctl', ['list-sockets', '--full']).catch(() => ''));
  const sites = new Map<Server, Site[] | string>();
  for (const server of servers.filter(webServerName))
    sites.set(server, await readSites(server).catch(messageOf));

  // From here on, this process has only the rights, programs and trusted authorities that the agent has.
  const isService = service !== null && becomeServiceUser(service.unit);
  if (isService) process.env = { HOME: userInfo().homedir, ...service.unit.env };
  const probes = realProbes();
  const file = new ProposalFile(known.existing);
  try {
    await io.progress('Trying checks', () => proposeChecks({ ...known, probes, file }, servers, sites));
  } finally {
    await probes.stop();
  }
  const user = isService
    ? `the user ${service.unit.user} of rollcall.service`
    : 'the user who ran the command';
  const summary =
    file.count === 0
      ? ['No new check was found.']
      : [
          `Each check was tried as ${user}. It repeats a failed run before it notifies, and takes no service out of DNS.`,
          `Save this as a new file in the agent's configuration folder, and run \`sudo rollcall reload\`.`,
        ];
  await io.print(
    file.text([`Proposed by \`rollcall discover\` at ${new Date().toISOString()}.`, ...summary, ...warnings]),
  );
}

/** Returns what the agent checks and allows, and a sentence about each source that could not be read. */
async function readAgent(path: string, service: Service | null, io: Io) {
  // The default folder is missing on a host without the package.
  const paths = path === defaultConfigDir && !existsSync(path) ? [] : [path];
  const request = { ...(service?.request ?? { paths, flags: {} }), partial: true };
  const { definitions, problems, tree, files } = await loadConfig(request, await hostForFiles(paths, io));
  const failures = problems.filter(({ level }) => level === 'error').map(formatProblem);
  const [dataDir, scripts] = [valueAt(tree, ['data_dir']), valueAt(tree, ['enable_local_script_checks'])];
  const hasDataDir = dataDir?.kind === 'scalar' && typeof dataDir.value === 'string';
  const stored = await (hasDataDir ? storedChecks(dataDir.value) : Promise.resolve([])).catch((error) => {
    failures.push(messageOf(error));
    return [];
  });
  return {
    existing: [...allChecks(definitions), ...stored],
    allowsScripts: !(
      scripts?.kind === 'scalar' &&
      scripts.value === false &&
      files.includes(scripts.at.file)
    ),
    warnings: failures
      .slice(0, 5)
      .map((text) => `Checks of the agent may be proposed again, because of: ${text}`),
  };
}
