import type { Cost, Server } from './server.ts';

export interface Trial {
  readonly server: Server;
  /** 1 for the usual size. */
  readonly scale: number;
  /** Different in each trial. */
  readonly name: string;
  /** Only this part of the trial counts. */
  measure(work: () => Promise<unknown>): Promise<Cost>;
}

export interface Operation {
  readonly name: string;
  /** The most that ten times the data may cost. */
  readonly growthMax: number;
  readonly blockMsMax: number;
  /** A text says why the operation is not timed. */
  readonly run: string | ((trial: Trial) => Promise<Cost>);
}

export const ofEverything = { growthMax: 12, blockMsMax: 100 };
export const ofOneThing = { growthMax: 3, blockMsMax: 100 };
export const ofWholeState = { growthMax: 12, blockMsMax: 200 };
