/**
 * RPC methods for sessions. The ACL rule `session "NODE"` decides who may create, renew and destroy the
 * sessions of a node.
 */

import { ExpectedError } from '../../../../proto/errors.ts';
import { makeUuid } from '../../../../proto/parse/uuid.ts';
import { sessionRpc } from '../../../../proto/schema/rpc/sessions.ts';
import { sessionRead } from '../../../state/reads/kv.ts';
import { defineMethods, leaderRead, type MethodRequest } from '../method.ts';
import { indexesMethod, queryMethod, versionsMethod } from '../read-methods.ts';
import { leaderTasksOf } from './context.ts';
import { proposeUnlessRefused } from './propose-unless-refused.ts';

export const sessionMethods = defineMethods(sessionRpc, {
  'session.query': queryMethod(sessionRead),
  'session.indexes': indexesMethod(sessionRead),
  'session.versions': versionsMethod(sessionRead),
  'session.create': {
    access: ({ node }, { caller }) => caller.access().require('session:write', node),
    runsOn: 'leader',
    idempotency: 'notIdempotent',
    async handle(session, { consensus, context }) {
      const id = makeUuid(context.random);
      await proposeUnlessRefused(consensus, { kind: 'session.create', id, session });
      return { id };
    },
  },
  'session.renew': {
    access: 'filtered',
    ...leaderRead,
    // A renewal must not wait behind large reads, or the session could expire.
    isCheap: () => true,
    async handle({ id }, request) {
      const { sessions } = leaderTasksOf(request.context);
      if (sessions === null) throw new ExpectedError('NO_LEADER');
      return { session: mayWrite(id, request) ? await sessions.renew(id) : null };
    },
  },
  'session.destroy': {
    access: 'filtered',
    ...leaderRead,
    idempotency: 'idempotent',
    async handle({ id }, request) {
      if (mayWrite(id, request)) await request.consensus.raftNode.propose({ kind: 'session.destroy', id });
      return {};
    },
  },
});

/** Whether the session exists. Throws PERMISSION_DENIED if it does and the caller may not write it. */
function mayWrite(id: string, { consensus, caller }: MethodRequest): boolean {
  const session = consensus.fsm.state.sessions.get(id);
  if (session !== undefined) caller.access().require('session:write', session.node);
  return session !== undefined;
}
