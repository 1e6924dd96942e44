/** Redraws the whole terminal. Uses its second screen, so that the shell's output is there again afterwards. */
import type { Io } from '../terminal.ts';
import { ownSequences } from './own-sequences.ts';

export interface Screen {
  /** Lines that do not fit are left out, and the last line says how many. */
  draw(text: string): Promise<void>;
  close(): Promise<void>;
}

const csi = ownSequences('\u001b[');
/** Second screen, no cursor, and no line breaks in long lines. */
const enter = `${csi}?1049h${csi}?25l${csi}?7l`;
const leave = `${csi}?7h${csi}?25h${csi}?1049l`;
const home = `${csi}H`;
const clearLine = `${csi}K`;
const clearBelow = `${csi}J`;

export async function openScreen(io: Io): Promise<Screen> {
  await io.print(enter);
  return {
    draw: async (text) => {
      const lines = fitRows(text.trimEnd().split('\n'), io.display.rows);
      // Overwriting lines does not flicker, as clearing the screen first would. Clearing after a full line would erase its last character.
      await io.print(
        `${home}${lines.map((line, index) => (index === lines.length - 1 ? clearBelow : clearLine) + line).join('\r\n')}`,
      );
    },
    close: () => io.print(leave),
  };
}

function fitRows(lines: readonly string[], rows: number): readonly string[] {
  if (lines.length <= rows) return lines;
  const hidden = lines.length - rows + 1;
  return [...lines.slice(0, rows - 1), `… ${hidden} more lines`];
}
