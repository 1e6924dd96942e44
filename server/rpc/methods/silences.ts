/** Silences of notifications. */
import { ExpectedError } from '../../../proto/errors.ts';
import { TimeSlices } from '../../../proto/filter/time-slices.ts';
import type { Clock } from '../../../proto/host.ts';
import { labelsOf } from '../../../proto/schema/check-labels.ts';
import { serfHealth } from '../../../proto/schema/constants.ts';
import type { SilenceMatch } from '../../../proto/schema/rpc/silences.ts';
import { silenceRpc } from '../../../proto/schema/rpc/silences.ts';
import { parseCron } from '../../../proto/text/cron.ts';
import { matchesSubject, statusOf } from '../../fsm/silences/match.ts';
import { subjectOf } from '../../fsm/silences/planned-suppression.ts';
import type { State } from '../../fsm/state.ts';
import { defineMethods, leaderRead } from '../method.ts';

export const silenceMethods = defineMethods(silenceRpc, {
  'silence.put': {
    access: 'operator:write',
    runsOn: 'leader',
    idempotency: 'idempotent',
    handle: async ({ silence }, { context, consensus }) => {
      const { clock } = context;
      const { raftNode, fsm } = consensus;
      const { recurring } = silence;
      const cron = recurring === null ? null : parseCron(recurring.cron, recurring.timezone);
      if (cron?.ok === false) throw new ExpectedError('BAD_REQUEST', `Invalid Cron: ${cron.message}`);
      await raftNode.propose({ kind: 'silence.put', v: 1, silence });
      const stored = fsm.state.silences.get(silence.id);
      if (stored === undefined)
        throw new ExpectedError(
          'NOT_FOUND',
          'the silence was created, but another request has already removed it',
        );
      const affected = await countAffected(fsm.state, stored.match, clock);
      return { silence: statusOf(stored, clock.wallMs()), ...affected };
    },
  },
  'silence.remove': {
    access: 'operator:write',
    runsOn: 'leader',
    idempotency: 'notIdempotent',
    readBarrier: 'default',
    handle: async ({ id }, { consensus }) => {
      const { raftNode, fsm } = consensus;
      if (!fsm.state.silences.has(id)) throw new ExpectedError('NOT_FOUND', `No silence "${id}"`);
      await raftNode.propose({ kind: 'silence.remove', v: 1, id });
      return {};
    },
  },
  'silence.list': {
    access: 'operator:read',
    ...leaderRead,
    handle: (_, { context, consensus }) => {
      const nowWallMs = context.clock.wallMs();
      return {
        silences: [...consensus.fsm.state.silences.values()].map((silence) => statusOf(silence, nowWallMs)),
      };
    },
  },
});

/** Counts the nodes and checks that a silence matches, so that the operator can see whether its patterns are right. */
async function countAffected(
  state: Readonly<State>,
  match: SilenceMatch,
  clock: Clock,
): Promise<{ nodes: number; checks: number }> {
  const slices = new TimeSlices(clock);
  let nodes = 0;
  let checks = 0;
  const countNode = (node: string) => {
    const ofNode = { node, service: '', check: '', name: '', labels: {} };
    if (matchesSubject(match, subjectOf(state, ofNode))) nodes += 1;
    for (const check of state.catalog.checksOf(node)) {
      if (check.id === serfHealth || check.type === 'maintenance') continue;
      const alert = { ...ofNode, service: check.serviceId, check: check.id, name: check.name };
      if (matchesSubject(match, subjectOf(state, { ...alert, labels: labelsOf(check) }))) checks += 1;
    }
  };
  for (const { name } of state.catalog.nodes()) {
    slices.run(() => countNode(name));
    await slices.next();
  }
  return { nodes, checks };
}
