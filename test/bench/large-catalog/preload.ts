/**
 * Loaded into an agent with `--import`. One SIGUSR2 starts to measure blocks, and the next writes the result
 * to `$BENCH_FOLDER/PID`.
 */
import { writeFileSync } from 'node:fs';
import { type Block, measureBlocks } from '../support/block-meter.ts';

let stop: (() => Block) | null = null;
process.on('SIGUSR2', () => {
  if (stop !== null) writeFileSync(`${process.env.BENCH_FOLDER}/${process.pid}`, JSON.stringify(stop()));
  stop = stop === null ? measureBlocks() : null;
});
