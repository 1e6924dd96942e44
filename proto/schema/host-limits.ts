/**
 * What an agent cannot do on its host, whatever its configuration allows. The agent finds its limits when it
 * starts. The servers use them only for the warnings of `rollcall apply`, because a limit may have ended
 * since.
 */
import type { CheckSpec } from './definitions.ts';

/** The limits, each with its explanation, worded as the end of a sentence. */
export const hostLimits = {
  ping_program:
    'the program ping was missing when the agent started: install it, on Debian with `apt-get install iputils-ping`',
  ping_socket:
    'ping may not open a socket: the sysctl net.ipv4.ping_group_range must include the group of the agent, or rollcall-ping.socket must be active',
  sudo: 'the service of the agent forbids sudo: see "Scripts with sudo" in docs/how-to/install.md',
  other_user: 'only an agent that runs as root can run a script as another user: remove `user`',
} as const;

export type HostLimit = keyof typeof hostLimits;

/** Returns the limits that would keep this check from working. */
export function limitsAgainst(spec: CheckSpec): HostLimit[] {
  if (spec.type === 'icmp') return ['ping_program', 'ping_socket'];
  if (spec.type !== 'script') return [];
  return [
    ...(usesSudo(spec.args) ? (['sudo'] as const) : []),
    ...(spec.user === '' || spec.user === 'rollcall' ? [] : (['other_user'] as const)),
  ];
}

function usesSudo([program = '', option, script = '']: readonly string[]): boolean {
  const isShell = /(^|\/)(ba|da)?sh$/.test(program) && option === '-c';
  // Stop at a quote, because the quoted command may be for another host.
  const commands = isShell ? script.split(/['"]/)[0]!.split(/[;&|(\n]/) : [program];
  return commands.some((command) => /^(\S*\/)?sudo(\s|$)/.test(command.trim()));
}
