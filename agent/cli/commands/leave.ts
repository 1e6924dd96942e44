/**
 * `rollcall leave`: the agent leaves the cluster and stops. A server leaves Raft first, unless that would
 * lose the quorum.
 */
import { Command } from 'commander';
import { apiOf, printJson, type SharedOptions, withAgent } from '../common-options.ts';
import type { Io } from '../terminal.ts';

export function command(io: Io): Command {
  return withAgent(new Command()).action(async (options: SharedOptions) => {
    await io.progress('Leaving the cluster', () => apiOf(options, io).put('/v1/agent/leave'));
    if (options.format === 'json') await printJson(io, { Left: true });
    else
      await io.print(
        'The agent has left.\nIf it is a service of systemd, keep it from starting at the next boot: sudo systemctl disable rollcall\n',
      );
  });
}
