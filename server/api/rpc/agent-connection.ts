/**
 * Validates the answers of an agent. A stolen host can answer anything, and servers pass answers on to other
 * agents and to API clients. So the rest of the server gets an agent's connection only through this file.
 */
import { ExpectedError, isExpected } from '../../../proto/errors.ts';
import { CallTimeout } from '../../../proto/rpc/pending-calls.ts';
import type { Rpc } from '../../../proto/rpc/rpc.ts';
import { cutToLength } from '../../../proto/schema/limits.ts';
import { parseUntrusted } from '../../../proto/schema/parse-untrusted.ts';
import { agentAnswers } from '../../../proto/schema/rpc/agent-answers.ts';
import { replaceControlChars } from '../../../proto/text/control-chars.ts';
import type { AgentConnection } from '../../host.ts';

const errorLengthMax = 300;

/**
 * Returns the connection of the agent that calls itself `node`. A call resolves only with a valid answer. It
 * rejects with TIMEOUT if the answer is late, with NOT_FOUND if the connection closes, and otherwise with
 * AGENT_ERROR. `usable` is not set for the agent in this process.
 */
export function withValidAnswers(
  node: string,
  rpc: Pick<Rpc, 'call'> & { readonly usable?: boolean },
  connectionId?: number,
): AgentConnection {
  const isLocal = rpc.usable === undefined;
  const answered = (text: string) => {
    const line = replaceControlChars(cutToLength(text, errorLengthMax), () => ' ');
    return new ExpectedError('AGENT_ERROR', `the agent of ${node} answered: ${line}`);
  };
  // The code, the status and the data of an agent's error are dropped, because callers would take them for
  // the server's own.
  const translate = (error: unknown): never => {
    if (error instanceof CallTimeout || (isLocal && !isExpected(error))) throw error;
    if (rpc.usable === false)
      throw new ExpectedError('NOT_FOUND', `the connection to the agent of ${node} has closed`);
    throw answered(isExpected(error) ? error.message : 'invalid data');
  };
  return {
    node,
    isLocal,
    connectionId,
    async call(method, params, options) {
      const { schema, bytesMax } = agentAnswers[method];
      const answer = await rpc
        .call(method, params, { ...options, answerBytesMax: bytesMax })
        .catch(translate);
      const parsed = parseUntrusted(schema, answer);
      if (!parsed.success) throw answered('invalid data');
      return parsed.data as never;
    },
  };
}
