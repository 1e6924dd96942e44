/** What servers ask of each other to find out whether the cluster can record and deliver. */
import { z } from 'zod';
import type { DiskSpace } from '../../host.ts';
import { call, noParams } from './wire.ts';

/** By part of `notify`, such as `routes` or `receiver ops`. Empty on a server that sends nothing. */
export type NotifyDigests = Readonly<Record<string, string>>;

/** The shared limits that each server has for itself. */
export const serverLimitNames = ['connections', 'streams'] as const;
export type ServerLimitName = (typeof serverLimitNames)[number];

export interface ServerUsage {
  readonly used: number;
  readonly max: number;
  /** `user` is a text such as `the address 10.0.0.7`. */
  readonly largest: { readonly user: string; readonly amount: number };
}
export type ServerUsages = Readonly<Record<ServerLimitName, ServerUsage>>;

export interface ProbeAnswer {
  /** That of the request, so that both directions carry large packets. */
  readonly padding: Uint8Array;
  /** Why this server cannot store log entries; '' if it can. */
  readonly problem: string;
  /** Null if it is not known. */
  readonly space: DiskSpace | null;
  readonly notify: NotifyDigests;
  /** Null if they are not known. */
  readonly usages: ServerUsages | null;
  /** Monotonic clock of this server. */
  readonly nowMs: number;
}

export interface ProgressAnswer {
  /** Milliseconds since a leader last told this server that the cluster can record; null if none has. */
  readonly ageMs: number | null;
  /** Receivers to which this server has delivered `quorum_lost`, and not yet its end. */
  readonly notified: readonly string[];
}

export const selfMonitoringRpc = {
  /** The leader tests the connection and the disk. `period` names the current period of progress; it is '' without progress. */
  'server.probe': call(
    z.object({
      padding: z.custom<Uint8Array>((value) => value instanceof Uint8Array),
      period: z.string().max(64),
    }),
  ).returns<ProbeAnswer>(),
  'server.progress': call(noParams).returns<ProgressAnswer>(),
};
