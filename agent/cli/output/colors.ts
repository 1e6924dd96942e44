/** Colors of status words on a terminal. */
import { styleText } from 'node:util';
import { ownSequences } from './own-sequences.ts';

const styles: Readonly<Record<string, Parameters<typeof styleText>[0]>> = {
  passing: 'green',
  alive: 'green',
  leader: 'green',
  warning: 'yellow',
  leaving: 'yellow',
  stale: 'yellow',
  pending: 'cyan',
  maintenance: 'cyan',
  critical: ['red', 'bold'],
  failed: ['red', 'bold'],
  missing: ['red', 'bold'],
  left: 'gray',
  skipped: 'gray',
};

/** `text` in the color of the first word of `status`. */
export function paintStatus(status: string, text = status): string {
  const style = styles[status.split(' ', 1)[0]!];
  return style === undefined ? text : paint(style, text);
}

/** Applies a style to `text` unconditionally. The caller must check whether the output supports colors. */
export function paint(style: Parameters<typeof styleText>[0], text: string): string {
  // Output is later escaped, except for control sequences that `ownSequences` has marked. Mark only the color
  // sequences and not `text`, which may contain control sequences from other hosts.
  const [before, after] = ownSequences(styleText(style, ' ', { validateStream: false })).split(' ');
  return `${before}${text}${after}`;
}
