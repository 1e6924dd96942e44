/** Acknowledging failures. */

import { z } from 'zod';
import { ExpectedError } from '../../../proto/errors.ts';
import type { State } from '../../fsm/state.ts';
import { isSigned } from '../../notify/ack-links.ts';
import { recordsOf, type SavedIncident } from '../../notify/records.ts';
import type { AckTarget } from '../../notify/suppression/acknowledgements.ts';
import type { MethodContext } from './context.ts';
import { onLeader } from './on-leader.ts';

const params = z.object({
  incident: z.string().max(2_000),
  node: z.string().max(512),
  check: z.string().max(1_024),
  by: z.string().min(1).max(256),
  signature: z.string().max(256).nullable(),
});

export function acknowledgementMethods(context: MethodContext) {
  return {
    'notify.acknowledge': onLeader(
      context,
      'notify.acknowledge',
      'idempotent',
      params,
      async ({ signature, ...body }, { raftNode, fsm }) => {
        await raftNode.readBarrier('default');
        if (signature !== null && !isSigned(fsm.state.linkKey, body.incident, signature)) {
          throw new ExpectedError('BAD_REQUEST', 'This link is not valid.', { status: 403 });
        }
        if (body.incident === '') assertFailing(fsm.state, body);
        else assertOpen(fsm.state, body.incident);
        await raftNode.propose({ kind: 'notify.acknowledge', v: 1, ...body });
        return {};
      },
    ),
  };
}

/** A typing error must not look like success. */
function assertFailing({ catalog }: Readonly<State>, { node, check }: AckTarget): void {
  const row = catalog.node(node);
  const status = check === '' ? row?.state : catalog.check(node, check)?.status;
  const name = check === '' ? `node ${node}` : `check ${check} on ${node}`;
  if (row === undefined || status === undefined) throw new ExpectedError('NOT_FOUND', `No ${name}`);
  if (['passing', 'pending', 'alive'].includes(status)) {
    throw new ExpectedError('BAD_REQUEST', `There is nothing to acknowledge: ${name} is ${status}`);
  }
}

function assertOpen({ notify }: Readonly<State>, incident: string): void {
  if (recordsOf<SavedIncident>(notify, 'incident').some(({ id, hasEnded }) => id === incident && !hasEnded))
    return;
  throw new ExpectedError('NOT_FOUND', `No open incident ${incident}: it has ended, or the id is wrong`);
}
