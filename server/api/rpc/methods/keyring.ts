/**
 * Runs a gossip keyring operation in a cluster that was set up with `rollcall init`. Instead of using gossip,
 * the leader calls each agent over its RPC connection, on which the agent has presented its node's token. A
 * host that only has the gossip key can therefore neither change the keys nor learn a new key.
 */
import { ExpectedError, isExpected } from '../../../../proto/errors.ts';
import { keyFromBase64 } from '../../../../proto/gossip/encryption.ts';
import type { KeyReport } from '../../../../proto/gossip/keyring-operations.ts';
import type { RpcCalls } from '../../../../proto/rpc/rpc.ts';
import { keyringRpc } from '../../../../proto/schema/rpc/keyring.ts';
import { clientIndex } from '../../../state/fsm/events/skipped-indexes.ts';
import { defineMethods, idempotentWrite, type MethodRequest } from '../method.ts';
import { askAgent, askConnectedAgent } from './agents.ts';

type Answers = ReadonlyMap<string, RpcCalls['agent.keyring']['answer']>;

/** Maximum number of concurrent calls to agents. */
const callsMax = 256;

export const keyringMethods = defineMethods(keyringRpc, {
  'keyring.run': {
    access: ({ operation }, { caller }) =>
      caller.access().require(operation === 'list' ? 'keyring:read' : 'keyring:write'),
    ...idempotentWrite,
    // Confirm leadership first. A deposed leader may not know that a host was removed, and would send it the
    // key.
    readBarrier: 'consistent',
    handle: async (params, request) => {
      const { catalog, enrolledNodes } = request.consensus.fsm.state;
      if (request.context.authority === null)
        throw new ExpectedError('BAD_REQUEST', 'the servers were not set up with `rollcall init`');
      if (params.operation !== 'list') keyFromBase64(params.key);
      const answers = await askAllAgents(params, request);
      requireMajority(answers, request);
      // Only enrolled nodes that are alive count as not responding. An enrolled host that is down fetches the
      // keys when it returns, and a member that is not enrolled must not block a rotation.
      const silent = [...enrolledNodes.values()]
        .filter(
          ({ node, role }) =>
            role !== 'remote' && catalog.node(node)?.state === 'alive' && !answers.has(node),
        )
        .map(({ node }) => node);
      return reportOf(answers, silent, params.operation === 'list');
    },
  },
  'agent.keyring': {
    access: 'servers',
    runsOn: 'any',
    idempotency: 'idempotent',
    handle: (params, { context }) => askConnectedAgent('agent.keyring', params, context),
  },
});

/**
 * Sends the key operation to all agents that gossip, and returns their answers by node name. Agents that are
 * not connected or give no valid answer are left out.
 */
async function askAllAgents(
  { operation, key }: RpcCalls['keyring.run']['params'],
  { context, consensus: { fsm } }: MethodRequest,
): Promise<Answers> {
  const version = clientIndex(fsm.state);
  const rows = [...fsm.state.catalog.nodes()].filter(({ external, remote }) => !external && !remote).values();
  const answers = new Map<string, RpcCalls['agent.keyring']['answer']>();
  const askInTurn = async () => {
    for (const { name: node } of rows) {
      if (fsm.state.revokedNames.has(node) || fsm.state.enrolledNodes.get(node)?.role === 'remote') continue;
      try {
        const answer = await askAgent('agent.keyring', { node, operation, key, version }, context);
        answers.set(node, answer);
      } catch (error) {
        if (!isExpected(error)) throw error;
      }
    }
  };
  await Promise.all(Array.from({ length: callsMax }, askInTurn));
  return answers;
}

/**
 * Throws QUORUM unless a majority of the voters has answered. Otherwise the remaining servers could form a
 * quorum with the old key, and hand that key out again.
 */
function requireMajority(answers: Answers, { consensus: { fsm, raftNode } }: MethodRequest): void {
  const { voters } = raftNode.status().membership;
  const answering = voters.filter((id) => answers.has(fsm.state.catalog.nodeById(id)?.name ?? ''));
  if (2 * answering.length <= voters.length)
    throw new ExpectedError('QUORUM', `only ${answering.length} of ${voters.length} servers have answered`);
}

function reportOf(answers: Answers, silent: readonly string[], withKeys: boolean): KeyReport {
  const failed = [...answers].filter(([, { error }]) => error !== '');
  const rings = withKeys ? [...answers].filter(([, { error }]) => error === '') : [];
  return {
    members: answers.size + silent.length,
    succeeded: answers.size - failed.length,
    failures: Object.fromEntries(failed.map(([node, { error }]) => [node, error])),
    silent,
    keys: countEach(rings.flatMap(([, { keys }]) => keys)),
    primaryKeys: countEach(rings.flatMap(([, { keys }]) => keys.slice(0, 1))),
    rings: Object.fromEntries(rings.map(([node, { keys }]) => [node, keys])),
  };
}

function countEach(keys: readonly string[]): Record<string, number> {
  const counts = new Map<string, number>();
  for (const key of keys) counts.set(key, (counts.get(key) ?? 0) + 1);
  return Object.fromEntries(counts);
}
