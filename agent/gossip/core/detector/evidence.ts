/** What a probe found out. */
import type { TcpPingResult } from './tcp-ping.ts';

/**
 * What a member that was asked for an indirect ping reported. `refused` means that the probed member refused
 * its TCP connection.
 */
export type HelperResult = 'timeout' | 'nack' | 'refused';

/** The details of a probe that received no ack. */
export interface ProbeEvidence {
  /** Time of the direct ping, in Unix milliseconds. */
  readonly atWallMs: number;
  /** `host:port` of the probed member. */
  readonly address: string;
  readonly timeoutMs: number;
  /** Time allowed for the whole probe. It is longer when this node's own health score (Lifeguard) is bad. */
  readonly intervalMs: number;
  readonly helpers: readonly { readonly name: string; readonly result: HelperResult }[];
  readonly tcp: TcpPingResult;
}
