/** The options and the closing text that `rollcall init` and `rollcall enroll` have in common. */
import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import { Command } from 'commander';
import { isInImage } from '../../../checks/host/image.ts';
import { isInSystemContainer } from '../../../checks/host/system-container.ts';
import type { Role } from '../../../proto/enrollment/join-token.ts';
import { quoted } from '../../../proto/text/shell-word.ts';
import { describeChoice } from '../../config/address/choose-address.ts';
import type { AgentConfig } from '../../config/agent-config.ts';
import type { AgentFlags } from '../../config/sources/flags.ts';
import { lockOwner } from '../../run/host/folder-lock.ts';
import { withAgentFlags } from '../commands/agent.ts';
import type { Io } from '../terminal.ts';
import { nestingAdvice } from '../validate/refused-start.ts';
import type { HostFiles } from './host-files.ts';
import { linkLocalTokens } from './local-tokens.ts';
import { defaultConfigDir, defaultHttpAddress, findOwnAddress, httpUrlOf } from './own-address.ts';

const hostFlags = [
  'node',
  'bind',
  'advertise',
  'client',
  'httpPort',
  'dnsPort',
  'serfPort',
  'serverPort',
] as const;

export interface HostOptions extends Pick<AgentFlags, (typeof hostFlags)[number] | 'dataDir'> {
  readonly config: string;
}

/**
 * Adds the options that `init` and `enroll` share. `more` names additional options of `rollcall agent` to
 * add, by their attribute names.
 */
export function withHostOptions(command: Command, ...more: Array<keyof AgentFlags>): Command {
  command
    .option('-c, --config <folder>', 'configuration directory', (path) => resolve(path), defaultConfigDir)
    .option(
      '--data-dir <folder>',
      'data directory (default: data_dir of the configuration, or /var/lib/rollcall)',
    );
  const names: readonly string[] = [...hostFlags, ...more];
  for (const option of withAgentFlags(new Command()).options)
    if (names.includes(option.attributeName())) command.addOption(option);
  return command;
}

/** Returns only the flags of the agent from the options of a command. */
export function hostFlagsOf(options: HostOptions): AgentFlags {
  return Object.fromEntries(hostFlags.flatMap((name) => (name in options ? [[name, options[name]]] : [])));
}

/** Returns a text that says which address the other hosts will use, why, and how to choose another one. */
export function addressAdvice(
  { addressChoice, advertise }: AgentConfig,
  howToChange = 'repeat this command with --advertise ADDRESS',
): string {
  const lines =
    addressChoice === null
      ? [`This host advertises ${advertise.host}, as configured.`]
      : [
          `This host advertises ${describeChoice(addressChoice)}.`,
          ...addressChoice.warnings.map((warning) => `Warning: ${warning}.`),
        ];
  return `${lines.join('\n')}\nThe other hosts must reach it there. To choose another address, ${howToChange}.\n`;
}

/**
 * Returns a text that says how to start or restart the agent. `needsRestart` is true if an agent that already
 * runs would have outdated keys or settings.
 */
export async function startAdvice(files: HostFiles, needsRestart: boolean): Promise<string> {
  const hasService =
    files.configDir === defaultConfigDir && !isInImage() && existsSync('/run/systemd/system');
  if ((await lockOwner(files.dataDir)) === null) {
    const start = hasService
      ? 'sudo systemctl enable --now rollcall'
      : `rollcall agent --config ${quoted(files.configDir)}`;
    const ifRefused =
      hasService && isInSystemContainer()
        ? `\nIf systemd refuses the start, ${nestingAdvice}.\n\`sudo rollcall doctor\` names the cause.\n`
        : '';
    return `Start the agent:\n\n  ${start}\n${ifRefused}`;
  }
  if (!needsRestart) return 'The agent is running.\n';
  return `The agent is running with its old files. Restart it${hasService ? ':\n\n  sudo systemctl restart rollcall' : '.'}\n`;
}

/** The step after the start of the agent. */
export function discoverAdvice({ configDir }: HostFiles): string {
  const option = configDir === defaultConfigDir ? '' : ` --config ${quoted(configDir)}`;
  return `To get checks for the websites, certificates and databases of this host, run \`sudo rollcall discover${option}\`.\n`;
}

/**
 * Sets things up so that later commands find this host's ACL token by themselves. Returns a text that tells
 * the user where the token is, and which environment variables are still needed.
 */
export async function tokenAdvice(
  files: HostFiles,
  config: AgentConfig,
  role: Role,
  io: Io,
): Promise<string> {
  const url = httpUrlOf(config.clientHosts, config.ports.http);
  const path = files.adminTokenPath(role);
  const what =
    role === 'server'
      ? 'The operator token, which has all rights,'
      : "The token of this host's administrator";
  if (url === null) return `${what} is in ${path}.\n`;
  // This command may have just enrolled the host.
  const ownAddress = (await findOwnAddress()) ?? defaultHttpAddress;
  const isFound = await linkLocalTokens(files.configDir, url, { env: io.env, ownAddress });
  const variables = [
    ...(url === ownAddress ? [] : [`ROLLCALL_HTTP_ADDR=${quoted(new URL(url).host)}`]),
    ...(isFound ? [] : [`ROLLCALL_HTTP_TOKEN_FILE=${quoted(path)}`]),
  ];
  const user = process.geteuid?.() === 0 ? 'root' : 'this user';
  const how = variables.length === 0 ? '.' : ` after:\n\n  export ${variables.join(' ')}`;
  return `${what} is in ${path}.\nCommands that ${user} runs on this host use it${how}\n`;
}
