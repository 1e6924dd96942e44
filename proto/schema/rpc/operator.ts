/** Operator commands for servers. */
import * as z from 'zod';
import { type AutopilotConfig, autopilotConfig } from '../command.ts';
import { call, type Nothing, noParams } from './wire.ts';

/** A server in the Raft configuration. */
export interface ServerEntry {
  readonly id: string;
  /** Node name of the server, or '' if the server is not in the catalog. */
  readonly node: string;
  readonly address: string;
  readonly leader: boolean;
  readonly voter: boolean;
  /**
   * What is wrong with the server. Missing while the server is healthy. `unreachable` means that there is no
   * leader and that the answering server has not heard of this server since its own start.
   */
  readonly problem?: 'left' | 'failed' | 'unhealthy' | 'unreachable';
  /** The texts of the open warnings about this server. Missing if there are none. */
  readonly warnings?: readonly string[];
}

export interface ServersHealth {
  /** Number of voters that may fail before writes stop. */
  readonly failureTolerance: number;
  readonly servers: ReadonlyArray<
    ServerEntry & {
      /** State of the member in gossip. */
      readonly state: string;
      readonly healthy: boolean;
      /** Milliseconds since the leader last heard from this server, or -1 if it never has. */
      readonly lastContactMs: number;
      readonly lastIndex: number;
      /** When `healthy` last changed, Unix milliseconds of the leader's clock. */
      readonly stableSinceWallMs: number;
    }
  >;
  readonly term: number;
}

const whichServer = z.object({ id: z.string().max(256), address: z.string().max(256) });

export const operatorRpc = {
  /** The Raft configuration according to the leader, or with `stale` according to any server. */
  'server.list': call(z.object({ stale: z.boolean() })).returns<{ servers: readonly ServerEntry[] }>(),
  /** Health of the servers according to the leader. */
  'server.health': call(noParams).returns<ServersHealth>(),
  /** Returns the autopilot configuration. Both indexes are 0 if the configuration has never been set. */
  'autopilot.config': call(noParams).returns<
    AutopilotConfig & { readonly createIndex: number; readonly modifyIndex: number }
  >(),
  /**
   * Sets the autopilot configuration. If `ifIndex` is not null, rejects with INDEX_CHANGED unless it equals
   * the configuration's current index.
   */
  'autopilot.configure': call(
    z.object({ config: autopilotConfig, ifIndex: z.int().nonnegative().nullable() }),
  ).returns<Nothing>(),
  /**
   * Removes a server, given by id or address, from the Raft configuration. Rejects with NOT_FOUND, QUORUM, or
   * BUSY while another change is in progress.
   */
  'server.remove': call(whichServer).returns<Nothing>(),
  /**
   * Promotes a learner that has caught up to a voter immediately. Rejects with the same errors as
   * `server.remove`.
   */
  'server.promote': call(whichServer).returns<Nothing>(),
  /**
   * Transfers leadership to the voter `to`, and waits until that voter is the leader. If `to` is '', the
   * voter with the most up-to-date log is chosen.
   */
  'leader.transfer': call(z.object({ to: z.string() })).returns<Nothing>(),
  /**
   * Finalizes an upgrade, after which no server can go back to the previous version. `isRaised` is false if
   * there was nothing to finalize. Rejects with BAD_REQUEST, which names the servers, if one is old or does
   * not respond.
   */
  'upgrade.finalize': call(noParams).returns<{ isRaised: boolean }>(),
};
