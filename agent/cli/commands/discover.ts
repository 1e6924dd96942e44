/** `rollcall discover`: prints a file of checks for the programs that listen on this host. */

import { existsSync } from 'node:fs';
import { userInfo } from 'node:os';
import { Command } from 'commander';
import { hasLinuxProc } from '../../../proto/runtime/linux.ts';
import { readAgentChecks } from '../discover/agent-checks.ts';
import { outputOf } from '../discover/output-of.ts';
import { realProbes } from '../discover/probes.ts';
import { ProposalFile } from '../discover/proposals.ts';
import { proposeChecks } from '../discover/propose.ts';
import { withSites } from '../discover/read-sites.ts';
import { findServers } from '../discover/servers.ts';
import { defaultConfigDir } from '../enrollment/own-address.ts';
import { Exit, exitFailed, type Io } from '../terminal.ts';
import { becomeServiceUser, serviceWith } from '../validate/as-service.ts';

const help = `
Each check is tried first, and what the agent checks already is left out. To use the checks:

  sudo rollcall discover | sudo tee -a ${defaultConfigDir}/discovered-$(date +%F-%H%M%S).yaml
  sudo rollcall reload`;
const withoutRoot = 'Without root, the programs and files of other users could not be read. Use sudo.';

export function command(io: Io): Command {
  return new Command()
    .option('--config <path>', 'configuration of the agent', defaultConfigDir)
    .addHelpText('after', help)
    .action(({ config }: { config: string }) => discover(config, io));
}

async function discover(path: string, io: Io): Promise<void> {
  if (!hasLinuxProc || !existsSync('/proc/net/tcp'))
    throw new Exit(exitFailed, 'discover needs the /proc of Linux');
  const service = await serviceWith([path], io);
  const { warnings, ...known } = await readAgentChecks(path, service, io);
  if (process.geteuid?.() !== 0) warnings.unshift(withoutRoot);
  const socketUnits = await outputOf('systemctl', ['list-sockets', '--full']).catch(() => '');
  const servers = await Promise.all((await findServers(socketUnits)).map(withSites));

  // The user of the service may not be allowed to enter the current folder, in which some programs start.
  process.chdir('/');
  // From here on, this process has only the rights, programs and trusted authorities that the agent has.
  const isService = service !== null && becomeServiceUser(service.unit);
  if (isService) process.env = { HOME: userInfo().homedir, ...service.unit.env };
  const { stop, ...probes } = realProbes();
  const file = new ProposalFile(known.existing);
  await io.progress('Trying checks', () => proposeChecks({ ...known, probes, file }, servers)).finally(stop);
  const user = isService ? `the user ${service.unit.user} of the service` : 'you, not as the service';
  await io.print(file.text([`Proposed by \`rollcall discover\`, and tried as ${user}.`, ...warnings]));
  await io.printError(
    file.summary
      .lines()
      .map((line) => `${line}\n`)
      .join(''),
  );
}
