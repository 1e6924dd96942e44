import type { Problem } from '../../../../proto/schema/rpc/problems.ts';
import { lastingMs } from '../../../notify/decide/alerts/flapping.ts';
import { eventLogReceiver } from '../../../notify/notification.ts';
import { type Incident, recordsOf } from '../../../state/fsm/notify/table.ts';
import { listedProblem } from '../../../state/fsm/problems/list.ts';
import { rowWithKey } from '../../../state/fsm/problems/state.ts';
import type { MethodRequest } from '../method.ts';

/**
 * Adds to `open` what a receiver knows as flapping, and marks it. For that receiver the problem is open until
 * it reads "steady again", also in the moments when the check passes. A failure that has lasted for a minute
 * is not marked, even if a silence has kept that from the receiver.
 */
export function withFlapping({ consensus, context }: MethodRequest, open: readonly Problem[]): Problem[] {
  const { fsm, raftNode } = consensus;
  const flapping = new Map<string, Problem>();
  for (const { receiver, hasEnded, members } of recordsOf<Incident>(fsm.state.notify, 'incident'))
    for (const told of hasEnded || receiver === eventLogReceiver ? [] : members) {
      const row = told.flapping === 'yes' && rowWithKey(fsm.state, told.key);
      if (!row) continue;
      const failingMs =
        row.ended === null ? context.clock.wallMs() - (row.reopenedWallMs ?? row.sinceWallMs) : 0;
      if (failingMs < lastingMs)
        flapping.set(row.key, { ...listedProblem(fsm.state, row, raftNode), ended: null, isFlapping: true });
    }
  return [...open.filter(({ key }) => !flapping.has(key)), ...flapping.values()];
}
