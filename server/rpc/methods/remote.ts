/** Answers the pings of remote agents from memory. That the agent was heard is noted by its connection. */
import { ExpectedError } from '../../../proto/errors.ts';
import { hashOfUrls } from '../../../proto/remote/ping.ts';
import { remoteRpc } from '../../../proto/schema/rpc/remote.ts';
import { defineMethods } from '../method.ts';

/** If one of three servers stops, each of the others then gets about 100 connections a second. */
const spreadMsPerNode = 1.5;
/** A shorter spread is not sent, because an agent spreads its attempts over a ping interval anyway. */
const spreadMsMin = 5_000;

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
      const { raftNode, fsm } = context.consensus() ?? {};
      const hasLeader = (raftNode?.softState.leader ?? null) !== null;
      const spreadMs = Math.round(spreadMsPerNode * (fsm?.state.catalog.nodeCount ?? 0));
      return {
        hasLeader,
        ...(!hasLeader && raftNode && { leaderlessMs: Math.round(raftNode.lastContactMs) }),
        ...(spreadMs >= spreadMsMin && { spreadMs }),
        ...(hashOfUrls(urls) !== params.urls && { urls }),
      };
    },
  },
});
