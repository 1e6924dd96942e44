/** Outages of many hosts that last now, and absences of a host that agents observed in gossip and that may be missing in the event log. */
import { outageRpc } from '../../../proto/schema/rpc/outages.ts';
import { type Caller, requireAgent } from '../caller.ts';
import { defineMethods, leaderRead } from '../method.ts';
import { leaderTasksOf } from './context.ts';

export const outageMethods = defineMethods(outageRpc, {
  'outage.list': {
    access: (_, { caller }) => requireAgent(caller),
    ...leaderRead,
    handle: (_, { consensus }) => ({ scopes: [...consensus.fsm.state.outages.keys()] }),
  },
  'gossip.absences': {
    access: ({ absences }, { caller }) => requireOwnReports(caller, absences),
    runsOn: 'leader',
    idempotency: 'idempotent',
    paramsForLeader: ({ absences }, waitedMs) => ({
      absences: absences.map((absence) => ({
        ...absence,
        goneAgoMs: absence.goneAgoMs + waitedMs,
        returnedAgoMs: absence.returnedAgoMs + waitedMs,
      })),
    }),
    handle: async ({ absences }, { context, caller }) => {
      await leaderTasksOf(context).absences.receive(absences, caller.kind === 'local');
      return {};
    },
  },
  'gossip.evidence': {
    access: (report, { caller }) => requireOwnReports(caller, [report]),
    handle: (report, { context, caller }) => {
      const leader = context.consensus()?.raftNode.softState.leader ?? null;
      if (leader === context.id) context.leaderTasks()?.reconcile.receiveEvidence(report);
      else if (leader !== null && caller.kind !== 'server') {
        context.rpc(leader).send('gossip.evidence', report);
      }
    },
  },
});

/** Any agent may report on any node, but not in the name of another agent. */
function requireOwnReports(caller: Caller, reports: ReadonlyArray<{ readonly evidence: unknown }>): void {
  requireAgent(caller);
  for (const { evidence } of reports) {
    if (evidence === null) continue;
    const { declaredBy } = evidence as { declaredBy?: unknown };
    caller.access().require('node:write', typeof declaredBy === 'string' ? declaredBy : '');
  }
}
