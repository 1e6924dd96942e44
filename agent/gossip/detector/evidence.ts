/** What a probe found out. */
import type { TcpPingResult } from './tcp-ping.ts';

/** `refused`: the helper's TCP connection to the target was refused. */
export type HelperResult = 'timeout' | 'nack' | 'refused';

/** A probe without an ack. */
export interface ProbeEvidence {
  /** Unix milliseconds of the direct ping. */
  readonly atWallMs: number;
  /** `host:port` of the target. */
  readonly address: string;
  readonly timeoutMs: number;
  /** Duration of the whole probe; grows with the health score. */
  readonly intervalMs: number;
  readonly helpers: readonly { readonly name: string; readonly result: HelperResult }[];
  readonly tcp: TcpPingResult;
}
