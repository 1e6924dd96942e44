/**
 * The RPC methods with which an operator acknowledges or releases a problem, or an incident (a group of
 * problems that are notified together), or writes a note.
 */

import { canReadService } from '../../../../proto/acl/event-access.ts';
import { requireSilencing } from '../../../../proto/acl/on-call.ts';
import { ExpectedError } from '../../../../proto/errors.ts';
import { runSliced } from '../../../../proto/runtime/slices/scheduler.ts';
import { serfHealth } from '../../../../proto/schema/constants.ts';
import { hasOnlyChecks } from '../../../../proto/schema/node-kind.ts';
import { acknowledgementRpc } from '../../../../proto/schema/rpc/acknowledgements.ts';
import type { Problem } from '../../../../proto/schema/rpc/problems.ts';
import { joinNames } from '../../../../proto/wording/join-names.ts';
import { storedCheckId } from '../../../../proto/wording/plain-words.ts';
import { notificationsOf } from '../../../notify/decide/withheld.ts';
import { type AckTarget, incidentAlerts } from '../../../state/fsm/problems/acknowledgements.ts';
import { findOpenProblems } from '../../../state/fsm/problems/list.ts';
import type { ProblemRow } from '../../../state/fsm/problems/state.ts';
import type { State } from '../../../state/fsm/state.ts';
import { defineMethods, idempotentWrite, leaderRead } from '../method.ts';
import { earlierPerson, readLink, targetOfLink } from './ack-link.ts';
import { release } from './ack-release.ts';
import { authorOf, proposeAs } from './definitions.ts';
import { oneAtATime } from './one-at-a-time.ts';

export const acknowledgementMethods = defineMethods(acknowledgementRpc, {
  'notify.acknowledge': {
    access: ({ signature, node, check }, { caller }) => {
      // The signed acknowledgement link in a notification works without an ACL token, but only for the
      // incident that it names. The leader verifies the link's signature.
      if (signature === null || node !== '' || check !== '') requireSilencing(caller.access());
    },
    ...idempotentWrite,
    readBarrier: 'default',
    handle: async ({ signature, receiver: named = '', keepsEarlier, ...params }, request) => {
      const { consensus, caller, context } = request;
      const { by, token } = signature === null ? authorOf(request, params.by) : { ...params, token: '' };
      const { receiver } =
        signature === null
          ? {}
          : targetOfLink(request, { incident: params.incident, signature, receiver: named });
      const body = { ...params, by, ...(token !== '' && { token }), ...(receiver && { receiver }) };
      const { raftNode, fsm } = consensus;
      if (storedCheckId(body.check) === serfHealth) body.check = '';
      const isWanted = ({ id, subject }: ProblemRow) =>
        body.incident === '' ? subject.node === body.node : id === body.incident;
      const open = findOpenProblems(fsm.state, raftNode, isWanted, true);
      // A node that was defined with `rollcall apply` (a cron job, or a host or URL that other agents check)
      // has no agent that could fail, only checks. Acknowledging such a node therefore acknowledges all its
      // failing checks.
      if (body.incident === '' && body.check === '' && hasOnlyChecks(fsm.state.catalog.node(body.node))) {
        const checks = open
          .filter(({ node, ended }) => node === body.node && ended === null)
          .map(({ check }) => check);
        if (checks.length === 0)
          throw new ExpectedError(
            'BAD_REQUEST',
            `There is nothing to acknowledge: ${body.node} has no problem`,
          );
        for (const check of checks) await raftNode.propose({ kind: 'notify.acknowledge', ...body, check });
        return { by: body.by };
      }
      const problem = open.find(
        ({ id, node, check, ended }) =>
          ended === null &&
          (body.incident === ''
            ? node !== '' && node === body.node && check === body.check
            : id === body.incident),
      );
      if (problem === undefined && body.incident === '') {
        const readable = open.filter(
          ({ node, service, serviceName, ended }) =>
            ended === null &&
            caller.access().allows('node:read', node) &&
            canReadService(caller.access(), service, serviceName),
        );
        throw noProblemError(fsm.state, body, readable);
      }
      if (problem === undefined && incidentAlerts(fsm.state, body.incident, receiver) === null)
        throw new ExpectedError(
          'NOT_FOUND',
          `No open problem ${body.incident}: it has ended, or the id is wrong`,
        );
      return oneAtATime(request, `acknowledge ${problem?.key ?? body.incident}`, async () => {
        const known = signature === null ? null : earlierPerson(fsm.state, body);
        if (known !== null) return { by: known };
        if (keepsEarlier && problem !== undefined) {
          const now = { clusterMs: raftNode.clusterMs, wallMs: context.clock.wallMs() };
          const work = notificationsOf(fsm.state, [problem], context.notify.config(), now, false, true);
          const { acknowledgements = [] } = (await runSliced(context.clock, work))(problem);
          // A limited acknowledgement does not say that a colleague is working on the problem.
          const names = acknowledgements.flatMap((each) => (each.receiver === undefined ? each.by : []));
          if (names.length > 0 && !names.includes(by)) return { by: names[0]! };
        }
        await raftNode.propose({ kind: 'notify.acknowledge', ...body });
        return { by };
      });
    },
  },
  // A link cannot release, because its holder could then page everybody again and again.
  'notify.release': {
    access: (_, { caller }) => requireSilencing(caller.access()),
    ...idempotentWrite,
    readBarrier: 'default',
    handle: release,
  },
  'note.add': {
    access: (_, { caller }) => requireSilencing(caller.access()),
    ...leaderRead,
    idempotency: 'notIdempotent',
    handle: async ({ by, ...note }, request) => ({
      offset: (await proposeAs(request, by, { kind: 'note.add', ...note })).offset,
    }),
  },
  // The signature is the proof of access.
  'notify.readLink': { access: 'anyone', ...leaderRead, handle: readLink },
});

/**
 * Returns the error for acknowledging a node or check that has no problem, so that a typo does not look like
 * success.
 */
function noProblemError(
  { catalog }: Readonly<State>,
  { node, check }: AckTarget,
  others: readonly Problem[],
): ExpectedError {
  const row = catalog.node(node);
  const status = check === '' ? row?.state : catalog.check(node, check)?.status;
  const name = check === '' ? `node ${node}` : `check ${check} on ${node}`;
  if (row === undefined || status === undefined) return new ExpectedError('NOT_FOUND', `No ${name}`);
  const names = others.map((each) => (each.check === '' ? node : `${node}/${each.check}`));
  const advice = names.length === 0 ? '' : `. Name one of the open problems of ${node}: ${joinNames(names)}`;
  return new ExpectedError('BAD_REQUEST', `There is nothing to acknowledge: ${name} is ${status}${advice}`);
}
