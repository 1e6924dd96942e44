/** Silences of notifications. */
import { z } from 'zod';
import { ExpectedError } from '../../../proto/errors.ts';
import { TimeSlices } from '../../../proto/filter/time-slices.ts';
import type { Clock } from '../../../proto/host.ts';
import { labelsOf } from '../../../proto/schema/check-labels.ts';
import { type SilenceMatch, silenceDraft } from '../../../proto/schema/notify/silence.ts';
import { parseCron } from '../../../proto/text/cron.ts';
import { isReservedCheck } from '../../fsm/reserved-rows.ts';
import type { State } from '../../fsm/state.ts';
import { matchesTarget, statusOf } from '../../notify/suppression/silences.ts';
import { targetOf } from '../../notify/suppression/suppression.ts';
import type { MethodContext } from './context.ts';
import { onLeader } from './on-leader.ts';

const putParams = z.object({ silence: silenceDraft });
const removeParams = z.object({ id: z.string() });

export function silenceMethods(context: MethodContext) {
  const { clock } = context;
  return {
    'silence.put': onLeader(
      context,
      'silence.put',
      'idempotent',
      putParams,
      async ({ silence }, { raftNode, fsm }) => {
        const { recurring } = silence;
        const cron = recurring === null ? null : parseCron(recurring.cron, recurring.timezone);
        if (cron?.ok === false) throw new ExpectedError('BAD_REQUEST', `Invalid Cron: ${cron.message}`);
        await raftNode.propose({ kind: 'silence.put', v: 1, silence });
        const stored = fsm.state.silences.get(silence.id);
        if (stored === undefined) throw new ExpectedError('NOT_FOUND', 'the silence was removed at once');
        const affected = await countAffected(fsm.state, stored.match, clock);
        return { silence: statusOf(stored, clock.wallMs()), ...affected };
      },
    ),
    'silence.remove': onLeader(
      context,
      'silence.remove',
      'notIdempotent',
      removeParams,
      async ({ id }, { raftNode, fsm }) => {
        await raftNode.readBarrier('default');
        if (!fsm.state.silences.has(id)) throw new ExpectedError('NOT_FOUND', `No silence "${id}"`);
        await raftNode.propose({ kind: 'silence.remove', v: 1, id });
        return {};
      },
    ),
    'silence.list': onLeader(context, 'silence.list', 'read', z.object({}), async (_, { raftNode, fsm }) => {
      await raftNode.readBarrier('default');
      const nowMs = clock.wallMs();
      return { silences: [...fsm.state.silences.values()].map((silence) => statusOf(silence, nowMs)) };
    }),
  };
}

/** Shows an operator whether the patterns match what was meant. */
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
    if (matchesTarget(match, targetOf(state, ofNode))) nodes += 1;
    for (const check of state.catalog.checksOf(node)) {
      if (isReservedCheck(check.id) || check.type === 'maintenance') continue;
      const alert = { ...ofNode, service: check.serviceId, check: check.id, name: check.name };
      if (matchesTarget(match, targetOf(state, { ...alert, labels: labelsOf(check) }))) checks += 1;
    }
  };
  for (const { name } of state.catalog.nodes()) {
    slices.run(() => countNode(name));
    await slices.next();
  }
  return { nodes, checks };
}
