/** RPC methods that a server calls on this agent, over the connection that the agent opened. */

import type { CheckView } from '../../checks/reports.ts';
import { ExpectedError, isExpected } from '../../proto/errors.ts';
import { keyToBase64 } from '../../proto/gossip/encryption.ts';
import type { Handlers } from '../../proto/rpc/client.ts';
import type { RpcCalls, RpcPeer } from '../../proto/rpc/rpc.ts';
import { valueSeriesMax } from '../../proto/schema/limits.ts';
import type { NewestResult } from '../../proto/schema/rpc/agents.ts';
import type { GossipMembership } from '../gossip/runtime/gossip-client.ts';
import type { NodeIdCheck } from '../link/servers/node-id-check.ts';
import type { RunHistory } from '../link/servers/run-history.ts';
import type { AppliedWork } from '../local/applied/applied-work.ts';
import type { LocalServices } from '../local/local-services.ts';
import { runCheck, setMaintenance } from '../local/operator-actions.ts';
import { figuresOf, measurementOf } from '../local/result-figures.ts';
import type { RunningChecks } from '../local/running-checks.ts';

/**
 * The size limit for all outputs and their ids in one response. For the checks that are left out, the server
 * uses the output in the catalog.
 */
const outputBytesMax = 1_048_576;
/** What one measured value counts toward that limit. Its name can have 200 characters. */
const valueBytes = 512;

interface CallbackPorts {
  token(): string | undefined;
  /** Returns the state of a check that this agent runs for a target. */
  targetCheck(id: string): CheckView | undefined;
  /** Like `RunningChecks.recheck`, for the checks that this agent runs for a target or for its site. */
  recheckForOthers: RunningChecks['recheck'];
  testChecks: AppliedWork['test'];
  /** Null until gossip has started. */
  runHistory(): Pick<RunHistory, 'report'> | null;
  /** Returns the gossip membership, or null until gossip has started, and always on a remote agent. */
  gossip(): Pick<GossipMembership, 'ring' | 'changeKeyring'> | null;
  /** Resolves when a pause that has just ended is in the run history. */
  notePauses?(): Promise<unknown>;
}

export function makeAgentRpcHandlers(
  node: string,
  local: Pick<
    LocalServices,
    'checks' | 'runner' | 'running' | 'setMaintenance' | 'services' | 'saved' | 'siteChecks'
  >,
  nodeId: Pick<NodeIdCheck, 'answer'>,
  { token, targetCheck, recheckForOthers, testChecks, runHistory, gossip, notePauses }: CallbackPorts,
): Handlers {
  return {
    calls: {
      'agent.ping': async (params, peer) => {
        checkRequest(node, params.node, peer);
        return {};
      },
      'agent.output': async (params, peer) => {
        checkRequest(node, params.node, peer);
        return checkOutputs(local, params.checks);
      },
      'agent.results': async (params, peer) => {
        checkRequest(node, params.node, peer);
        const siteChecks = local.siteChecks?.map(({ id }) => id);
        return { results: newestResults(local, targetCheck, params), ...(siteChecks && { siteChecks }) };
      },
      'agent.values': async (params, peer) => {
        checkRequest(node, params.node, peer);
        return { values: local.running.values.of(params.check).slice(-valueSeriesMax) };
      },
      'agent.runHistory': async (params, peer) => {
        checkRequest(node, params.node, peer);
        const history = runHistory();
        if (history === null) throw new ExpectedError('BUSY', 'this agent is still starting');
        await notePauses?.();
        return history.report();
      },
      'agent.run': async (params, peer) => {
        checkRequest(node, params.node, peer);
        return runCheck(local, params.check);
      },
      'agent.recheck': async (params, peer) => {
        checkRequest(node, params.node, peer);
        const results = params.checks.map(
          ({ id, request }) => local.running.recheck(id, request) ?? recheckForOthers(id, request),
        );
        return { results };
      },
      'agent.test': async (params, peer) => {
        checkRequest(node, params.node, peer);
        return { results: await testChecks(JSON.parse(params.checks)) };
      },
      'agent.maintenance': async (params, peer) => {
        checkRequest(node, params.node, peer);
        await setMaintenance(local, params);
        return {};
      },
      'agent.keyring': async (params, peer) => {
        checkRequest(node, params.node, peer);
        return runKeyOperation(gossip(), params, peer.node);
      },
      'node.claim': async ({ claim, isVerified }) => nodeId.answer(claim, isVerified),
      // Answering reveals nothing new: the server gets this token with every call of the agent anyway.
      'agent.token': async () => ({ secret: token() ?? '' }),
    },
  };
}

function checkRequest(node: string, wanted: string, peer: RpcPeer): void {
  if (peer.kind !== 'server') throw new ExpectedError('BAD_REQUEST', 'only a server may call this method');
  if (wanted !== node)
    throw new ExpectedError('NOT_FOUND', `the request for node ${wanted} reached the agent of ${node}`);
}

async function runKeyOperation(
  gossip: ReturnType<CallbackPorts['gossip']>,
  { operation, key, version }: RpcCalls['agent.keyring']['params'],
  server: string,
): Promise<RpcCalls['agent.keyring']['answer']> {
  if (gossip === null) throw new ExpectedError('BUSY', 'this agent is still starting');
  try {
    if (operation !== 'list') await gossip.changeKeyring({ operation, key, version, server });
    return { keys: gossip.ring().keys.map(keyToBase64), error: '' };
  } catch (error) {
    if (!isExpected(error, 'BAD_REQUEST')) throw error;
    return { keys: [], error: error.message };
  }
}

function checkOutputs(
  local: Pick<LocalServices, 'checks'>,
  checks: readonly string[],
): RpcCalls['agent.output']['answer'] {
  const wanted = new Set(checks);
  const outputs: Record<string, { output: string; atWallMs: number }> = {};
  let bytes = 0;
  for (const { id, output, resultAtWallMs } of local.checks()) {
    if (!wanted.has(id) || resultAtWallMs === 0) continue;
    bytes += Buffer.byteLength(id) + Buffer.byteLength(output);
    if (bytes > outputBytesMax) break;
    outputs[id] = { output, atWallMs: resultAtWallMs };
  }
  return { outputs };
}

function newestResults(
  local: Pick<LocalServices, 'checks' | 'runner'>,
  targetCheck: CallbackPorts['targetCheck'],
  { checks, outputMax, withMeasurements }: RpcCalls['agent.results']['params'],
): NewestResult[] {
  const own = new Map(local.checks().map((check) => [check.id, check]));
  const results: NewestResult[] = [];
  let bytes = 0;
  for (const id of checks) {
    const view = own.has(id) ? local.runner.view(id) : targetCheck(id);
    const check = own.get(id) ?? view;
    const atWallMs = own.get(id)?.resultAtWallMs ?? view?.resultWallMs;
    if (check === undefined || !atWallMs) continue;
    const output = check.output.slice(0, outputMax);
    // A run that this agent could not make has measured nothing about a target.
    const measurement = withMeasurements && !view?.lastResult?.cannotCheck ? measurementOf(view) : undefined;
    bytes +=
      Buffer.byteLength(id) + Buffer.byteLength(output) + (measurement?.values.length ?? 0) * valueBytes;
    if (bytes > outputBytesMax) break;
    results.push({
      id,
      status: check.status,
      output,
      atWallMs,
      ...figuresOf(view),
      ...(measurement && { measurement }),
    });
  }
  return results;
}
