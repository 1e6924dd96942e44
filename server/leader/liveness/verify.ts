/**
 * Verifies a suspected failure or return by having all servers ping the node. One server alone cannot tell a
 * dead host from a broken link.
 */

import { isExpected } from '../../../proto/errors.ts';
import type { NodeProbe } from '../../../proto/rpc/rpc.ts';
import type { Timer } from '../../../proto/runtime/host.ts';
import { afterRunning } from '../../../proto/runtime/tasks/running-time.ts';
import type { NodeRow } from '../../../proto/schema/catalog.ts';
import { isEnrolledAgent, verifiedAddress } from '../../state/catalog/verified-address.ts';
import type { LivenessContext } from './context.ts';

export interface Verification {
  /**
   *     reached   the agent answered a server
   *     left      the agent answered that it leaves or exits
   *     silent    the agent answered no server, and at least half of the voters tried
   *     unknown   too few voters replied. A voter that is down, paused or cut off from the leader proves nothing
   */
  readonly outcome: 'reached' | 'left' | 'silent' | 'unknown';
  readonly answers: readonly NodeProbe[];
  /** Whether every voter has replied, except for the node itself. Set only if the agent has not answered. */
  readonly isComplete?: boolean;
}

/** How long the leader waits for the answer of a server. This is longer than the longest ping. */
const timeoutMs = 8_000;
/**
 * How long the leader waits for the ping results of the remaining servers after half of the voters have
 * replied.
 */
const othersMs = 250;
/**
 * The same wait if gossip says that an enrolled agent has left, because the slowest server may have the only
 * confirmation.
 */
const othersAfterLeaveMs = 2_000;

/** Whether the agent has answered the server, by gossip or on its RPC connection. */
export function isAnswer({ result }: NodeProbe): boolean {
  return result === 'answered' || result === 'connected';
}

/**
 * Has all servers ping the node, and resolves as soon as the outcome is known. `onAnswer` gets every answer,
 * including later ones. `isAddressTaken` says that another agent with the node's name runs at the node's
 * address.
 */
export async function verify(
  context: LivenessContext,
  row: NodeRow,
  onAnswer: (answer: NodeProbe) => void,
  isAddressTaken = false,
): Promise<Verification> {
  const hasLeft = ({ result }: NodeProbe) => result === 'left' || result === 'exiting';
  const isFinal = (answer: NodeProbe) => {
    onAnswer(answer);
    return isAnswer(answer) || hasLeft(answer);
  };
  const { answers, isEnough } = await askServers(context, row, isFinal, isAddressTaken);
  if (answers.some(hasLeft)) return { outcome: 'left', answers };
  if (answers.some(isAnswer)) return { outcome: 'reached', answers };
  const isComplete = answers.length >= context.voters().filter((id) => id !== row.id).length;
  return { outcome: isEnough ? 'silent' : 'unknown', answers, isComplete };
}

/**
 * Has all servers ping the node, and collects their answers. `isEnough` says that at least half of the voters
 * have replied, such as 2 of 3 or 2 of 4, so the others are no majority. The wait ends early at an answer for
 * which `isFinal` returns true.
 */
export function askServers(
  { clock, gossip, probe, state, voters: currentVoters }: LivenessContext,
  row: NodeRow,
  isFinal?: (answer: NodeProbe) => boolean,
  isAddressTaken = false,
): Promise<{ answers: readonly NodeProbe[]; isEnough: boolean }> {
  const voters = currentVoters();
  const waiting = new Set(voters);
  // If the node is a server without a vote, that server is asked too, because its reply shows that it runs.
  if (state().servers.has(row.id)) waiting.add(row.id);
  const address = { host: row.address, port: gossip.member(row.name)?.port ?? 0 };
  const target = isEnrolledAgent(row)
    ? ({ ping: verifiedAddress(row), only: isAddressTaken ? 'connection' : 'address' } as const)
    : { ping: address };
  const params = { node: row.name, nodeId: row.id, ...target };
  const replies: Array<{ answer: NodeProbe; receivedMs: number }> = [];
  const waitMs =
    isEnrolledAgent(row) && gossip.member(row.name)?.state === 'left' ? othersAfterLeaveMs : othersMs;
  let missing = Math.ceil(voters.length / 2);
  return new Promise((resolve) => {
    let others: Timer | undefined;
    const finish = () => {
      deadline.cancel();
      others?.cancel();
      const answers = replies.map(({ answer, receivedMs }) => agedAnswer(answer, clock.nowMs() - receivedMs));
      resolve({ answers, isEnough: missing <= 0 });
    };
    const deadline = clock.after(timeoutMs, finish);
    const ask = async (server: string) => {
      try {
        const answer = await probe(server, params, timeoutMs);
        replies.push({ answer, receivedMs: clock.nowMs() });
        if (voters.includes(server)) missing -= 1;
        if (isFinal?.(answer)) finish();
      } catch (error) {
        if (!isExpected(error)) throw error;
      }
      waiting.delete(server);
      if (waiting.size === 0) finish();
      else if (missing <= 0) others ??= afterRunning(clock, waitMs, finish);
    };
    for (const server of [...waiting]) void ask(server);
  });
}

/**
 * Adds `byMs` to the age of the agent's start. Otherwise a start could seem to follow a leave that a slower
 * server reports.
 */
function agedAnswer(answer: NodeProbe, byMs: number): NodeProbe {
  return answer.startAgoMs === undefined ? answer : { ...answer, startAgoMs: answer.startAgoMs + byMs };
}
