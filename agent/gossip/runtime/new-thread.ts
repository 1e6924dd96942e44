/** Creates the gossip thread, which then waits for its settings. */
import { Worker } from 'node:worker_threads';
import { programFiles, runsFromSources } from '../../program-files.ts';

let early: Worker | undefined;

/** Lets the thread load its code while the agent opens its files. Until it is taken, it keeps no process alive. */
export function startThreadEarly(): void {
  if (!runsFromSources) early = takeThread();
  early?.unref();
}

export function takeThread(): Worker {
  // By default, V8's young generation grows to 48 MiB, but gossip creates little garbage.
  const worker =
    early ?? new Worker(programFiles.gossipWorker, { resourceLimits: { maxYoungGenerationSizeMb: 3 } });
  early = undefined;
  worker.ref();
  return worker;
}
