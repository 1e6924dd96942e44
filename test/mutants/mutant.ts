/**
 * A deliberate bug that the simulator or a test must find: replaces the text `from`, which must occur exactly
 * once in the file, with `to`.
 */
import type { SystemFaultKind } from '../sim/system/faults.ts';

export interface Mutant {
  readonly name: string;
  /** The wrong behaviour. */
  readonly bug: string;
  /** Simulates the whole system with these kinds of faults. Default: simulates Raft. */
  readonly faults?: readonly SystemFaultKind[];
  /** Simulates notifications. */
  readonly notify?: true;
  /** Judges long histories, or pairs of histories with real agents, by the model in `test/sim/model`. */
  readonly model?: 'long' | 'pairs';
  /** Simulates keys and locks. This rule alone must find the bug. */
  readonly locks?: string;
  /** Path of the test file that must fail. Nothing is simulated then. */
  readonly test?: string;
  readonly file: string;
  readonly from: string;
  readonly to: string;
  /** A replacement in a second file, if the program prevents the bug in two places. */
  readonly also?: Pick<Mutant, 'file' | 'from' | 'to'>;
}
