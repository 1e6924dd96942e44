/** Connects the view of `rollcall top` to the keys and the screen of the terminal. */

import { emitKeypressEvents, type Interface, type Key } from 'node:readline';
import { printable } from '../output/own-sequences.ts';
import { enterFullScreen, leaveFullScreen, replaceLine } from '../output/screen.ts';
import type { Io } from '../terminal.ts';
import type { ClusterData } from './cluster-data.ts';
import { TopView } from './view.ts';

/** Interval of redraws. The ages on the screen must advance even while no response arrives. */
const redrawMs = 1_000;
/** Esc also begins the sequences of other keys. By default, readline waits half a second for their rest. */
const escapeTimeoutMs = 50;

/**
 * Shows the full-screen view until a key press or a Unix signal aborts `quit`, and then restores the
 * terminal.
 */
export async function showTop(data: ClusterData, quit: AbortController, io: Io): Promise<void> {
  const { stdin, stdout } = process;
  const write = (text: string) => stdout.write(printable(text));
  const view = new TopView(data);
  let shown: readonly string[] = [];
  const draw = () => {
    if (quit.signal.aborted) return;
    const lines = view.render(io.display, Date.now());
    write(lines.map((line, index) => (line === shown[index] ? '' : replaceLine(index, line))).join(''));
    shown = lines;
  };
  const redraw = () => {
    shown = [];
    draw();
  };
  const timer = setInterval(draw, redrawMs);
  quit.signal.addEventListener('abort', () => {
    clearInterval(timer);
    stdin.setRawMode(false).pause();
    write(leaveFullScreen);
  });
  io.stopSignal().addEventListener('abort', () => quit.abort());
  process.once('exit', () => quit.abort());
  write(enterFullScreen);
  stdout.on('resize', redraw);
  emitKeypressEvents(stdin, { escapeCodeTimeout: escapeTimeoutMs } as unknown as Interface);
  stdin.setRawMode(true).on('keypress', (text: string | undefined, { name = '', ctrl }: Key) => {
    const key = text?.match(/^\P{Cc}$/u)?.[0] ?? (ctrl ? `ctrl-${name}` : name);
    if (key === 'ctrl-l') redraw();
    else if (view.press(key)) draw();
    else quit.abort();
  });
  await data.poll(quit.signal, draw).finally(() => quit.abort());
}
