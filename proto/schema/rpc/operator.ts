/** Operator commands for servers. */
import { z } from 'zod';
import { type AutopilotConfig, autopilotConfig } from '../command.ts';
import { call, type Nothing, noParams } from './wire.ts';

/** A server in the Raft configuration. */
export interface ServerEntry {
  readonly id: string;
  /** '' if the catalog does not contain it. */
  readonly node: string;
  readonly address: string;
  readonly leader: boolean;
  readonly voter: boolean;
  /** Missing while the server works. */
  readonly problem?: 'left' | 'failed' | 'unhealthy';
  /** Texts of the open warnings that name it; missing if there are none. */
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
      /** Milliseconds since the leader last heard from it; -1 if never. */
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
  /** Both indexes are 0 while the configuration was never set. */
  'autopilot.config': call(noParams).returns<
    AutopilotConfig & { readonly createIndex: number; readonly modifyIndex: number }
  >(),
  /** Rejects with INDEX_CHANGED if the configuration has another index than `ifIndex`. */
  'autopilot.configure': call(
    z.object({ config: autopilotConfig, ifIndex: z.int().nonnegative().nullable() }),
  ).returns<Nothing>(),
  /**
   * Removes a server, given by id or address, from the Raft configuration. Rejects with NOT_FOUND, QUORUM, or
   * BUSY while another change is in progress.
   */
  'server.remove': call(whichServer).returns<Nothing>(),
  /** Makes a learner that has caught up a voter at once. Rejects like `server.remove`. */
  'server.promote': call(whichServer).returns<Nothing>(),
  /** Transfers leadership to another voter (`''`: the one with the newest log) and waits until it leads. */
  'leader.transfer': call(z.object({ to: z.string() })).returns<Nothing>(),
};
