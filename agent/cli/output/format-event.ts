/** Prints a record of the event log, or an event received by gossip, on one line. */

import { eventKinds, isAboutProblem } from '../../../proto/schema/constants.ts';
import type { HealthEvent, StreamRecord } from '../../../proto/schema/event.ts';
import { lateMs, observedAt } from '../../../proto/schema/event-time.ts';
import type { LocalEvent, LocalRecord } from '../../../proto/schema/local-event.ts';
import { isRewind } from '../../../proto/schema/stream-position.ts';
import { durationText } from '../../../proto/time/duration.ts';
import { eventOutputText } from '../../../proto/wording/event-output.ts';
import { type Display, isTerminal, plainDisplay, stripControlChars } from '../terminal.ts';
import { clockTime, timeOrAge } from './age.ts';
import { paintStatus } from './colors.ts';
import { cutEnd, cutMiddle, widthOf, wrap } from './width.ts';

const outputCharactersMax = 120;
const sentenceKinds = [
  'session.ended',
  'note.added',
  'incident.acknowledged',
  'node.recovered',
  'node.joined',
  ...eventKinds.filter(isAboutProblem),
];
/** The indentation of further lines: the width of the offset and of the gap after it. */
const indent = ' '.repeat(8);

export interface EventFormat {
  readonly display: Display;
  /**
   * True for events that are printed as they happen. A terminal then shows their time of day instead of their
   * age.
   */
  readonly isLive: boolean;
}

const plain: EventFormat = { display: plainDisplay, isLive: false };

/**
 * Formats an event, or a gap, position or error of an event stream, as one line without a newline. On a
 * terminal, the parts that do not fit continue on further lines.
 */
export function formatRecord(record: StreamRecord | LocalRecord, format = plain): string {
  if ('Kind' in record) return formatEvent(record, format);
  if ('Gap' in record) {
    const { From, To, Reason } = record.Gap;
    if (To === 0 || isRewind(record)) return `--- gap: ${stripControlChars(Reason)} ---`;
    const which = From === To ? `event ${From}` : `events ${From} to ${To}`;
    return `--- gap: ${which} missing (${stripControlChars(Reason)}) ---`;
  }
  if ('Position' in record) return `--- no matching events up to ${record.Position} ---`;
  return `--- error: ${stripControlChars(record.Error.Message)} (${stripControlChars(record.Error.Code)}) ---`;
}

function formatEvent(event: HealthEvent | LocalEvent, { display, isLive }: EventFormat): string {
  const where = [event.Node, event.Service, event.Check].filter((part) => part !== '').join('/');
  const time =
    isLive && isTerminal(display) ? clockTime(observedAt(event)) : timeOrAge(observedAt(event), display);
  const facts = [
    ('Offset' in event ? String(event.Offset) : 'local').padStart(6),
    isTerminal(display) ? time.padStart(8) : time,
    event.Kind.padEnd(14),
    where,
    change(event),
    cause(event),
    'Suppressed' in event && event.Suppressed ? `[${event.Suppressed}]` : '',
    'Omitted' in event && event.Omitted > 0 ? `(${event.Omitted} earlier changes omitted)` : '',
  ];
  const output = outputLine(event);
  const lines: string[] = [];
  const add = (part: string, cut: typeof cutEnd) => {
    const last = lines.pop();
    if (last === undefined) lines.push(part);
    else if (!isTerminal(display) || widthOf(`${last}  ${part}`) <= display.columns)
      lines.push(`${last}  ${part}`);
    else lines.push(last.trimEnd(), indent + cut(part, display.columns - indent.length));
  };
  const given = facts.filter((fact) => fact !== '');
  for (const part of isTerminal(display) ? given : [given.join('  ')])
    add(stripControlChars(part), cutMiddle);
  lines.push(lines.pop()!.trimEnd());
  // These outputs are sentences of rollcall that end with what matters, such as the keys of a session, so
  // they are not cut.
  if (output !== '' && sentenceKinds.includes(event.Kind))
    for (const part of wrap(output, display.columns - indent.length)) add(part, cutEnd);
  else if (output !== '') add(cutEnd(output, outputCharactersMax), cutEnd);
  const text = lines.join('\n');
  return display.colors ? text.replace(/(?<=→ )\w+/, (status) => paintStatus(status)) : text;
}

/** Checks repeat their outputs, and rewording one takes longer than all else in a line. */
const knownLines = new Map<string, string>();
const knownLinesMax = 1_000;

export function outputLine(event: HealthEvent | LocalEvent): string {
  const key = event.Kind.startsWith('check.') ? `${event.To} ${event.Output}` : '';
  let line = key === '' ? undefined : knownLines.get(key);
  if (line !== undefined) return line;
  const parts = outputOf(event)
    .split('\n')
    .map((part) => part.trim());
  line = stripControlChars(parts.filter(Boolean).join(' ⏎ '));
  if (knownLines.size >= knownLinesMax) knownLines.clear();
  knownLines.set(key, line);
  return line;
}

/** The event `journal.lost` has no output, and its number is in the evidence. */
function outputOf({ Kind, Node, To, Cause, Output, Evidence }: HealthEvent | LocalEvent): string {
  if (Kind !== 'journal.lost' || Evidence === null) return eventOutputText({ Kind, Node, To, Output });
  const { Count, Since } = Evidence as { Count: number; Since: string };
  if (Cause === 'limit') return `Services and checks that were left out: ${Count}`;
  return `${Count === 1 ? '1 change was' : `${Count} changes were`} lost since ${Since}.`;
}

function change({ From, To }: Pick<HealthEvent, 'From' | 'To'>): string {
  if (From === '' && To === '') return '';
  return `${From === '' ? '(new)' : From} → ${To === '' ? '(gone)' : To}`;
}

/**
 * Formats an event's cause and the event that it refers to, in parentheses. The usual cause, a check result,
 * is omitted.
 */
function cause(event: HealthEvent | LocalEvent): string {
  const { Cause, Ref, Kind, Evidence } = event;
  const author = Kind === 'note.added' && (Evidence as { By?: string } | null)?.By;
  const words = [
    ['', 'check', 'late'].includes(Cause) ? '' : `by ${author || Cause}`,
    event.Estimate ? 'time estimated' : '',
    lateMs(event) === 0 ? '' : `reported ${durationText(lateMs(event))} late`,
    Ref === 0 ? '' : `see event ${Ref}`,
  ].filter((word) => word !== '');
  return words.length === 0 ? '' : `(${words.join(', ')})`;
}
