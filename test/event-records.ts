/** Reads an event stream one record at a time, as an HTTP client does. */
import { followEvents } from '../agent/link/servers/event-feed.ts';
import type { PageOrMessage } from '../proto/rpc/event-page.ts';
import type { StreamRecord } from '../proto/schema/event.ts';

export function recordsOf(item: PageOrMessage): StreamRecord[] {
  if (!('Lines' in item)) return [item];
  const lines = Buffer.from(item.Lines).toString().split('\n');
  return lines.slice(0, -1).map((line) => JSON.parse(line));
}

export async function* followRecords(
  ...args: Parameters<typeof followEvents>
): AsyncGenerator<StreamRecord, void> {
  for await (const item of followEvents(...args)) yield* recordsOf(item);
}
