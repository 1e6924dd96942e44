/** Outages of many hosts that last now, and absences of a host that agents observed in gossip and that may be missing in the event log. */
import { z } from 'zod';
import type { RpcCalls, RpcPeer } from '../../../proto/rpc.ts';
import { leaderTasksOf, type MethodContext } from './context.ts';
import { onLeader } from './on-leader.ts';
import { validateParams } from './validate-params.ts';

type Report = RpcCalls['gossip.absences'];

const ageMs = z.number().int().nonnegative();
const reportParams = z.object({
  absences: z
    .array(
      z.object({
        node: z.string().min(1),
        nodeId: z.string(),
        state: z.enum(['failed', 'left']),
        goneAgoMs: ageMs,
        returnedAgoMs: ageMs,
        evidence: z.json(),
      }),
    )
    .max(100),
});

export function list(context: MethodContext) {
  return onLeader(context, 'outage.list', 'read', z.object({}), async (_, { raftNode, fsm }) => {
    await raftNode.readBarrier('default');
    return { scopes: [...fsm.state.outages.keys()] };
  });
}

export function report(
  context: MethodContext,
  params: Report['params'],
  peer: RpcPeer,
): Promise<Report['answer']> {
  const { absences } = validateParams(reportParams, params);
  const { clock } = context;
  const receivedMs = clock.nowMs();
  // The request may have waited for a leader.
  const aged = () => {
    const waitedMs = Math.round(clock.nowMs() - receivedMs);
    return absences.map((absence) => ({
      ...absence,
      goneAgoMs: absence.goneAgoMs + waitedMs,
      returnedAgoMs: absence.returnedAgoMs + waitedMs,
    }));
  };
  return context.leader.run({
    peer,
    idempotency: 'idempotent',
    local: async () => {
      await leaderTasksOf(context).absences.receive(aged(), peer.nodeId === context.id);
      return {};
    },
    remote: (leader, timeoutMs) => leader.call('gossip.absences', { absences: aged() }, { timeoutMs }),
  });
}
