/** Events as sentences, newest first. */
import type { HealthEvent } from '../../../proto/schema/event.ts';
import type { ApiFoundEvents } from '../../http/events/event-routes-schemas.ts';
import { Output } from '../parts/output.tsx';
import { At } from '../parts/since.tsx';
import { Status, toneOf } from '../parts/status.tsx';
import { checkHref, nodeHref, serviceHref } from '../route.ts';

/** The status whose icon is shown for an event that has no `To`. */
const statusOfKind: Partial<Record<HealthEvent['Kind'], string>> = {
  'node.evidence': 'failed',
  'session.ended': 'warning',
};

export function EventList({ events }: { events: ApiFoundEvents['Events'] }) {
  if (events.length === 0) return <p class="quiet">No events.</p>;
  return (
    <ol class="changes">
      {events.map(({ Event: event, CheckName }) => (
        <li key={event.Offset}>
          <Status status={event.To || (statusOfKind[event.Kind] ?? '')} short />
          <span>
            <At ms={Date.parse(event.ObservedAt || event.Time)} />{' '}
            <Sentence event={event} checkName={CheckName} />
          </span>
          {event.Kind === 'check.changed' && toneOf(event.To) !== 'good' && (
            <Output text={event.Output} lines={3} />
          )}
        </li>
      ))}
    </ol>
  );
}

function Sentence({ event, checkName }: { event: HealthEvent; checkName: string }) {
  const { Kind, Node, Service, ServiceName, Check, To, From, Output: output } = event;
  const node = <a href={nodeHref(Node)}>{Node}</a>;
  const check = <a href={checkHref(Node, Check)}>{checkName || Check}</a>;
  const service = ServiceName === '' ? Service : <a href={serviceHref(ServiceName)}>{ServiceName}</a>;
  switch (Kind) {
    case 'check.changed':
      return (
        <>
          {check} on {node} is <b>{To}</b>, was {From}
        </>
      );
    case 'check.added':
      return (
        <>
          {check} on {node} was added
        </>
      );
    case 'check.removed':
      return (
        <>
          {Check} on {node} was removed
        </>
      );
    case 'service.registered':
    case 'service.deregistered':
      return (
        <>
          {service} on {node} was {Kind.slice('service.'.length)}
        </>
      );
    case 'maintenance.started':
    case 'maintenance.ended':
      return (
        <>
          Maintenance of {Service === '' ? '' : `${Service} on `}
          {node} {Kind === 'maintenance.started' ? `started: ${output}` : 'ended'}
        </>
      );
    case 'node.failed':
      return (
        <>
          {node} <b>failed</b>. {output}
        </>
      );
    case 'node.recovered':
    case 'node.joined':
      return (
        <>
          {node} {Kind.slice('node.'.length)}
          {output !== '' && `. ${output}`}
        </>
      );
    case 'leader.elected':
      return <>{node} is the new leader</>;
    case 'server.added':
    case 'server.removed':
      return (
        <>
          The server {node} was {Kind.slice('server.'.length)}
        </>
      );
    case 'node.retired':
      return <>{node} was retired</>;
    case 'service.retired':
      return <>The removed instances of {service} were retired</>;
    case 'node.missing':
      return (
        <>
          {node} is <b>missing</b>
        </>
      );
    case 'service.changed':
    case 'server.warning':
      return <>{output}</>;
    case 'session.ended':
      return (
        <>
          On {node}: {output}
        </>
      );
    case 'server.warning_ended':
      return <>A warning about the server {node} has ended</>;
    case 'node.evidence':
      return <>There is evidence for the failure of {node}</>;
    default:
      if (Kind.startsWith('node.')) {
        return (
          <>
            {node} {Kind === 'node.reaped' ? 'was removed' : Kind.slice('node.'.length)}
          </>
        );
      }
      return (
        <>
          {Kind} {Node !== '' && node} {output}
        </>
      );
  }
}
