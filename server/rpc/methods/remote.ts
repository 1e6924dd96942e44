/** Answers the pings of remote agents from memory. That the agent was heard is noted by its connection. */
import { ExpectedError } from '../../../proto/errors.ts';
import { hashOfUrls } from '../../../proto/remote/ping.ts';
import { remoteRpc } from '../../../proto/schema/rpc/remote.ts';
import { defineMethods } from '../method.ts';

export const remoteMethods = defineMethods(remoteRpc, {
  'remote.ping': {
    // The certificate is the proof, so a ping needs no token.
    access: (_, { caller }) => {
      if (!caller.remoteHost)
        throw new ExpectedError('PERMISSION_DENIED', 'only a remote agent may call this method');
    },
    runsOn: 'any',
    idempotency: 'read',
    handle: (params, { context }) => {
      const urls = context.remoteUrls.current();
      const hasLeader = (context.consensus()?.raftNode.softState.leader ?? null) !== null;
      return { hasLeader, ...(hashOfUrls(urls) !== params.urls && { urls }) };
    },
  },
});
