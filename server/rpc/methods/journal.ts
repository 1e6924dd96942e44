/** Journals of agents, and the comparisons of anti-entropy. */
import { z } from 'zod';
import { ExpectedError } from '../../../proto/errors.ts';
import type { RpcPeer } from '../../../proto/rpc.ts';
import { type NodeRow, ownCheck, ownService } from '../../../proto/schema/catalog.ts';
import { type AgentIdentity, agentIdentity, journalRecord } from '../../../proto/schema/journal.ts';
import { hashRows } from '../../../proto/schema/rows-digest.ts';
import type { Catalog } from '../../catalog/catalog.ts';
import { isReservedCheck, isReservedService } from '../../fsm/reserved-rows.ts';
import { leaderTasksOf, type MethodContext } from './context.ts';
import { onLeader } from './on-leader.ts';

/** Maximum number of records per request; agents send fewer. */
const recordsMax = 1_000;

const journal = { identity: agentIdentity, journalId: z.string().min(1).max(128) };
const revision = z.number().int().nonnegative();
const deliverParams = z.object({ ...journal, records: z.array(journalRecord).max(recordsMax) });
const digestParams = z.object({ ...journal, revision, digest: z.string().max(128) });
const compareParams = z.object({
  ...journal,
  revision,
  services: z.array(ownService),
  checks: z.array(ownCheck),
});

export function journalMethods(context: MethodContext) {
  const synced = ({ node }: AgentIdentity) => context.leaderTasks()?.syncWatch.synced(node);
  return {
    'journal.deliver': forOwnNode(
      onLeader(context, 'journal.deliver', 'idempotent', deliverParams, async (params, { raftNode }) => {
        await leaderTasksOf(context).reconcile.ensureNode(params.identity);
        const { revision } = await raftNode.propose({ kind: 'journal', v: 1, ...params });
        if (revision >= (params.records[0]?.revision ?? 0)) synced(params.identity);
        return { revision };
      }),
    ),
    /** Compares a hash of an agent's rows with the catalog, without a Raft entry. */
    'journal.digest': forOwnNode(
      onLeader(context, 'journal.digest', 'read', digestParams, async (params, { fsm, raftNode }) => {
        // A new leader may not have applied all committed entries yet.
        await raftNode.readBarrier('default');
        const { identity, journalId, revision, digest } = params;
        const { catalog } = fsm.state;
        const row = catalog.node(identity.node);
        const isCurrent =
          row?.state === 'alive' && row.journalId === journalId && row.revision === revision && !row.external;
        const same = isCurrent && digest === digestOf(catalog, row);
        if (same) synced(identity);
        return { same };
      }),
    ),
    'journal.compare': forOwnNode(
      onLeader(context, 'journal.compare', 'idempotent', compareParams, async (params, { raftNode, fsm }) => {
        const { identity } = params;
        await raftNode.readBarrier('default');
        await leaderTasksOf(context).reconcile.ensureNode(identity);
        // Its services and checks were removed when it left. The comparison makes sense only after gossip has reported it as
        // alive.
        if (fsm.state.catalog.node(identity.node)?.state === 'left') {
          const text = `${identity.node} has left, and gossip does not report it as alive yet`;
          throw new ExpectedError('BUSY', text);
        }
        const { repairs, revision } = await raftNode.propose({ kind: 'sync', v: 1, ...params });
        synced(identity);
        return { repairs, revision };
      }),
    ),
  };
}

/** An agent can only write its own node. Servers may forward requests of agents. */
function forOwnNode<Params extends { readonly identity: AgentIdentity }, Answer>(
  handler: (params: Params, peer: RpcPeer) => Promise<Answer>,
): (params: Params, peer: RpcPeer) => Promise<Answer> {
  return async (params: Params | null, peer) => {
    if (peer.kind === 'server' || params?.identity?.nodeId === peer.nodeId) return handler(params!, peer);
    throw new ExpectedError('BAD_REQUEST', `${peer.node} can only write its own node id`);
  };
}

function digestOf(catalog: Catalog, row: NodeRow): string {
  const services = catalog
    .servicesOf(row.name)
    .filter(({ id }) => !isReservedService(id))
    .map(({ node: _node, createIndex: _created, modifyIndex: _modified, ...own }) => own);
  const checks = catalog
    .checksOf(row.name)
    .filter(({ id }) => !isReservedCheck(id))
    .map(({ id, name, notes, status, serviceId, type, definition }) => {
      return { id, name, notes, status, serviceId, type, definition };
    });
  return hashRows(identityOf(row), services, checks);
}

function identityOf({ name, id, address, datacenter, taggedAddresses, meta }: NodeRow): AgentIdentity {
  return {
    node: name,
    nodeId: id,
    address,
    datacenter,
    taggedAddresses: taggedAddresses ?? {},
    meta: meta ?? {},
  };
}
