/** Proposes a command for a host or a token, within its rate limits. */
import type { CommandBody, CommandResultOf } from '../../fsm/command.ts';
import { costOf } from '../../leader/rate-limits.ts';
import type { MethodRequest } from '../method.ts';
import { leaderTasksOf } from './context.ts';

/**
 * `events` is the most that the command is expected to cause. The write may have to wait, so `current` can update the times in the
 * command just before it is proposed. Rejects with RATE_LIMITED, or as `RaftNode.propose`.
 */
export function proposeForNode<Body extends CommandBody>(
  { context, consensus }: MethodRequest,
  node: string,
  command: Body,
  events: number,
  current: () => Body = () => command,
): Promise<CommandResultOf<Body['kind']>> {
  return leaderTasksOf(context).rateLimits.write({ kind: 'node', node }, costOf(command, events), () =>
    consensus.raftNode.propose(current()),
  );
}
