/** Acknowledging failures. */

import { ExpectedError } from '../../../proto/errors.ts';
import { acknowledgementRpc } from '../../../proto/schema/rpc/acknowledgements.ts';
import type { State } from '../../fsm/state.ts';
import type { AckTarget } from '../../fsm/tables/acknowledgements.ts';
import { recordsOf, type SavedIncident } from '../../fsm/tables/notify.ts';
import { isSigned } from '../../notify/ack-links.ts';
import { defineMethods } from '../method.ts';

export const acknowledgementMethods = defineMethods(acknowledgementRpc, {
  'notify.acknowledge': {
    access: ({ signature, node, check }, { caller }) => {
      // A signature takes the place of a token, but covers only the incident. The leader verifies it.
      if (signature === null || node !== '' || check !== '') caller.access().require('operator:write');
    },
    runsOn: 'leader',
    idempotency: 'idempotent',
    readBarrier: 'default',
    handle: async ({ signature, ...body }, { consensus }) => {
      const { raftNode, fsm } = consensus;
      if (signature !== null && !isSigned(fsm.state.linkKey, body.incident, signature)) {
        throw new ExpectedError('BAD_REQUEST', 'This link is not valid.', { status: 403 });
      }
      if (body.incident === '') assertFailing(fsm.state, body);
      else assertOpen(fsm.state, body.incident);
      await raftNode.propose({ kind: 'notify.acknowledge', v: 1, ...body });
      return {};
    },
  },
});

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
