/** Asks all servers about one node. */
import { isExpected } from '../../proto/errors.ts';
import type { Timer } from '../../proto/host.ts';
import type { NodeProbe } from '../../proto/rpc.ts';
import { afterRunning } from '../../proto/running-time.ts';
import type { NodeRow } from '../../proto/schema/catalog.ts';
import type { LivenessContext } from './context.ts';

export interface Verification {
  /**
   *     reached   the agent answered a server
   *     left      the agent answered that it leaves or exits
   *     silent    it answered none, and so many voters tried that the rest is no majority
   *     unknown   too few voters replied. One that is down, paused or cut off from the leader proves nothing
   */
  readonly outcome: 'reached' | 'left' | 'silent' | 'unknown';
  readonly answers: readonly NodeProbe[];
}

/** Longer than the longest ping. */
const timeoutMs = 8_000;
/** How long the other servers may take when enough have replied. */
const othersMs = 250;

/** Resolves as soon as the outcome is known. `onAnswer` also gets the answers after that. */
export async function verify(
  context: LivenessContext,
  row: NodeRow,
  onAnswer: (answer: NodeProbe) => void,
): Promise<Verification> {
  const isReached = ({ result }: NodeProbe) => result === 'answered' || result === 'connected';
  const hasLeft = ({ result }: NodeProbe) => result === 'left';
  const { answers, isEnough } = await askServers(context, row, (answer) => {
    onAnswer(answer);
    return isReached(answer) || hasLeft(answer);
  });
  if (answers.some(hasLeft)) return { outcome: 'left', answers };
  if (answers.some(isReached)) return { outcome: 'reached', answers };
  return { outcome: isEnough ? 'silent' : 'unknown', answers };
}

/** `isEnough`: every majority of the voters has one that answered. An answer for which `isFinal` is true ends the waiting. */
export function askServers(
  { clock, gossip, probe, state, voters: currentVoters }: LivenessContext,
  row: NodeRow,
  isFinal?: (answer: NodeProbe) => boolean,
): Promise<{ answers: readonly NodeProbe[]; isEnough: boolean }> {
  const voters = currentVoters();
  const waiting = new Set(voters);
  // A server that does not vote still answers for itself.
  if (state().servers.has(row.id)) waiting.add(row.id);
  const address = { host: row.address, port: gossip.member(row.name)?.port ?? 0 };
  const params = { node: row.name, nodeId: row.id, ping: address };
  const answers: NodeProbe[] = [];
  let missing = Math.ceil(voters.length / 2);
  return new Promise((resolve) => {
    let others: Timer | undefined;
    const finish = () => {
      deadline.cancel();
      others?.cancel();
      resolve({ answers: [...answers], isEnough: missing <= 0 });
    };
    const deadline = clock.after(timeoutMs, finish);
    const ask = async (server: string) => {
      try {
        const answer = await probe(server, params, timeoutMs);
        answers.push(answer);
        if (voters.includes(server)) missing -= 1;
        if (isFinal?.(answer)) finish();
      } catch (error) {
        if (!isExpected(error)) throw error;
      }
      waiting.delete(server);
      if (waiting.size === 0) finish();
      else if (missing <= 0) others ??= afterRunning(clock, othersMs, finish);
    };
    for (const server of [...waiting]) void ask(server);
  });
}
