/**
 * Events as sentences, newest first. The sentences are in the past tense, because what they report may have
 * ended.
 */

import type { ComponentChild } from 'preact';
import { useState } from 'preact/hooks';
import { ownValue } from '../../../proto/encoding/type-guards.ts';
import { builtInChecks } from '../../../proto/schema/built-in-checks.ts';
import type { HealthEvent } from '../../../proto/schema/event.ts';
import type { AbsenceEvidence } from '../../../proto/schema/event-fields.ts';
import { durationText } from '../../../proto/time/duration.ts';
import { isFailureEvidence } from '../../../proto/wording/failure-sentence.ts';
import { editedName } from '../../../proto/wording/node-title.ts';
import { eventOutputText } from '../../../proto/wording/problem-title.ts';
import { Output } from '../parts/output.tsx';
import { When } from '../parts/since.tsx';
import { Status, toneOf } from '../parts/status.tsx';
import { checkHref, nodeHref, serviceHref } from '../route.ts';
import { jobChange, targetChange } from '../text/change-words.ts';
import {
  type EventLine,
  type FoundEvent,
  isEdit,
  isFailing,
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
        {noticeSentenceOf(main) ?? (isSingle ? sentenceOf(main) : startSentenceOf(line))}{' '}
        {!isSingle && (
          <button type="button" class="link" aria-expanded={isOpen} onClick={() => setOpen(!isOpen)}>
            {events.length} events
          </button>
        )}
      </span>
      <When ms={timeOf(main)} />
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

/** The title of a notice for customers is shown as it was written, even if it looks like the name of a target. */
function noticeSentenceOf({ Event: { Kind, Evidence, Output: output } }: FoundEvent): string | null {
  return Kind === 'definitions.applied' && 'Notice' in Object(Evidence) ? `${output}.` : null;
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
  const { Event: event, CheckName } = found;
  const { Kind, Node, Service, ServiceName, Check, To, From, Cause, Evidence, Output: output } = event;
  const node = nodeLink(found, Node);
  const check = <a href={checkHref(Node, Check)}>{CheckName || Check}</a>;
  const service =
    ServiceName === '' ? Service : <a href={serviceHref(ServiceName)}>{serviceTitle(ServiceName)}</a>;
  const to = <b>{To}</b>;
  const { By: by, Start } = (Evidence ?? {}) as { By?: string; Start?: string };
  const maintained = Service === '' ? node : [service, ' on ', node];
  const subject = Check !== '' ? [node, ': ', check] : Node !== '' ? node : service || 'the servers';
  const heldBack = event.Suppressed ? ` Notifications were held back (${event.Suppressed}).` : '';
  const isTie = Check === builtInChecks.disagreement.id;
  if (Kind.startsWith('maintenance.') && /^(Paused|Resumed) (by|on the web page)/.test(output))
    return [node, ` was ${output.charAt(0).toLowerCase()}${output.slice(1)}.`];
  // The switch has no default, so that the compiler asks for a sentence when a kind of event is added.
  switch (Kind) {
    case 'alert.opened':
    case 'alert.changed':
      return ['Subscribers were alerted that ', subject, ' is ', to, '.'];
    case 'alert.resolved':
      return ['The alert about ', subject, ' ended.'];
    case 'problem.opened':
      return ['A problem of ', subject, ' began as ', to, `.${heldBack}`];
    case 'problem.changed':
      if (From !== To) return ['A problem of ', subject, ` went from ${From} to `, to, `.${heldBack}`];
      return [
        'A problem of ',
        subject,
        ` continued.${heldBack || ' Notifications were no longer held back.'}`,
      ];
    case 'problem.resolved':
      return ['A problem of ', subject, ' ended.'];
    case 'check.changed': {
      const [ofJob, ofTarget] = [jobChange(event, CheckName), targetChange(event)];
      if (ofJob !== '') return [node, ` ${ofJob}.`];
      if (ofTarget !== '') return [node, ' (', check, `) ${ofTarget}.`];
      return [node, ': ', check, ` went from ${From} to `, to, '.'];
    }
    case 'check.added':
      if (isTie) return ['The agents disagreed about ', node, '.'];
      if (To === 'warning') return [node, ': ', check, ' had a ', to, '.'];
      return [node, ': ', check, ' was ', isFailing(To) ? to : 'added', '.'];
    case 'check.removed':
      if (isTie) return ['The agents no longer disagreed about ', node, '.'];
      return [node, `: ${Check} was removed.`];
    case 'service.registered':
      return [node, ' was added to ', service, '.'];
    case 'service.deregistered':
      return [node, ' was removed from ', service, '.'];
    case 'service.changed':
      return ['The service ', service, ' became ', to, '.'];
    case 'service.retired':
      return ['The removed instances of ', service, ' were retired.'];
    case 'maintenance.planned': {
      const [before, ...after] = output.split(` of ${Node}: `);
      const rest = after.length > 0 && [' of ', node, `: ${after.join(` of ${Node}: `)}`];
      return [before, rest, Start && ` (from ${formatStep(Date.parse(Start))})`];
    }
    case 'silence.changed':
      return [Start ? output.replace(Start, formatStep(Date.parse(Start))) : output];
    case 'maintenance.started':
      return ['Maintenance of ', maintained, ` started: ${output}`];
    case 'maintenance.ended':
      return [
        'Maintenance of ',
        maintained,
        output === '' ? (by ? ` was ended by ${by}.` : ' ended.') : ` ended: ${output}`,
      ];
    case 'node.enrolled':
      return [node, ` was ${output}.`];
    case 'node.joined':
      // Targets, cron jobs and nodes from Consul's catalog API have no agent that could join.
      if (Cause === 'operator') return [node, ' was added.'];
      return [node, `${From === '' ? ' joined the cluster' : ' came back'}. ${output}`];
    case 'node.recovered':
      return [node, ` recovered. ${output}`];
    case 'node.failed':
      return [node, ' ', to, `. ${failureText(Evidence, output)}`];
    case 'node.evidence':
      return ['More became known about the failure of ', node, `. ${failureText(Evidence, output)}`];
    case 'node.left':
      if (output !== '') return [node, ` is gone. ${output}`];
      return Cause === 'operator'
        ? ['An operator removed ', node, '.']
        : ['The agent on ', node, ' was shut down.'];
    case 'node.missing':
      return [node, ' did not return in time.'];
    case 'node.retired':
      return [node, ' was retired.'];
    case 'node.reaped':
      return [node, ' was removed.'];
    case 'outage.started':
      return [`Many failures began in ${output}.`];
    case 'outage.ended':
      return [`The period of many failures ended in ${output}.`];
    case 'incident.acknowledged':
    case 'incident.released':
      // The event about a group of problems has no subject, and names the problems in its output.
      if (Node === '' && service === '') return [`${output.charAt(0).toUpperCase()}${output.slice(1)}.`];
      return ['The problem of ', subject, ` was ${output}.`];
    case 'note.added':
      return [
        `${by || 'Somebody'} noted`,
        (Node || Service) && [' about ', Node === '' ? service : maintained],
        `: ${output}`,
      ];
    case 'definitions.applied':
      // "Target" is a word of the files. The title or name alone is enough here.
      return output
        .replace(/ on the web page$/, '')
        .split(editedName)
        .map((part, at) => (at % 2 ? nodeLink(found, part) : part))
        .concat('.');
    case 'session.ended':
      return [node, `: ${output}`];
    case 'journal.lost':
      return ['Some changes of ', node, ' could not be recorded.'];
    case 'leader.elected':
      return [node, ' became the leader of the servers.'];
    case 'raft.entry_skipped':
      return [`An operator made the servers skip a command: ${output}`];
    case 'server.added':
      return [node, ' became a server.'];
    case 'server.removed':
      return ['The server ', node, ' was removed.'];
    case 'server.warning':
      return ['A warning about ', subject, ' began.'];
    case 'server.warning_ended':
      return ['A warning about ', subject, ' ended.'];
    case 'security.rejected':
    case 'security.name_conflict':
    case 'security.keyring_changed':
    case 'agent.stalled':
    case 'agent.clock_jumped':
      return ['The agent on ', node, ` reported: ${output}`];
  }
}

/**
 * Returns why a host failed. The output of the event says in the present tense that a port refuses
 * connections.
 */
function failureText(evidence: unknown, output: string): string {
  const isRefused = isFailureEvidence(evidence) && evidence.Reason === 'refused';
  return isRefused ? 'The host responded, but its agent was not running.' : output;
}
