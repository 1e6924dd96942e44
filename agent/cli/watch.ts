/** `--watch`: shows the output of a command again and again. */

import { setTimeout as pause } from 'node:timers/promises';
import { stripVTControlCharacters } from 'node:util';
import type { Command } from 'commander';
import { messageOf } from '../../proto/errors.ts';
import { durationMs, type SharedOptions } from './common-options.ts';
import { staleSince } from './output/age.ts';
import { withoutProgress } from './output/progress.ts';
import { openScreen } from './output/screen.ts';
import { wrap } from './output/width.ts';
import { Exit, type Io, isTerminal } from './terminal.ts';

export interface WatchOptions {
  /** Milliseconds between refreshes, or true for the default interval. */
  readonly watch?: number | true;
}

const watchMs = 2_000;
/**
 * Time after which the screen says that it is waiting for a response. A request to a frozen agent would fail
 * only after 30 s.
 */
const lateMs = 4_000;

export function withWatch(command: Command): Command {
  return command.option('-w, --watch [time]', 'show it again every 2s, or after this time', durationMs);
}

/**
 * Runs `show` once, or with `--watch` repeatedly until a signal arrives. On a terminal each output replaces
 * the previous one, and an error is shown above the last successful output. In a pipe the outputs follow each
 * other.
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
  let last = { text: '', atWallMs: 0 };
  const drawStale = async (problem: string) => {
    const banner = last.atWallMs === 0 ? problem : `${staleSince(last.atWallMs)}: ${problem}`;
    await screen?.draw(
      `${wrap(banner, io.display.columns).join('\n')}\n\n${stripVTControlCharacters(last.text)}`,
    );
  };
  try {
    while (!signal.aborted) {
      const late = setInterval(() => drawStale('waiting for a response').catch(() => {}), lateMs);
      const { text, problem } = await capture(io, show, signal, screen !== null).finally(() =>
        clearInterval(late),
      );
      if (signal.aborted) break;
      if (problem === '') {
        last = { text, atWallMs: Date.now() };
        await (screen?.draw(text) ?? io.print(text));
      } else await (screen === null ? io.printError(`rollcall: ${problem}\n`) : drawStale(problem));
      await pause(intervalMs, undefined, { signal }).catch(() => {});
    }
  } finally {
    await screen?.close();
  }
}

async function capture(
  io: Io,
  show: (io: Io) => Promise<void>,
  signal: AbortSignal,
  withWarnings: boolean,
): Promise<{ readonly text: string; readonly problem: string }> {
  let text = '';
  const record = async (part: string) => {
    text += part;
  };
  const recorder: Io = {
    env: io.env,
    display: io.display,
    signal,
    print: record,
    printError: withWarnings ? record : (part) => io.printError(part),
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
