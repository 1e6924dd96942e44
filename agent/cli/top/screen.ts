/**
 * Connects the view of `rollcall top` to the terminal. terminal-kit knows the keys and control sequences of
 * each kind of terminal.
 */

import terminalKit from 'terminal-kit';
import { printable } from '../output/own-sequences.ts';
import type { Io } from '../terminal.ts';
import type { ClusterData } from './cluster-data.ts';
import { TopView } from './view.ts';

/** Interval of redraws. The ages on the screen must advance even while no response arrives. */
const redrawMs = 1_000;

/**
 * Shows the full-screen view until a key press or a Unix signal aborts `quit`, and then restores the
 * terminal.
 */
export async function showTop(data: ClusterData, quit: AbortController, io: Io): Promise<void> {
  const { terminal } = terminalKit;
  const view = new TopView(data);
  let shown: readonly string[] = [];
  const draw = () => {
    if (quit.signal.aborted) return;
    const { display } = io;
    const lines = view.render(display, Date.now());
    for (const [index, line] of lines.entries()) {
      if (line === shown[index]) continue;
      terminal
        .moveTo(1, index + 1)
        .styleReset()
        .eraseLine();
      // Use `noFormat`, because check outputs may contain text that terminal-kit would treat as markup, such
      // as `^r` and `%s`.
      terminal.noFormat(printable(line));
    }
    shown = lines;
  };
  const redraw = () => {
    shown = [];
    draw();
  };
  const timer = setInterval(draw, redrawMs);
  quit.signal.addEventListener('abort', () => {
    clearInterval(timer);
    terminal.grabInput(false);
    terminal.hideCursor(false);
    terminal.fullscreen(false);
  });
  io.stopSignal().addEventListener('abort', () => quit.abort());
  process.once('exit', () => quit.abort());
  terminal.fullscreen(true);
  terminal.hideCursor();
  terminal.grabInput(true);
  terminal.on('resize', redraw);
  terminal.on('key', (key: string) => {
    if (key === 'CTRL_L') redraw();
    else if (view.press(key)) draw();
    else quit.abort();
  });
  await data.poll(quit.signal, draw).finally(() => quit.abort());
}
