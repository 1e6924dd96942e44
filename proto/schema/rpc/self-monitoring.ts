/**
 * Methods with which servers monitor each other, to find out whether the cluster can still record changes and
 * deliver notifications.
 */
import * as z from 'zod';
import type { DiskSpace } from '../../runtime/host.ts';
import type { NotifyFindings } from './notify.ts';
import { call, noParams } from './wire.ts';

/**
 * A digest of each part of a server's `notify` configuration, keyed by names such as `routes` or
 * `receiver ops`. Empty if the server sends no notifications.
 */
export type NotifyDigests = Readonly<Record<string, string>>;

/** Names of the limits that apply to each server separately, and that all callers of that server share. */
export const serverLimitNames = ['connections', 'streams'] as const;
export type ServerLimitName = (typeof serverLimitNames)[number];

export interface ServerUsage {
  readonly used: number;
  readonly max: number;
  /** The largest consumer and how much it uses. `user` is a description such as `the address 10.0.0.7`. */
  readonly largest: { readonly user: string; readonly amount: number };
}
export type ServerUsages = Readonly<Record<ServerLimitName, ServerUsage>>;

export interface ProbeAnswer {
  /** The padding of the request, echoed so that the probe tests large packets in both directions. */
  readonly padding: Uint8Array;
  /** Why this server cannot store log entries; '' if it can. */
  readonly problem: string;
  /** Free and total space on the server's disk, or null if unknown. */
  readonly space: DiskSpace | null;
  readonly notify: NotifyDigests;
  /** Null if no `notify` is applied, or if this server has not examined it yet. */
  readonly appliedNotify: NotifyFindings | null;
  /** How much of each per-server limit is in use, or null if unknown. */
  readonly usages: ServerUsages | null;
  /** Monotonic clock of this server. */
  readonly nowMs: number;
}

export interface ProgressAnswer {
  /**
   * Milliseconds since a leader last told this server that the cluster can commit writes, or null if no
   * leader ever has.
   */
  readonly ageMs: number | null;
  /**
   * Receivers to which this server has sent a `quorum_lost` notification, but not yet the notification that
   * the quorum is back.
   */
  readonly notified: readonly string[];
}

export const selfMonitoringRpc = {
  /**
   * Lets the leader test the connection to a server and that server's disk. The leader also says whether the
   * cluster can commit writes: `period` is '' while it cannot, and otherwise an ID that stays the same until
   * writes are interrupted.
   */
  'server.probe': call(
    z.object({
      padding: z.custom<Uint8Array>((value) => value instanceof Uint8Array),
      period: z.string().max(64),
    }),
  ).returns<ProbeAnswer>(),
  'server.progress': call(noParams).returns<ProgressAnswer>(),
};
