import type { TestAgent } from '../../e2e/agents.ts';
import type { PeerProcess } from './peer-process.ts';

/** One of two processes of a program. The one with the lock is active, and the other is the standby. */
export interface Instance {
  readonly agent: TestAgent;
  readonly process: PeerProcess | undefined;
  /** Starts it for the first time, or again with the same data. */
  start(): Promise<void>;
  /** Ends it and its children without a release of the lock. */
  kill(): Promise<void>;
  /** Asks the active instance to give up the lock. */
  handOver(): Promise<void>;
  isActive(): Promise<boolean>;
  /** Whether it is ready to take over. */
  isStandby(): Promise<boolean>;
  /** Returns whether it has confirmed that the number is stored. */
  write(number: number): Promise<boolean>;
  readAll(): Promise<number[]>;
}
