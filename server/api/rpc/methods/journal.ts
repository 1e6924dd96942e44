/**
 * RPC methods that receive the changes that each agent has queued in its journal, and that compare an agent's
 * services and checks with the catalog (anti-entropy).
 */

import { ExpectedError, isExpected } from '../../../../proto/errors.ts';
import { afterWait } from '../../../../proto/rpc/delivery-times.ts';
import { runAtOnce, runSliced, type Work } from '../../../../proto/runtime/slices/scheduler.ts';
import {
  builtInChecks,
  isLivenessCheckId,
  isReservedServiceId,
} from '../../../../proto/schema/built-in-checks.ts';
import type { AgentIdentity } from '../../../../proto/schema/journal.ts';
import { comparedRowsMax } from '../../../../proto/schema/limits.ts';
import { hashRowsInSteps } from '../../../../proto/schema/rows-digest.ts';
import { journalRpc, type ServiceRefusal } from '../../../../proto/schema/rpc/journal.ts';
import type { Catalog } from '../../../state/catalog/catalog.ts';
import { dataSize } from '../../../state/catalog/data-size.ts';
import { hasHostFields, hostFieldsOf } from '../../../state/fsm/catalog/host-fields.ts';
import type { CommandBody } from '../../../state/fsm/command.ts';
import { requireOwnNode } from '../caller.ts';
import { defineMethods, idempotentWrite, leaderRead, type MethodRequest } from '../method.ts';
import { leaderTasksOf, type MethodContext } from './context.ts';
import { proposeForNode } from './limited-write.ts';

/**
 * Maximum difference between the send time of an agent's batch of changes (`sentAtWallMs`) and the leader's
 * clock. The batch says how old each change is, and those ages are wrong if the batch arrives later than
 * this. The agent must then send it again with fresh ages.
 */
const lateMsMax = 500;
/**
 * A large batch of a remote agent may be later by the time that it needs at 4 kbit/s. Sending it again would
 * take as long, so the leader corrects its ages instead.
 */
const slowLink = { bytesMin: 1_024, msPerByte: 2 };
/**
 * Overloaded servers read their sockets late, so any batch may then be this much later, and the leader corrects
 * its ages too. Sending it again would add to the load, and the next attempt would be just as late.
 */
const overloadDelayMsMax = 10_000;
/**
 * A call that has waited for longer than this runs only if its agent is still connected. Otherwise the agent
 * has stopped, and must not seem to be alive, or it has sent the same changes to another server.
 */
const abandonedMs = 5_000;
/**
 * Length to which outputs are cut in the response to a digest, so that the response stays small with
 * thousands of checks.
 */
const outputLengthMax = 200;
/**
 * Maximum size of one batch of changes from an agent, which keeps the resulting Raft entries small. An agent
 * splits a larger batch. The limit leaves room for the largest check output, which is 1 MiB.
 */
const deliveryBytesMax = 2 * 1024 * 1024;

export const journalMethods = defineMethods(journalRpc, {
  'journal.deliver': {
    access: ofOwnNode,
    ...idempotentWrite,
    admit: inGroups,
    paramsForLeader: afterWait,
    handle: async (params, request) => {
      const { context } = request;
      const { clock } = context;
      const lateMs = params.sentAtWallMs === undefined ? 0 : clock.wallMs() - params.sentAtWallMs;
      const bytes = dataSize(params.records);
      const isLarge = params.identity.settings?.remote && bytes >= slowLink.bytesMin;
      const transferMsMax = isLarge ? bytes * slowLink.msPerByte : 0;
      const delayMsMax = transferMsMax + (context.journalWrites.isOverloaded ? overloadDelayMsMax : 0);
      if (lateMs < -lateMsMax || lateMs > lateMsMax + delayMsMax) return { revision: 0, lateMs };
      const sentMs = clock.nowMs() - (lateMs > lateMsMax ? lateMs : 0);
      if (bytes > deliveryBytesMax)
        throw new ExpectedError('TOO_LARGE', `journal records have more than ${deliveryBytesMax} bytes`);
      const { lostHistory, sizeLimit } = leaderTasksOf(context);
      await lostHistory.checkAgent(params.identity.node, params.seenIndex);
      await ensureNode(request, params.identity);
      const current = () => {
        const { identity, journalId, records } = afterWait(params, Math.round(clock.nowMs() - sentMs));
        return { kind: 'journal', identity, journalId, records, limit: sizeLimit } as const;
      };
      const { revision } = await proposeForAgent(request, current, params.records.length);
      if (revision >= (params.records[0]?.revision ?? 0)) synced(context, params.identity);
      return { revision, index: lostHistory.signedIndex(), ...serviceRefusalOf(request, params.identity) };
    },
  },
  'journal.digest': {
    access: ofOwnNode,
    ...leaderRead,
    handle: async (params, { context, consensus }) => {
      const { identity, journalId, seenIndex, revision, digest } = params;
      await leaderTasksOf(context).lostHistory.checkAgent(identity.node, seenIndex);
      const index = leaderTasksOf(context).lostHistory.signedIndex();
      const { catalog } = consensus.fsm.state;
      const row = catalog.node(identity.node);
      const isCurrent =
        row?.state === 'alive' && row.journalId === journalId && row.revision === revision && !row.external;
      // The row of a remote host differs from the identity that its agent has hashed, so the identity is
      // compared separately.
      const same =
        isCurrent &&
        row.id === identity.nodeId &&
        hasHostFields(row, hostFieldsOf(consensus.fsm.state, identity)) &&
        digest === (await digestOf(context, catalog, identity));
      if (same) {
        context.leaderTasks()?.agentMonitor.compared(identity.node);
        const warning = catalog.check(identity.node, builtInChecks.reachability.id);
        return { same, index, ...(warning && { reachabilityWarning: warning.output }) };
      }
      const isOwnRow = row?.id === identity.nodeId && row.journalId === journalId;
      if (!isOwnRow || row.revision < revision) return { same, index };
      const statuses = catalog.checksOf(row.name).map(({ id, serviceId, status, output }) => ({
        id,
        serviceId,
        status,
        output: output.slice(0, outputLengthMax),
      }));
      return { same, index, statuses };
    },
  },
  'journal.compare': {
    access: ofOwnNode,
    ...idempotentWrite,
    readBarrier: 'default',
    admit: inGroups,
    handle: async (params, request) => {
      const { context, consensus } = request;
      const { identity } = params;
      const sentRows = params.services.length + params.checks.length;
      if (sentRows > comparedRowsMax)
        throw new ExpectedError(
          'TOO_LARGE',
          `one request may compare ${comparedRowsMax} services and checks`,
        );
      await ensureNode(request, identity);
      // The services and checks of a node that has left were removed from the catalog. Comparing them only
      // makes sense once gossip reports the node as alive again.
      if (consensus.fsm.state.catalog.node(identity.node)?.state === 'left') {
        const text = `${identity.node} has left, and gossip does not report it as alive yet`;
        throw new ExpectedError('BUSY', text);
      }
      const command = { kind: 'sync', ...params, limit: leaderTasksOf(context).sizeLimit } as const;
      const result = await proposeComparison(request, command, sentRows);
      // The state machine ignores a comparison that is older than the last change that it has from this
      // agent.
      if (result.revision === params.revision && params.part?.isLast !== false)
        context.leaderTasks()?.agentMonitor.compared(identity.node);
      else synced(context, identity);
      return { ...result, ...serviceRefusalOf(request, identity) };
    },
  },
});

function inGroups(
  params: { identity: AgentIdentity },
  { context, caller }: MethodRequest,
  run: () => Promise<unknown>,
): Promise<unknown> {
  const { clock, journalWrites } = context;
  const { node } = params.identity;
  // The checks of a server do not wait behind those of the fleet.
  if (caller.kind === 'server' || caller.kind === 'local') return journalWrites.runSoon(node, run);
  const sinceMs = clock.nowMs();
  const isConnected = () =>
    context.agents(caller.nodeId).some(({ connectionId }) => connectionId === caller.connectionId);
  return journalWrites.run(node, dataSize(params), () =>
    clock.nowMs() - sinceMs <= abandonedMs || isConnected()
      ? run()
      : Promise.reject(new ExpectedError('CONNECTION_LOST')),
  );
}

function ensureNode(request: MethodRequest, identity: AgentIdentity): Promise<void> {
  request.authorize();
  return leaderTasksOf(request.context).ensureNode(identity, request.caller.access().accessorId);
}

/**
 * Proposes a comparison, and repeats it until all obsolete rows are removed. Other writes can run in between.
 */
async function proposeComparison(
  request: MethodRequest,
  command: Extract<CommandBody, { kind: 'sync' }>,
  sentRows: number,
) {
  const { fsm } = request.consensus;
  for (let repairs = 0; ;) {
    const events = sentRows + fsm.state.catalog.sizeOf(command.identity.node).rows;
    const result = await proposeForAgent(request, () => command, events);
    const { revision, refusals, worstChecks } = result;
    repairs += result.repairs;
    if (!result.isUnfinished)
      return { repairs, revision, ...(refusals && { refusals }), ...(worstChecks && { worstChecks }) };
  }
}

/**
 * Proposes an agent's command within its rate limit. A rate-limited agent still counts as synced, because it
 * does reach the servers and must not also get the `_agent_sync` warning.
 */
async function proposeForAgent<Body extends Extract<CommandBody, { kind: 'journal' | 'sync' }>>(
  request: MethodRequest,
  current: () => Body,
  events: number,
) {
  const command = current();
  try {
    return await proposeForNode(request, command.identity.node, command, events, current);
  } catch (error) {
    if (isExpected(error, 'RATE_LIMITED')) synced(request.context, command.identity);
    throw error;
  }
}

function ofOwnNode({ identity }: { identity: AgentIdentity }, { context, caller }: MethodRequest): void {
  requireOwnNode(context, caller, identity);
}

function serviceRefusalOf({ consensus }: MethodRequest, { node }: AgentIdentity): ServiceRefusal {
  const check = consensus.fsm.state.catalog.check(node, builtInChecks.serviceRefused.id);
  return check === undefined ? {} : { serviceRefusal: check.output };
}

function synced(context: MethodContext, { node }: AgentIdentity): void {
  context.leaderTasks()?.agentMonitor.synced(node);
}

/**
 * Size of a node's rows up to which their digest is computed at once, so that the agent does not wait behind
 * reads.
 */
const quickDigestBytesMax = 128 * 1024;

function digestOf(
  { clock }: MethodContext,
  catalog: Catalog,
  identity: AgentIdentity,
): string | Promise<string> {
  const work = digestSteps(catalog, identity);
  return catalog.sizeOf(identity.node).bytes <= quickDigestBytesMax
    ? runAtOnce(work)
    : runSliced(clock, work, 'sync');
}

function digestSteps(catalog: Catalog, identity: AgentIdentity): Work<string> {
  const services = catalog
    .servicesOf(identity.node)
    .filter(({ id }) => !isReservedServiceId(id))
    .map(({ node: _node, createIndex: _created, modifyIndex: _modified, ...own }) => own);
  const checks = catalog
    .checksOf(identity.node)
    .filter(({ id }) => !isLivenessCheckId(id))
    .map(({ id, name, notes, status, serviceId, type, definition }) => {
      return { id, name, notes, status, serviceId, type, definition };
    });
  return hashRowsInSteps(identity, services, checks);
}
