/**
 * Redraws the whole terminal. It uses the alternate screen, so that the shell's output is restored
 * afterwards.
 */
import type { Io } from '../terminal.ts';
import { ownSequences } from './own-sequences.ts';

export interface Screen {
  /**
   * Replaces the screen's content with `text`. Lines that do not fit are left out, and the last line says how
   * many.
   */
  draw(text: string): Promise<void>;
  close(): Promise<void>;
}

const csi = ownSequences('\u001b[');
/** Switches to the alternate screen, hides the cursor, and turns off line wrapping. */
export const enterFullScreen = `${csi}?1049h${csi}?25l${csi}?7l`;
export const leaveFullScreen = `${csi}?7h${csi}?25h${csi}?1049l`;
const home = `${csi}H`;
const clearLine = `${csi}K`;
const clearBelow = `${csi}J`;

/** Returns the sequences that replace one line of the screen. The first line has the index 0. */
export function replaceLine(index: number, line: string): string {
  return `${csi}${index + 1}H${csi}0m${clearLine}${line}`;
}

export async function openScreen(io: Io): Promise<Screen> {
  await io.print(enterFullScreen);
  return {
    draw: async (text) => {
      const lines = fitRows(text.trimEnd().split('\n'), io.display.rows);
      // Overwrite line by line, because clearing the whole screen first would flicker. Clear each line before
      // writing it: clearing afterwards would erase the last character of a full line.
      await io.print(
        `${home}${lines.map((line, index) => (index === lines.length - 1 ? clearBelow : clearLine) + line).join('\r\n')}`,
      );
    },
    close: () => io.print(leaveFullScreen),
  };
}

function fitRows(lines: readonly string[], rows: number): readonly string[] {
  if (lines.length <= rows) return lines;
  const hidden = lines.length - rows + 1;
  return [...lines.slice(0, rows - 1), `… ${hidden} more lines`];
}
