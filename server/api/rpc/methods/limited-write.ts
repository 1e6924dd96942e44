/** Proposes a command for a host or a token, within its rate limits. */

import { costOf } from '../../../leader/rate-limits.ts';
import type { CommandBody, CommandResultOf } from '../../../state/fsm/command.ts';
import type { MethodRequest } from '../method.ts';
import { leaderTasksOf } from './context.ts';
import { proposeUnlessRefused } from './propose-unless-refused.ts';

/**
 * Proposes a Raft command and charges it to the node's rate limit. `events` is the highest number of events
 * that the command is expected to cause. The write may have to wait for the rate limit, so `current` is
 * called just before proposing, to get the command with up-to-date times. Rejects with RATE_LIMITED, or with
 * the errors of `RaftNode.propose`.
 */
export function proposeForNode<Body extends CommandBody>(
  request: MethodRequest,
  node: string,
  command: Body,
  events: number,
  current: () => Body = () => command,
): Promise<CommandResultOf<Body['kind']>> {
  const { context, consensus } = request;
  return leaderTasksOf(context).rateLimits.write({ kind: 'node', node }, costOf(command, events), () => {
    request.authorize();
    return proposeUnlessRefused(consensus, current());
  });
}
