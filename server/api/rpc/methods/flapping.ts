import type { Problem } from '../../../../proto/schema/rpc/problems.ts';
import { eventLogReceiver } from '../../../notify/notification.ts';
import { listedProblem } from '../../../state/fsm/problems/list.ts';
import { rowWithKey } from '../../../state/fsm/problems/state.ts';
import { type Incident, recordsOf } from '../../../state/fsm/tables/notify.ts';
import type { MethodRequest } from '../method.ts';

/**
 * Adds to `open` what a receiver knows as flapping, and marks it. For that receiver the problem is open until
 * it reads "steady again", also in the moments when the check passes.
 */
export function withFlapping({ consensus }: MethodRequest, open: readonly Problem[]): Problem[] {
  const { fsm, raftNode } = consensus;
  const flapping = new Map<string, Problem>();
  for (const { receiver, hasEnded, members } of recordsOf<Incident>(fsm.state.notify, 'incident'))
    for (const told of hasEnded || receiver === eventLogReceiver ? [] : members) {
      const row = told.flapping === 'yes' && rowWithKey(fsm.state, told.key);
      if (row)
        flapping.set(row.key, { ...listedProblem(fsm.state, row, raftNode), ended: null, isFlapping: true });
    }
  return [...open.filter(({ key }) => !flapping.has(key)), ...flapping.values()];
}
