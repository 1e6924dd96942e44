/** Keeps the timeout of an attempt whose own process was killed, so that two commands never run at once. */
import type { ApiRepairAnswer } from '../../api/http/consul/agent-checks-schemas.ts';
import type { AskAgent } from './agent-requests.ts';
import { findCommand, killGroup } from './command-mark.ts';

/** Returns a function for each answer of the agent. It resolves with a line for the user, or ''. */
export function orphanKiller(
  check: string,
  ask: AskAgent,
): (answer: Pick<ApiRepairAnswer, 'Run' | 'Overdue'>) => Promise<string> {
  let settledId = 0;
  return async ({ Run, Overdue: id }) => {
    if (!id || id === settledId) return '';
    const command = await findCommand({ check, id });
    if (command?.isOrphan === false) return '';
    // The agent allows a new attempt only if the check has just failed.
    const isFailing = command !== undefined && (Run || (await ask({ Attempt: id, IsOverdue: true })).Kill);
    settledId = id;
    // The agent has run the check meanwhile, so the command may have ended.
    const left = isFailing ? await findCommand({ check, id }) : undefined;
    if (left === undefined) return '';
    killGroup(left.groupId);
    return 'killed the command of an interrupted attempt, because it still ran after its timeout';
  };
}
