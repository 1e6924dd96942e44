/** All RPC methods of a server. */

import type { RpcHandlers } from '../../../proto/rpc.ts';
import { withAccess } from './access.ts';
import { acknowledgementMethods } from './acknowledgements.ts';
import { aclMethods } from './acl.ts';
import * as agents from './agents.ts';
import * as catalog from './catalog.ts';
import { clusterMethods } from './cluster.ts';
import { consensusOf, type MethodContext } from './context.ts';
import { cursorMethods } from './cursors.ts';
import * as events from './events.ts';
import { journalMethods } from './journal.ts';
import * as messages from './messages.ts';
import { claim } from './node-claim.ts';
import { notifyMethods } from './notify.ts';
import { operatorMethods } from './operator.ts';
import * as outages from './outages.ts';
import { silenceMethods } from './silences.ts';
import * as snapshots from './snapshots.ts';

export function makeHandlers(context: MethodContext): RpcHandlers {
  const handlers: RpcHandlers = {
    calls: {
      ...aclMethods(context),
      ...clusterMethods(context),
      ...cursorMethods(context),
      ...journalMethods(context),
      ...operatorMethods(context),
      ...silenceMethods(context),
      ...acknowledgementMethods(context),
      ...notifyMethods(context),
      'catalog.query': (params, peer) => catalog.query(context, params, peer),
      'catalog.write': (params, peer) => catalog.write(context, params, peer),
      'outage.list': outages.list(context),
      'gossip.absences': (params, peer) => outages.report(context, params, peer),
      'agent.output': (params, peer) => agents.askAgent(context, 'agent.output', params, peer),
      'agent.values': (params, peer) => agents.askAgent(context, 'agent.values', params, peer),
      'agent.run': (params, peer) => agents.askAgent(context, 'agent.run', params, peer),
      'agent.maintenance': (params, peer) => agents.askAgent(context, 'agent.maintenance', params, peer),
      'node.claim': (params) => claim(context, params),
      'snapshot.restore': snapshots.restore(context),
      'events.history': (params) => events.history(context, params),
      'events.serviceHistory': (params) => events.serviceHistory(context, params),
    },
    messages: {
      'raft.messages': (params, peer) => messages.receiveMessages(context, params, peer),
      'gossip.evidence': (params, peer) => messages.receiveEvidence(context, params, peer),
    },
    streams: {
      'catalog.indexes': (params, _peer, signal) => catalog.indexes(context, params, signal),
      'snapshot.save': (params, peer, signal) => snapshots.save(context, params, peer, signal),
      'events.read': (params, peer, signal) => events.read(context, params, peer, signal),
    },
  };
  return withAccess(handlers, context.tokens, () => consensusOf(context).fsm.state.catalog);
}
