/** Encodes the records of an event stream (events, gaps, positions and errors) as text. */

import { type EventPage, eventsOf } from '../../../../proto/rpc/event-page.ts';
import type { StreamMessage } from '../../../../proto/schema/event.ts';
import type { LocalRecord } from '../../../../proto/schema/local-event.ts';
import { namesType } from '../accept.ts';
import type { ApiRequest } from '../request.ts';
import type { Headers } from '../response.ts';

export type TextForm = 'lines' | 'server-sent';

/**
 * Chooses the stream format from the `Accept` header, and returns it with the response headers. The default
 * is server-sent events.
 */
export function textForm(request: ApiRequest): { readonly form: TextForm; readonly headers: Headers } {
  const isLines = namesType(request.header('accept'), 'application/x-ndjson');
  const type = isLines ? 'application/x-ndjson' : 'text/event-stream';
  return {
    form: isLines ? 'lines' : 'server-sent',
    headers: { 'Content-Type': type },
  };
}

export function textOf(record: StreamMessage | LocalRecord, form: TextForm): string {
  return form === 'lines' ? `${JSON.stringify(record)}\n` : serverSentEvent(record);
}

/**
 * Formats a record as a server-sent event. The `id:` line is the offset, which browsers send back when they
 * reconnect. Ordinary events have no `event:` line, so that they arrive at `onmessage`.
 */
function serverSentEvent(record: StreamMessage | LocalRecord): string {
  const data = `data: ${JSON.stringify(record)}\n\n`;
  if ('Gap' in record) return `event: gap\nid: ${record.Gap.To}\n${data}`;
  if ('Position' in record) return `event: position\nid: ${record.Position}\n${data}`;
  return 'Error' in record ? `event: error\n${data}` : data;
}

/** Many subscribers can receive one page, which is then converted only once. */
const serverSentPages = new WeakMap<EventPage, Buffer>();
const emptyLine = Buffer.from('\n\n');

export function bytesOf(page: EventPage, form: TextForm): Uint8Array {
  if (form === 'lines') return page.Lines;
  const bytes =
    serverSentPages.get(page) ??
    Buffer.concat(
      eventsOf(page).flatMap(({ offset, json }) => [Buffer.from(`id: ${offset}\ndata: `), json, emptyLine]),
    );
  serverSentPages.set(page, bytes);
  return bytes;
}
