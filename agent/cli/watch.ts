/** `--watch`: shows the output of a command again and again. */

import { setTimeout as pause } from 'node:timers/promises';
import type { Command } from 'commander';
import { messageOf } from '../../proto/errors.ts';
import { durationMs, type SharedOptions } from './common-options.ts';
import { withoutProgress } from './output/progress.ts';
import { openScreen } from './output/screen.ts';
import { Exit, type Io, isTerminal } from './terminal.ts';

export interface WatchOptions {
  /** Milliseconds between two times; true for the default. */
  readonly watch?: number | true;
}

const watchMs = 2_000;

export function withWatch(command: Command): Command {
  return command.option('-w, --watch [time]', 'show it again every 2s, or after this time', durationMs);
}

/**
 * Runs `show` once, or with `--watch` until a signal. On a terminal each output replaces the one before, and an error is shown above
 * the last output. In a pipe the outputs follow each other.
 */
export async function watch(
  options: WatchOptions & Pick<SharedOptions, 'format'>,
  io: Io,
  show: (io: Io) => Promise<void>,
): Promise<void> {
  if (options.watch === undefined) return show(io);
  const intervalMs = options.watch === true ? watchMs : options.watch;
  const signal = io.stopSignal();
  const screen = isTerminal(io.display) && options.format !== 'json' ? await openScreen(io) : null;
  let last = '';
  try {
    while (!signal.aborted) {
      const { text, problem } = await capture(io, show);
      if (problem === '') last = text;
      if (screen !== null) await screen.draw(problem === '' ? text : `${problem}\n\n${last}`);
      else if (problem === '') await io.print(text);
      else await io.printError(`rollcall: ${problem}\n`);
      await pause(intervalMs, undefined, { signal }).catch(() => {});
    }
  } finally {
    await screen?.close();
  }
}

async function capture(
  io: Io,
  show: (io: Io) => Promise<void>,
): Promise<{ readonly text: string; readonly problem: string }> {
  let text = '';
  const recorder: Io = {
    env: io.env,
    display: io.display,
    print: async (part) => {
      text += part;
    },
    printError: io.printError,
    progress: withoutProgress,
    stopSignal: io.stopSignal,
  };
  try {
    await show(recorder);
    return { text, problem: '' };
  } catch (error) {
    if (!(error instanceof Exit)) throw error;
    return { text, problem: messageOf(error) };
  }
}
