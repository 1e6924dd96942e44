/** Events as sentences, newest first. */

import type { ComponentChild } from 'preact';
import { useState } from 'preact/hooks';
import { ownValue } from '../../../proto/encoding/type-guards.ts';
import type { HealthEvent } from '../../../proto/schema/event.ts';
import type { AbsenceEvidence } from '../../../proto/schema/event-fields.ts';
import { lateMs } from '../../../proto/schema/event-time.ts';
import { durationText } from '../../../proto/time/duration.ts';
import { eventOutputText } from '../../../proto/wording/event-output.ts';
import { eventSentence } from '../../../proto/wording/event-sentence.ts';
import { joinNames } from '../../../proto/wording/join-names.ts';
import { Output } from '../parts/output.tsx';
import { When } from '../parts/since.tsx';
import { Status, toneOf } from '../parts/status.tsx';
import { checkHref, nodeHref, serviceHref } from '../route.ts';
import {
  type EventLine,
  type FoundEvent,
  isEdit,
  isPlanChange,
  isReturn,
  linesOf,
  timeOf,
  withFormerTitles,
} from '../text/event-lines.ts';
import { serviceTitle } from '../text/names.ts';
import { formatStep } from '../text/time.ts';

/** The status whose icon is shown for an event that has no `To`. */
const statusOfKind: Partial<Record<HealthEvent['Kind'], string>> = {
  'maintenance.planned': 'maintenance',
  'node.evidence': 'failed',
  'node.missing': 'missing',
  'outage.started': 'critical',
  'server.warning': 'warning',
  'session.ended': 'warning',
  'journal.lost': 'warning',
};

/** Shows the newest `linesMax` lines. The start of an agent is one line, however many events it has. */
export function EventList({ events, linesMax }: { events: readonly FoundEvent[]; linesMax?: number }) {
  if (events.length === 0) return <p class="quiet">No events.</p>;
  return (
    <ol class="changes events">
      {linesOf(withFormerTitles(events))
        .lines.slice(0, linesMax)
        .map((line) => (
          <Line key={line.events.at(-1)!.Event.Offset} line={line} />
        ))}
    </ol>
  );
}

function Line({ line }: { line: EventLine }) {
  const [isOpen, setOpen] = useState(false);
  const { main, events } = line;
  const { Kind, To } = main.Event;
  const isSingle = events.length === 1;
  const isFailure = ['bad', 'warn'].includes(toneOf(To));
  const hasQuote = Kind === 'server.warning' || (isFailure && /^(check|service|problem)\./.test(Kind));
  return (
    <li>
      <Status
        status={isSingle || isReturn(main) || isPlanChange(main) ? To || (statusOfKind[Kind] ?? '') : ''}
        short
      />
      <span>
        {isSingle ? sentenceOf(main) : startSentenceOf(line)}{' '}
        {main.Services && isFailure && `Services on it: ${joinNames(main.Services.map(serviceTitle))}. `}
        {lateMs(main.Event) > 0 && <i class="quiet">(reported {durationText(lateMs(main.Event))} late) </i>}
        {!isSingle && (
          <button type="button" class="link" aria-expanded={isOpen} onClick={() => setOpen(!isOpen)}>
            {events.length} events
          </button>
        )}
      </span>
      <When ms={timeOf(main)} isEstimated={main.Event.Estimate !== undefined} />
      {isSingle && hasQuote && <Output text={eventOutputText(main.Event)} lines={3} />}
      {isOpen && (
        <ol class="changes events">
          {events.map((each) => (
            <Line key={each.Event.Offset} line={{ main: each, events: [each] }} />
          ))}
        </ol>
      )}
    </li>
  );
}

/** Returns the sentence for a line with several events. */
function startSentenceOf({ main, events }: EventLine): ComponentChild[] {
  if (isEdit(main) || isPlanChange(main)) return sentenceOf(main);
  const node = nodeLink(main, main.Event.Node);
  if (!isReturn(main)) return ['Monitoring began for checks and services of ', node, '.'];
  const left = events.find(({ Event }) => Event.Kind === 'node.left');
  if (left === undefined) return sentenceOf(main);
  const { Absence, AbsentMs = timeOf(main) - timeOf(left) } = (main.Event.Evidence ?? {}) as AbsenceEvidence;
  const what = Absence === 'host_rebooted' ? [node, ' rebooted'] : ['The agent on ', node, ' restarted'];
  return [what, ` and was away for ${durationText(Math.max(1_000, AbsentMs))}.`];
}

function nodeLink({ Titles = {} }: FoundEvent, node: string): ComponentChild {
  return <a href={nodeHref(node)}>{ownValue(Titles, node) ?? node}</a>;
}

function sentenceOf(found: FoundEvent): ComponentChild[] {
  return eventSentence<ComponentChild>(found.Event, found.CheckName, {
    node: (name) => nodeLink(found, name),
    check: (node, id, name) => <a href={checkHref(node, id)}>{name}</a>,
    service: (name) => <a href={serviceHref(name)}>{serviceTitle(name)}</a>,
    status: (status) => <b>{status}</b>,
    time: (time) => formatStep(Date.parse(time)),
  });
}
