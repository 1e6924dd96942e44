/** Words the end of an attempt, for the event `repair.ended`. */
import { stripVTControlCharacters } from 'node:util';
import { durationText } from '../../../proto/time/duration.ts';

interface End {
  /** Null if the command still ran at its timeout. */
  readonly outcome: string | null;
  readonly output: string;
  readonly works: boolean;
  readonly timeoutMs: number;
}

const outputLengthMax = 400;

/** The text is one line, because lists of events show only the first. */
export function endText({ outcome, output, works, timeoutMs }: End): string {
  const timeout = durationText(timeoutMs, 'exact');
  const command =
    outcome ?? (works ? `still runs after ${timeout} and is left running` : `was killed after ${timeout}`);
  const text = `the command ${command}, and the check ${works ? 'works again' : 'still fails'}`;
  const lines = stripVTControlCharacters(output).split(/[\r\n]+/);
  const printed = lines.flatMap((line) => line.replace(/\p{Cc}+/gu, ' ').trim() || []).join(' / ');
  if (printed === '') return text;
  const end =
    printed.length > outputLengthMax ? `… ${printed.slice(-outputLengthMax).toWellFormed()}` : printed;
  return `${text}; output: ${end}`;
}
