/** Events as a Markdown table, for a post-mortem. */
import type { HealthEvent, StreamRecord } from '../../../proto/schema/event.ts';
import { about, lateMs, observedAt } from '../../../proto/schema/event-time.ts';
import { durationText } from '../../../proto/time/duration.ts';
import { plainSentence } from '../../../proto/wording/event-sentence.ts';
import { stripControlChars } from '../terminal.ts';
import { differences } from './differences.ts';
import { formatRecord, outputLine } from './format-event.ts';
import { cutEnd } from './width.ts';

export const tableHead =
  '| Time (UTC) | Event | Kind | What happened | Output |\n| --- | --- | --- | --- | --- |\n';

export function tableRow(record: StreamRecord): string {
  const cells = 'Kind' in record ? cellsOf(record) : ['', '', 'gap', literal(formatRecord(record)), ''];
  return `| ${cells.join(' | ')} |`;
}

function cellsOf(event: HealthEvent): string[] {
  const late = lateMs(event) > 0 ? ` (reported ${durationText(lateMs(event))} late)` : '';
  const sentence = plainSentence(event, '').trim();
  const output = sentence.includes(event.Output.trim()) ? changedValues(event) : outputLine(event);
  const time = observedAt(event).slice(0, 19).replace('T', ' ');
  return [
    about(event.Estimate) + time + late,
    `${event.Offset}`,
    event.Kind,
    literal(sentence),
    literal(cutEnd(output, 200)),
  ];
}

function changedValues({ Kind, Evidence }: HealthEvent): string {
  const changes: Array<{ Name: string; Before: unknown; After: unknown }> =
    (Kind === 'definitions.applied' && Object(Evidence).Changes) || [];
  return changes
    .flatMap(({ Name, Before, After }) => (Before && After ? differences(Before, After, Name) : []))
    .concat(
      Object(Evidence).ChangesOmitted ? `${Object(Evidence).ChangesOmitted} changes without values` : [],
    )
    .map((line) => line.trim())
    .join('; ');
}

/**
 * Escapes what could end the cell or begin markup. A backslash does not stop a mention or the link to a bare
 * address everywhere, so those become code.
 */
function literal(text: string): string {
  return stripControlChars(text).replace(
    /(?<![\w.+-])(?:[\w.+-]*@|[a-z][\w.+-]*:\/\/|www\.)[^\s`|\\]+|[\\`*_[\]<>|~&$#@]|:(?=\S)(?<!\d:)/gi,
    (found) => (found.length > 1 ? `\`${found}\`` : `\\${found}`),
  );
}
