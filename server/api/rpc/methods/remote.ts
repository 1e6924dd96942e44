/** Answers the pings of remote agents from memory. That the agent was heard is noted by its connection. */
import { ExpectedError } from '../../../../proto/errors.ts';
import { hashOfUrls } from '../../../../proto/remote/ping.ts';
import type { ResultOf, RpcPeer } from '../../../../proto/rpc/rpc.ts';
import { remoteRpc } from '../../../../proto/schema/rpc/remote.ts';
import { defineMethods, localRead } from '../method.ts';
import type { MethodContext } from './context.ts';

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
    ...localRead,
    handle: ({ urls, isSyncDelayed }, { context, caller }) => {
      if (isSyncDelayed) reportSyncDelay(context, caller.remoteHost!);
      return pingAnswer(context, urls);
    },
  },
  'remote.syncDelayed': {
    access: 'servers',
    handle: ({ node }, { context }) => reportSyncDelay(context, node, true),
  },
});

function reportSyncDelay(context: MethodContext, node: string, wasForwarded = false): void {
  const raftNode = context.consensus()?.raftNode;
  const leader = raftNode?.softState.leader ?? null;
  // Overloaded servers cause the delay themselves, and a warning for each host would add to their load.
  if (leader === null || context.journalWrites.isOverloaded) return;
  if (raftNode?.isLeader) context.leaderTasks()?.agentMonitor.noteSyncDelay(node);
  else if (!wasForwarded) context.rpc(leader).send('remote.syncDelayed', { node });
}

/**
 * Answers a plain ping that `dispatch.ts` would accept, and returns undefined for any other. Pings are nearly all
 * calls of an idle fleet, and identifying the caller's token would cost more than the answer.
 */
export function answerValidPing(context: MethodContext, params: unknown, { isRemote }: RpcPeer) {
  const { urls, isSyncDelayed } = (params ?? {}) as Record<string, unknown>;
  const isValid = isRemote && context.tokens !== null && Number.isSafeInteger(urls);
  const isPlain =
    isSyncDelayed === undefined || (isSyncDelayed === true && context.journalWrites.isOverloaded);
  return isValid && isPlain ? pingAnswer(context, urls as number) : undefined;
}

function pingAnswer(context: MethodContext, urlsHash: number): ResultOf<'remote.ping'> {
  const urls = context.remoteUrls.current();
  const { raftNode, fsm } = context.consensus() ?? {};
  const hasLeader = (raftNode?.softState.leader ?? null) !== null;
  const spreadMs = Math.round(spreadMsPerNode * (fsm?.state.catalog.nodeCount ?? 0));
  return {
    hasLeader,
    ...(!hasLeader && raftNode && { leaderlessMs: Math.round(raftNode.lastContactMs) }),
    ...(spreadMs >= spreadMsMin && { spreadMs }),
    ...(hashOfUrls(urls) !== urlsHash && { urls }),
  };
}
