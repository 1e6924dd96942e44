/** Outages of many hosts that last now, and absences of a host that agents observed in gossip and that may be missing in the event log. */
import { outageRpc } from '../../../proto/schema/rpc/outages.ts';
import { defineMethods, leaderRead } from '../method.ts';
import { leaderTasksOf } from './context.ts';

/** Maximum length of the evidence, because every server stores it in the event log. */
const evidenceLengthMax = 64 * 1024;

export const outageMethods = defineMethods(outageRpc, {
  'outage.list': {
    access: 'anyone',
    ...leaderRead,
    handle: (_, { consensus }) => ({ scopes: [...consensus.fsm.state.outages.keys()] }),
  },
  'gossip.absences': {
    access: 'agents',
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
    access: 'agents',
    handle: (report, { context, caller }) => {
      if (JSON.stringify(report.evidence).length > evidenceLengthMax) return;
      const leader = context.consensus()?.raftNode.softState.leader ?? null;
      if (leader === context.id) context.leaderTasks()?.reconcile.receiveEvidence(report);
      else if (leader !== null && caller.kind !== 'server') {
        context.rpc(leader).send('gossip.evidence', report);
      }
    },
  },
});
