/**
 * Encodes the records of an event stream (events, gaps, positions and errors) as text. A record of a batch
 * goes to many subscribers, so its JSON is cached. Caching those of backlogs too would cause long pauses of the garbage collector.
 */

import type { StreamRecord } from '../../../../proto/schema/event.ts';
import type { LocalRecord } from '../../../../proto/schema/local-event.ts';
import { namesType } from '../accept.ts';
import type { ApiRequest } from '../request.ts';
import type { Headers } from '../response.ts';

const cache = new WeakMap<StreamRecord | LocalRecord, string>();

export function jsonOf(record: StreamRecord | LocalRecord): string {
  return cache.get(record) ?? JSON.stringify(record);
}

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

export function textOf(record: StreamRecord | LocalRecord, form: TextForm): string {
  return form === 'lines' ? `${jsonOf(record)}\n` : serverSentEvent(record);
}

/**
 * Formats a record as a server-sent event. The `id:` line is the offset, which browsers send back when they
 * reconnect. Ordinary events have no `event:` line, so that they arrive at `onmessage`.
 */
function serverSentEvent(record: StreamRecord | LocalRecord): string {
  const data = `data: ${jsonOf(record)}\n\n`;
  if ('Offset' in record) return `id: ${record.Offset}\n${data}`;
  if ('Gap' in record) return `event: gap\nid: ${record.Gap.To}\n${data}`;
  if ('Position' in record) return `event: position\nid: ${record.Position}\n${data}`;
  return 'Error' in record ? `event: error\n${data}` : data;
}

/**
 * A batch of event stream records that are sent together. The batch is encoded once and shared by all
 * subscribers that want every record in it.
 */
export class EventBatch {
  readonly records: readonly StreamRecord[];
  readonly #bytes = new Map<TextForm, Buffer>();

  constructor(records: readonly StreamRecord[]) {
    this.records = records;
    for (const record of records) cache.set(record, JSON.stringify(record));
  }

  bytes(form: TextForm): Buffer {
    let bytes = this.#bytes.get(form);
    if (bytes === undefined) {
      bytes = Buffer.from(this.records.map((record) => textOf(record, form)).join(''));
      this.#bytes.set(form, bytes);
    }
    return bytes;
  }
}
