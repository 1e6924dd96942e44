/** The method with which a remote agent keeps its connection alive. */
import * as z from 'zod';
import { call, message } from './wire.ts';

export const remoteRpc = {
  /**
   * Shows both sides that the connection works. `urls` is the `hashOfUrls` of the URLs that the agent has
   * from the servers. The answer has the current URLs only if they differ, because pings are most of the
   * traffic of an idle agent. `isSyncDelayed` says that the agent has results that the servers have not accepted.
   */
  'remote.ping': call(z.object({ urls: z.int(), isSyncDelayed: z.boolean().optional() })).returns<{
    hasLeader: boolean;
    /** Without a leader: the time since the server last had one, or since its start. */
    leaderlessMs?: number;
    /**
     * In a large cluster: the time over which idle agents should spread their attempts if this connection
     * closes.
     */
    spreadMs?: number;
    urls?: readonly string[];
  }>(),
  /** Tells the leader that a server has got a ping with `isSyncDelayed`. */
  'remote.syncDelayed': message(z.object({ node: z.string().max(512) })),
};
