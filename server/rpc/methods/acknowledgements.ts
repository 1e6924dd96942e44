/**
 * The RPC method with which an operator acknowledges a problem (a failing node or check), or an incident (a group of
 * failures that are notified together).
 */

import { ExpectedError } from '../../../proto/errors.ts';
import { serfHealth } from '../../../proto/schema/constants.ts';
import { acknowledgementRpc } from '../../../proto/schema/rpc/acknowledgements.ts';
import type { AckTarget } from '../../fsm/problems/acknowledgements.ts';
import { listOpenProblems } from '../../fsm/problems/list.ts';
import type { State } from '../../fsm/state.ts';
import { type Incident, recordsOf } from '../../fsm/tables/notify.ts';
import { isSigned } from '../../notify/ack-links.ts';
import { defineMethods } from '../method.ts';

export const acknowledgementMethods = defineMethods(acknowledgementRpc, {
  'notify.acknowledge': {
    access: ({ signature, node, check }, { caller }) => {
      // The signed acknowledgement link in a notification works without an ACL token, but only for the incident that it
      // names. The leader verifies the link's signature.
      if (signature === null || node !== '' || check !== '') caller.access().require('operator:write');
    },
    runsOn: 'leader',
    idempotency: 'idempotent',
    readBarrier: 'default',
    handle: async ({ signature, ...body }, { consensus }) => {
      const { raftNode, fsm } = consensus;
      if (body.check === serfHealth) body.check = '';
      if (signature !== null && !isSigned(fsm.state.linkKey, body.incident, signature)) {
        throw new ExpectedError('BAD_REQUEST', 'This link is not valid.', { status: 403 });
      }
      const open = listOpenProblems(fsm.state, raftNode);
      // A node that was defined with `rollcall apply` (a cron job, or a host or URL that other agents check) has no
      // agent that could fail, only checks. Acknowledging such a node therefore acknowledges all its failing checks.
      if (
        body.incident === '' &&
        body.check === '' &&
        fsm.state.catalog.node(body.node)?.appliedAs !== undefined
      ) {
        const checks = open
          .filter(({ node, ended }) => node === body.node && ended === null)
          .map(({ check }) => check);
        if (checks.length === 0)
          throw new ExpectedError(
            'BAD_REQUEST',
            `There is nothing to acknowledge: ${body.node} has no problem`,
          );
        for (const check of checks)
          await raftNode.propose({ kind: 'notify.acknowledge', v: 1, ...body, check });
        return {};
      }
      const isProblem = open.some(
        ({ id, node, check, ended }) =>
          ended === null &&
          (body.incident === ''
            ? node !== '' && node === body.node && check === body.check
            : id === body.incident),
      );
      if (!isProblem && body.incident === '') throw noProblemError(fsm.state, body);
      if (!isProblem) assertOpen(fsm.state, body.incident);
      await raftNode.propose({ kind: 'notify.acknowledge', v: 1, ...body });
      return {};
    },
  },
});

/**
 * Returns the error for acknowledging a node or check that has no problem, so that a typo does not look like success.
 */
function noProblemError({ catalog }: Readonly<State>, { node, check }: AckTarget): ExpectedError {
  const row = catalog.node(node);
  const status = check === '' ? row?.state : catalog.check(node, check)?.status;
  const name = check === '' ? `node ${node}` : `check ${check} on ${node}`;
  if (row === undefined || status === undefined) return new ExpectedError('NOT_FOUND', `No ${name}`);
  return new ExpectedError('BAD_REQUEST', `There is nothing to acknowledge: ${name} is ${status}`);
}

function assertOpen({ notify }: Readonly<State>, incident: string): void {
  if (recordsOf<Incident>(notify, 'incident').some(({ id, hasEnded }) => id === incident && !hasEnded))
    return;
  throw new ExpectedError('NOT_FOUND', `No open incident ${incident}: it has ended, or the id is wrong`);
}
